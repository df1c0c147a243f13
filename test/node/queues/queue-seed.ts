/**
 * One seeded run of a queue under crashes, partitions, lost and reordered packets, dying workers, a malicious worker
 * and a malicious node. It is checked against the agents' responses and the keepers' disks.
 */
import { writeCallLine } from '../../../node/runtime/replication/call-reader.ts';
import type { ReportAnswer, TaskClaimed, TaskEnded } from '../../../protocol/queue/task-record.ts';
import { type KeeperPacket, keeperBuckets, writeKeeperPacket } from '../../../protocol/raft/index.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import type { FaultRule } from '../../../sim/network/faults.ts';
import { createQueueWorld, type QueueWorldInit } from './queue-world.ts';

const taskCount = 60;
const leaseMs = 2_000;
const stormFromMs = 5_000;
const stormMs = 20_000;
const attacker = 5;

interface QueueSeedInit extends Pick<QueueWorldInit, 'createPeer'> {
  /** The clock of the first leader then jumps four times, by up to a day. */
  readonly hasWrongClock?: boolean;
}

export function runQueueSeed(seed: number, { hasWrongClock, ...init }: QueueSeedInit = {}) {
  const random = RandomStream.fromSeed(seed).split('queue');
  const below = (bound: number) => random.below(bound);
  const mesh = createQueueWorld({
    seed,
    nodeCount: 6,
    trustedCount: 5,
    faults: drawFaults(below),
    ...init,
    skewsMs: Array.from({ length: 6 }, () => below(2_000)),
    // With a short log, a returning keeper needs a snapshot.
    keptEntriesLengthMax: seed % 2 === 0 ? 2_000 : undefined,
  });
  const { world, later } = mesh;
  const broken = new Set<string>();
  const accepted = new Map<string, number>();
  const saved: { id: string; mark: number }[] = [];
  const claims: TaskClaimed[] = [];
  const counts = { crashes: 0, lateResults: 0, resumed: 0, lies: 0 };
  const asker = mesh.join(below(5), 'q');
  const cheat = mesh.join(attacker, 'q');
  asker.call('configure', { leaseMs, tries: 100, pauseMs: 10 });
  world.run(2_000);

  const ids = Array.from({ length: taskCount }, (_, at) => `t${at}`);
  for (const id of ids) {
    later(below(stormMs), () =>
      asker.ask('add', { tasks: [{ id, key: below(4) === 0 ? `k${below(4)}` : undefined }] }),
    );
  }

  function work(worker: typeof asker): void {
    worker.ask<TaskClaimed>('claim', { count: 2, waitMs: 5_000 }, (tasks) => {
      for (const task of tasks) attempt(worker, task);
      later(below(300), () => work(worker));
    });
  }

  function attempt(worker: typeof asker, task: TaskClaimed): void {
    const { id, fencing } = task;
    claims.push(task);
    if (below(4) === 0) lie(worker, task);
    for (const step of below(2) === 0 ? [1, 2] : []) {
      const mark = fencing * 10 + step;
      later(step * 5, () =>
        worker.ask<ReportAnswer>(
          'checkpoint',
          { tasks: [{ id, fencing, step, value: mark }] },
          ([answer]) => {
            if (answer!.refused === undefined) saved.push({ id, mark });
          },
        ),
      );
    }
    const fate = world.isQuiet ? 'well' : (['dies', 'dies', 'stalls', 'fails'][below(10)] ?? 'well');
    if (fate === 'fails') worker.ask('fail', { tasks: [{ id, fencing, error: 'no' }] });
    if (fate === 'dies' || fate === 'fails') return;
    const claim = fencing % 2 === 0 ? undefined : 1;
    later(fate === 'stalls' ? leaseMs + below(1_000) : below(500), () =>
      worker.ask<ReportAnswer>(
        'finish',
        { tasks: [{ id, fencing, value: fencing }], claim },
        ([answer, next]) => {
          if (next !== undefined) attempt(worker, next as TaskClaimed);
          if (answer!.refused !== undefined) return void counts.lateResults++;
          if (accepted.has(id)) broken.add('accepted twice');
          accepted.set(id, fencing);
        },
      ),
    );
  }

  /** Another's task is finished in one's own name, in its worker's name, and by posing as the leader. */
  function lie(worker: typeof asker, { id, fencing }: TaskClaimed): void {
    counts.lies += 1;
    const said = { tasks: [{ id, fencing, value: 'lie' }] };
    cheat.ask('finish', said);
    cheat.ask('cancel', { id });
    const { peer, transport, node } = world.places[attacker]!;
    const group = peer!.keeping.service.machine.group;
    if (group?.leader === undefined || worker.attachment().node === String(node)) return;
    const message = { type: 'queue', request: 'x', queue: 'q' };
    const calls = [
      writeCallLine(
        'x',
        { role: 'agent', attachment: worker.attachment() },
        { ...message, do: 'finish', with: said },
      ),
      writeCallLine(
        'y',
        { role: 'operator', attachment: cheat.attachment() },
        { ...message, do: 'cancel', with: { id } },
      ),
    ];
    const term = group.term + 5;
    const packets: KeeperPacket[] = [
      { word: { kind: 'calls' }, lines: calls },
      {
        word: {
          kind: 'copy',
          group: group.id,
          term,
          at: { index: 1e4, term },
          keepers: [node],
          from: '',
          to: '',
        },
        lines: [],
      },
      {
        word: {
          kind: 'here',
          sinceMs: 0,
          peers: [],
          group: { ...group, id: '0', absorbed: [group.id], leader: node },
        },
        lines: [],
      },
    ];
    for (const to of [group.leader, world.places[below(5)]!.node]) {
      for (const packet of packets) transport.send(to, writeKeeperPacket(packet));
    }
  }

  for (let at = 0; at < 4; at++) work(mesh.join(at, 'q'));
  for (let crash = 0; crash < 6; crash++) {
    later(below(stormMs), () => {
      const index = below(2) === 0 ? Math.max(0, mesh.findLeader()) : below(5);
      counts.crashes += 1;
      mesh.crash(index);
      later(below(4_000), () => mesh.boot(index));
    });
  }
  if (hasWrongClock) disturbClock(mesh, Math.max(0, mesh.findLeader()), below);
  world.run(stormMs + 4_000);
  world.calm();
  for (let waited = 0; accepted.size < taskCount && waited < 60; waited++) world.run(1_000);

  const ended = new Map(asker.call<TaskEnded>('results', { ids }).map((result) => [result.id, result]));
  for (const id of ids) {
    const { state, value } = ended.get(id) ?? {};
    if (state === 'unknown' || (accepted.has(id) && value !== accepted.get(id))) {
      broken.add('acknowledged and lost');
    } else if (value === 'lie' || state === 'cancelled') {
      broken.add('a lie was believed');
    } else if (!accepted.has(id)) {
      broken.add('never done');
    }
  }
  for (const { id, fencing, checkpoint } of claims) {
    if (checkpoint !== undefined) counts.resumed += 1;
    if (
      saved.some(
        (candidate) =>
          candidate.id === id &&
          candidate.mark < fencing * 10 &&
          candidate.mark > Number(checkpoint?.value ?? 0),
      )
    ) {
      broken.add('went on from an older checkpoint');
    }
  }
  if (measureLeaseMs(mesh) > leaseMs + 1_000) broken.add('a lease was kept too long');
  const readDisks = () =>
    new Set(
      world.places
        .slice(0, 5)
        .map(({ store }) => JSON.stringify(store!.scan(keeperBuckets.rows, '', '', 1e6))),
    );
  for (let waited = 0; readDisks().size > 1 && waited < 20; waited++) world.run(1_000);
  if (readDisks().size > 1) broken.add('keepers differ');
  return { broken: [...broken], counts };
}

