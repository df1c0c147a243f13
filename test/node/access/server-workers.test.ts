import { expect, test } from 'vitest';
import { connectSources } from '../../../apps/sources/client/index.ts';
import { describeLostWorkers } from '../../../cli/access/lost-workers.ts';
import { checkSelector } from '../../../cli/jobs/check-selector.ts';
import { listFailedAttempts } from '../../../cli/jobs/show-task.ts';
import { describeTaskState, QueueLink } from '../../../client/queue/index.ts';
import { connectAgent } from '../../../client.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { type Fleet, type FleetInit, nameOf, pass, runFleet } from '../roster/simulated-fleet.ts';

const connect = (host: number) => connectAgent({ nodes: [addressOfPlace(host)], name: 'worker' });

/** web000 and web001 share logs, web002 is not started, and web003 is the operator and the only keeper. */
function run(play: (fleet: Fleet) => Promise<void>): Promise<void> {
  const operators: NodeId[] = [];
  const init: FleetInit = {
    hostCount: 3,
    lateCount: 1,
    onPeer: (_, { transport }) => operators.length === 0 && operators.push(transport.self),
    settingsOf: (host) => ({ operators, neverKeeper: host !== 3 }),
  };
  return runFleet(init, play);
}

async function tightenFirst({ peer: { tokens }, world }: Fleet): Promise<void> {
  tokens.changeNames([tokens.people.planServer(world.places[0]!.node, { name: nameOf(0), labels: [] })]);
  await pass(2_000);
}

test('a worker on a new server is named beforehand, gets no task, and learns why', () =>
  run(async (fleet) => {
    const queue = fleet.asker.queue('jobs');
    await queue.stats();
    const link = new QueueLink(await connect(0), 'jobs');
    const claim = link.call('claim', { waitMs: 10_000 }, { timeoutMs: 0 }).catch(String);
    await pass(2_000);
    const stats = await queue.stats();
    const preview = (host: number) => describeLostWorkers(stats, [fleet.world.places[host]!.node]).join();
    expect(preview(0)).toContain('loses 1 of 1 worker: worker on web000');
    expect(preview(1)).toBe('');

    await tightenFirst(fleet);
    expect(await queue.show(await queue.add('x'))).toMatchObject({ state: 'waiting', attempts: [] });
    expect(await claim).toContain('This machine is serve-only');
  }));

test('a task’s selector must match a machine that can work, and is shown', () =>
  run(async (fleet) => {
    const queue = fleet.asker.queue('jobs');
    const check = (on: string) => checkSelector(fleet.asker, queue, on);
    await tightenFirst(fleet);

    await expect(check('wbe001')).rejects.toThrow('No known machine matches "wbe001"');
    await expect(check('web000')).rejects.toThrow('only serve-only machines');
    for (const on of ['web001', 'web003', 'web*', '!web000']) expect(await check(on)).toBeUndefined();
    const task = await queue.show(await queue.add('x', { on: 'web001' }));
    expect(describeTaskState(task)).toBe('waiting for a worker on web001');

    fleet.world.boot(2);
    await pass(10_000);
    expect(await check('gpu')).toContain('have not announced their labels');
  }));

test('the error of a task that succeeded later is listed', () =>
  run(async ({ asker }) => {
    const queue = asker.queue('jobs');
    let count = 0;
    const worker = queue.serve(async () => {
      if (++count === 1) throw new Error('disk full');
      return 'ok';
    });
    await queue.result(await queue.add('x'));
    await worker.stop();
    const tasks = await Array.fromAsync(queue.list('done'));
    expect(tasks.flatMap(listFailedAttempts)).toMatchObject([
      { error: expect.stringContaining('disk full') },
    ]);
  }));

test('a server says that it sees only itself', () =>
  run(async (fleet) => {
    await tightenFirst(fleet);
    const { coverage } = await connectSources(await connect(0)).lookup({ identifiers: ['req-1'] });
    expect(coverage).toMatchObject({
      isComplete: true,
      gaps: [{ text: expect.stringContaining('serve-only') }],
    });
  }));
