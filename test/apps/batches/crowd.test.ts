/** The work for each input does not grow with the number of open inputs. Time is virtual, so the test counts work. */
import { getEventListeners } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { BatchRun } from '../../../apps/batches/batch-run.ts';
import { InputTry } from '../../../apps/batches/input-try.ts';
import { QueueLink } from '../../../client/internal.ts';
import { defineAgent, defineSkill, openRuns } from '../../../index.ts';
import { CallService } from '../../../node/runtime/messaging/call-service.ts';
import { testMesh } from '../../../testing/index.ts';

const count = 1_500;

test('a crowd of inputs begins in turns, and shares its requests, probes and listeners', async () => {
  const requests = vi.spyOn(QueueLink.prototype, 'call');
  const frames = vi.spyOn(CallService.prototype, 'fromAgent');
  const listeners = vi.spyOn(EventTarget.prototype, 'addEventListener');
  const tries = vi.spyOn(InputTry.prototype, 'call');
  onTestFinished(() => void vi.restoreAllMocks());

  await testMesh({ nodes: 1 }, async (mesh) => {
    const wait = defineSkill({ name: 'wait', description: 'Waits', concurrency: count });
    const release = Promise.withResolvers<string>();
    await mesh.start(defineAgent({ name: 'waiter', skills: [wait.handle(() => release.promise)] }));

    const runs = openRuns(mesh.user.agent);
    const id = await runs.startBatch(wait, Array.from({ length: count }, String), { concurrency: count });
    await mesh.sleep(12_000);
    const targets = new Set(listeners.mock.contexts as EventTarget[]);
    const listenerCounts = [...targets].map((target) => getEventListeners(target, 'abort').length);
    expect.soft(Math.max(...listenerCounts)).toBeLessThan(20);

    release.resolve('over');
    expect((await runs.follow(id)).state).toBe('done');
  });

  const turns = Map.groupBy(tries.mock.contexts as InputTry[], ({ startedAt }) => startedAt);
  expect.soft(Math.max(...turns.values().map(({ length }) => length))).toBeLessThanOrEqual(100);

  const recordCount = requests.mock.calls.filter(([verb]) => verb === 'record').length;
  expect.soft(recordCount).toBeLessThan(count / 10);

  const probed = frames.mock.calls.flatMap(([, frame]) => (frame.type === 'call_probe' ? frame.calls : []));
  expect.soft(probed.length).toBeLessThan(2 * count);
});

test.each([
  [16, 2],
  [4_000, 1],
])('a batch with a window of %i inputs has had %i runners after a stall of 9 s', (concurrency, runnerCount) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const attempts = vi.spyOn(BatchRun.prototype, 'run');
    onTestFinished(() => void vi.restoreAllMocks());
    const wait = defineSkill({ name: 'wait', description: 'Waits' });
    const waiting = wait.handle(() => new Promise<string>(() => undefined));
    await mesh.start(defineAgent({ name: 'waiter', skills: [waiting] }));

    // With a budget, few inputs begin before the first has ended. That keeps this test quick.
    const inputs = Array.from({ length: 4_000 }, String);
    await openRuns(mesh.user.agent).startBatch(wait, inputs, { concurrency, budget: { calls: 1e6 } });
    await mesh.sleep(3_000);

    await mesh.freeze(0);
    await mesh.sleep(6_000);
    await mesh.thaw(0);
    await mesh.sleep(5_000);
    expect(attempts).toHaveBeenCalledTimes(runnerCount);
  }),
);
