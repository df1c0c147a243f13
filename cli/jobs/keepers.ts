/** `ampmesh queue keepers` and `migrate`: where jobs and queues are stored, forced recovery, and changing the store. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Argument, type Command } from 'commander';
import { QueueLink } from '../../client/queue/index.ts';
import type { ReplicaShown } from '../../node/runtime/replication/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { KeeperShown } from '../../protocol/queue/task-record.ts';
import { type WorkStoreKind, workStoreKinds } from '../../protocol/raft/index.ts';
import { describeRedundancy } from '../../protocol/raft/redundancy.ts';
import { callAsOperator } from '../connect/operator-calls.ts';
import { confirm } from '../terminal/confirm.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { addPersonCommand, asPerson, type PersonFlags } from './as-person.ts';

interface KeeperFlags extends PersonFlags {
  readonly recover?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function addKeepersCommand(parent: Command): void {
  addPersonCommand(parent, 'keepers', 'list the nodes that store jobs and queues, or on NATS their leader')
    .option(
      '--recover',
      'restart the queues from the data that this node has. Use this flag when you have permanently lost a majority of the keepers',
    )
    .option(
      '--dry-run',
      'preview --recover without changing anything. The preview shows which data you would keep and which you would lose',
    )
    .option('--yes', 'run --recover without asking for confirmation')
    .action(async (flags: KeeperFlags) => {
      if (flags.dryRun === true && flags.recover !== true) {
        throw new AmpError('AMP-1502', '--dry-run needs --recover.');
      }
      if (flags.recover !== true || (await reviewRecovery(flags))) await listKeepers(flags);
    });
  addPersonCommand(
    parent,
    'migrate',
    'move all stored jobs, queues and workflow runs from Raft to NATS JetStream, or back',
  )
    .addArgument(new Argument('<store>', 'the storage system to move the data to').choices(workStoreKinds))
    .action(migrate);
}

/** The leader changes during a migration, so the order is repeated until a leader reports the end. */
const migrationPollMs = 250;
const noLeaderMs = 30_000;

async function migrate(to: WorkStoreKind, flags: PersonFlags): Promise<void> {
  let shown: string | undefined;
  for (let heardAtMs = Date.now(); ; await sleep(migrationPollMs)) {
    const { state, problem } = await callAsOperator<{ state: string; problem?: string }>(
      flags,
      'POST /upkeep',
      {
        chore: 'migrate',
        to,
      },
    );
    if (state === 'done') return listKeepers(flags, to);
    if (state === 'running') {
      heardAtMs = Date.now();
    } else if (Date.now() - heardAtMs > noLeaderMs) {
      throw new AmpError(
        'AMP-2001',
        'No leader answers. If the migration has begun, it continues when there is a leader again.',
      );
    }
    if (problem === undefined || problem === shown) continue;
    shown = problem;
    note(`The migration is waiting. ${problem}`);
  }
}

/** Shows what a recovery keeps and loses. Returns whether to carry it out. */
async function reviewRecovery(flags: KeeperFlags): Promise<boolean> {
  const replica = await callAsOperator<ReplicaShown>(flags, 'POST /upkeep', { chore: 'replica' });
  if (replica.hasGroup && !replica.hasCopy) {
    throw new AmpError('AMP-2011', 'This node has no copy of the jobs and queues. Nothing was changed.');
  }
  if (flags.dryRun === true) {
    print(...(flags.json === true ? [json(replica)] : describeRecovery(replica)));
    return false;
  }
  note(...describeRecovery(replica));
  if (flags.yes === true || !process.stdin.isTTY || (await confirm('Recover from this copy?'))) return true;
  note('Nothing was changed.');
  process.exitCode = exitCodes.failure;
  return false;
}

function describeRecovery({
  last,
  openTasks,
  otherKeepers,
  isKeeper,
  isRestored,
  isExternal,
  partitionedQueues = [],
}: ReplicaShown): readonly string[] {
  const tasks = Object.entries(openTasks).map(([queue, count]) => `${count} in ${queue}`);
  if (isExternal) {
    return [
      `Kept: this node's copy, which ends at entry ${last.index}. Unfinished tasks: ${tasks.join(', ') || 'none'}.`,
      ...(partitionedQueues.length === 0
        ? []
        : [
            `Collected from the nodes that serve their partitions, without their order: ${partitionedQueues.join(', ')}.`,
          ]),
      'Abandoned: the log in NATS. The work continues in a new Raft group.',
      'Possibly lost: later entries that only NATS has. If NATS is reachable and there is still a leader, the recovery changes only queues that have lost a partition.',
    ];
  }
  const names = otherKeepers.map(({ name, isHeard }) => `${name} (${isHeard ? 'connected' : 'unreachable'})`);
  return [
    `Kept: this node's log, which ends at term ${last.term}, entry ${last.index}. Unfinished tasks: ${tasks.join(', ') || 'none'}.`,
    `Abandoned: ${names.join(', ') || 'no other keeper'}.`,
    'Possibly lost: all later entries that only those nodes have. Tasks that were added in those entries are missing, and tasks that were finished in those entries run again.',
    'If one of those nodes returns within a day, the missing tasks are restored from its copy. If the group still has a leader, the recovery changes nothing.',
    ...(isRestored
      ? ['Warning: this copy comes from a backup, so everything after the backup is missing.']
      : []),
    ...(isKeeper ? [] : ['Warning: this node is no longer a keeper, so its copy is outdated.']),
  ];
}

function listKeepers(flags: KeeperFlags, migratedTo?: WorkStoreKind): Promise<void> {
  const verb = flags.recover === true ? 'recover' : 'keepers';
  return asPerson({ ...flags, operator: verb === 'recover' }, async (agent, init) => {
    const { items, explain } = await new QueueLink(agent, undefined, init).call<KeeperShown>(verb, {});
    if (flags.json === true) {
      return print(json({ keepers: items, leader: explain.leader, external: explain.external }));
    }
    const describe = (node: string) => {
      const role = node === explain.leader ? 'leads' : 'answers';
      return node === agent.node ? `${role} (this node)` : role;
    };
    print(
      table(
        ['keeper', 'DID', 'state'],
        items.map(({ name, node, isHeard }) => [name, node, isHeard ? describe(node) : 'silent']),
      ),
    );
    // The other nodes are still catching up, so a count of them would be too low.
    if (migratedTo !== undefined) {
      return note(
        `The migration is complete. ${migratedTo === 'nats' ? 'Stored in NATS JetStream' : "Stored on the mesh's own nodes"}.`,
        'Other nodes need a few seconds to catch up. "ampmesh queue keepers" then shows how many nodes can fail.',
      );
    }
    const silentCount = items.filter(({ isHeard }) => !isHeard).length;
    note(describeRedundancy({ keeperCount: items.length, silentCount, external: explain.external }));
    if (silentCount > 0) {
      note('A keeper that is unreachable for a minute is replaced, if another node is available.');
    }
  });
}
