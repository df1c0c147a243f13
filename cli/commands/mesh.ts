/** `ampmesh mesh`: lists, invites and removes member nodes. */
import type { Command } from 'commander';
import type { MeshChanged, MeshMembers } from '../../node/operator/index.ts';
import {
  callAsOperator,
  type OperatorFlags,
  printUnheard,
  showMinute,
  withOperatorFlags,
} from '../connect/operator-calls.ts';
import { json, print, table } from '../terminal/screen.ts';
import { addOperatorCommands } from './operators.ts';
import { readEnd } from './token.ts';

export function addMeshCommand(program: Command): void {
  const mesh = program
    .command('mesh')
    .summary('manage which nodes belong to the mesh and which nodes administer it')
    .addHelpText(
      'before',
      `Examples, at an operator node, such as the one that "ampmesh init" made:
  ampmesh mesh members                       also those that ask to join
  ampmesh mesh remove laptop                 new nodes then need an invitation
  ampmesh mesh invite 4fTq9xWz --until 30d   name a node by name, DID or DID suffix
`,
    );
  const add = (name: string, summary: string) =>
    withOperatorFlags(mesh.command(name, { isDefault: name === 'members' }).summary(summary));
  add('members', 'list the known nodes and whether they are reachable').action(
    async (flags: OperatorFlags) => {
      const members = await callAsOperator<MeshMembers>(flags, 'GET /members');
      if (flags.json === true) print(json(members));
      else printMembers(members);
    },
  );
  add(
    'remove <node>',
    'remove a node from the mesh. This also makes the mesh invite-only, so new nodes need an invitation',
  ).action((node: string, flags: OperatorFlags) => change(flags, { change: 'remove', node }));
  add('invite <node>', 'invite a node to the mesh. The invited node still needs the join link to connect')
    .option(
      '--until <when>',
      "when the node's membership ends. Give a date, or a duration such as 12h or 30d. This flag also makes the mesh invite-only, so all new nodes need an invitation",
    )
    .action((node: string, flags: OperatorFlags & { readonly until?: string }) =>
      change(flags, {
        change: 'invite',
        node,
        expiresAt: flags.until === undefined ? undefined : readEnd(flags.until, Date.now()),
      }),
    );
  addOperatorCommands(mesh);
  add('close', 'make the mesh invite-only: new nodes need an invitation as well as the join link').action(
    (flags: OperatorFlags) => change(flags, { change: 'close' }),
  );
  add('open', 'admit any node that has the join link').action((flags: OperatorFlags) =>
    change(flags, { change: 'open' }),
  );
}

async function change(flags: OperatorFlags, wanted: object): Promise<void> {
  const changed = await callAsOperator<MeshChanged>(flags, 'POST /members', wanted);
  if (flags.json === true) return print(json(changed));
  printMembers(changed);
  printUnheard(changed.unheard);
  if ('change' in wanted && wanted.change === 'remove') {
    print(
      'If the removed node stored jobs and queues, the mesh now tolerates fewer failures. Check with "ampmesh queue keepers".',
    );
  }
}

function printMembers({ nodes, invitedOnly }: MeshMembers): void {
  const rows = nodes.map(({ did, name, state, answers, expiresAt, ...node }) => [
    name ?? '',
    `…${did.slice(-8)}`,
    state === 'member' ? `member (${describeTrust(node)})` : state,
    answers ? 'yes' : 'no',
    expiresAt === undefined ? '' : showMinute(expiresAt),
  ]);
  print(
    table(['node', 'DID', 'state', 'answers', 'until'], rows),
    invitedOnly
      ? 'The mesh is invite-only: a new node needs the join link and "ampmesh mesh invite DID".'
      : 'Anyone with the join link may join.',
  );
  if (nodes.some(({ name, state }) => name === undefined && state === 'asks to join')) {
    print(
      'A node that asks to join has no name until it is invited. To identify it, compare its DID with "ampmesh status" on that machine.',
    );
  }
}

function describeTrust(node: {
  readonly isServeOnly?: boolean | undefined;
  readonly isPersonal?: boolean | undefined;
  readonly person?: string | undefined;
}): string {
  if (node.isServeOnly) return 'serve-only';
  return node.isPersonal ? `personal: ${node.person}` : 'trusted';
}
