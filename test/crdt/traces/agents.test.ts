/** `self.traces` and `onTrace` on a simulated node. */
import { expect, test, vi } from 'vitest';
import { openTraces } from '../../../client/define/graph/shared-state.ts';
import { defineAgent } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

test('a default deposit is 1 of attention for an hour, and `sense` lists the positive sums by strength', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const { traces, did } = mesh.user;
    const [other] = await mesh.start(defineAgent({ name: 'other' }));
    await traces.deposit('rooms/hall');
    await traces.deposit('rooms/kitchen', { kind: 'dirty', amount: 8, halfLifeMs: 36_000 });
    for (const location of ['yard', 'rooms/attic']) await traces.deposit(location);
    await other.traces.deposit('rooms/attic', { amount: -1.5 });
    await mesh.sleep(36_000);

    expect(await traces.sense('rooms/')).toEqual([
      { location: 'rooms/kitchen', kind: 'dirty', amount: expect.closeTo(4, 1), authors: [did] },
      { location: 'rooms/hall', kind: 'attention', amount: expect.closeTo(2 ** -0.01, 3), authors: [did] },
    ]);
    expect(await traces.sense('')).toHaveLength(3);
  }));

test('a negative deposit gets a hint if it is over twice the trace of its kind', () =>
  testMesh({ nodes: 1 }, async ({ user }) => {
    for (const [kind, amount, hintCount] of [
      ['dirty', -1.9, 0],
      ['dirty', -2.1, 1],
      ['wet', -1, 1],
    ] as const) {
      const hint = vi.fn();
      const traces = openTraces(user.agent, user.signal, () => undefined, hint);
      await traces.deposit(`room${amount}`, { kind: 'dirty' });
      await traces.deposit(`room${amount}`, { kind, amount });
      expect(hint).toHaveBeenCalledTimes(hintCount);
    }
  }));

test('replicas share one limit, and with `runOnce`, one of them handles each new trace', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const seen: string[] = [];
    const janitor = defineAgent({
      name: 'janitor',
      runOnce: ['onTrace'],
      onStart: (self) => self.traces.deposit('yard', { amount: 900 }),
      onTrace: { 'rooms/': ({ location }) => seen.push(location) },
    });
    await mesh.user.traces.deposit('rooms/old');
    await mesh.deploy(janitor, { replicas: 2 });
    await mesh.sleep(3_000);
    await mesh.user.traces.deposit('rooms/new');
    await mesh.sleep(3_000);

    expect(seen).toEqual(['rooms/new']);
    expect(await mesh.user.traces.sense('yard')).toMatchObject([
      { amount: 1_000, authors: [expect.any(String)] },
    ]);
  }));