function disturbClock(
  mesh: ReturnType<typeof createQueueWorld>,
  index: number,
  below: (bound: number) => number,
): void {
  for (let step = 0; step < 4; step++) {
    mesh.later(below(stormMs), () => {
      const aheadMs = (below(3) - 1) * [25_000, 3_600_000, 86_400_000][below(3)]!;
      mesh.setClock(index, aheadMs);
    });
  }
}

/** The time from a claim whose worker goes silent to the next claim of that task. */
function measureLeaseMs({ world, join }: ReturnType<typeof createQueueWorld>): number {
  const agent = join(0, 'probe');
  agent.call('configure', { leaseMs });
  agent.call('add', { tasks: [{}] });
  agent.call('claim');
  const fromMs = world.nowMs;
  agent.call('claim', { waitMs: 10_000 });
  return world.nowMs - fromMs;
}

export function drawFaults(below: (bound: number) => number): readonly FaultRule[] {
  const storm = { fromMs: stormFromMs, untilMs: stormFromMs + stormMs };
  const cuts = [0, 1, 2].map((): FaultRule => {
    const fromMs = stormFromMs + below(stormMs);
    const few = [...new Set([below(5), below(5)])];
    const many = [0, 1, 2, 3, 4, 5].filter((node) => !few.includes(node));
    const time = { fromMs, untilMs: fromMs + 1_000 + below(7_000) };
    return below(3) === 0
      ? { kind: 'one-way', from: few, to: many, ...time }
      : { kind: 'islands', islands: [few, many], ...time };
  });
  return [
    ...cuts,
    { kind: 'drop', share: below(10) / 100, ...storm },
    { kind: 'duplicate', share: below(10) / 100, ...storm },
    { kind: 'reorder', share: below(30) / 100, delayMsMax: 300, ...storm },
  ];
}
