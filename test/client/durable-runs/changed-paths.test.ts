/** A durable run that takes another path acts only once. `python/tests/test_defaults.py` has the same cases. */
import { defineAgent, defineSkill, type Self } from 'ampmesh';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { beforeEach, expect, test, vi } from 'vitest';
import { mayHaveEffect } from '../../../protocol/calls/index.ts';

const order = defineSkill({ name: 'order', description: 'Handles an order', state: { name: 'order' } });
const pay = defineSkill({ name: 'pay', description: 'Pays a bill' });
const quote = defineSkill({ name: 'quote', description: 'Names a price', readOnly: true });

/** Runs before a long sleep, and again after it. `attempt` stands for changed code, or for a clock. */
type Scene = (self: Self, act: (name: string) => Promise<unknown>, attempt: number) => Promise<unknown>;

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

async function placeOrder(mesh: TestMesh, scene: Scene, replay?: 'warn' | 'strict') {
  const acts: string[] = [];
  const handler = order.handle(
    async (_, self, { fencing }) => {
      const act = (name: string) => self.step(name, () => void acts.push(name));
      await scene(self, act, Math.min(fencing!, 2));
      await self.sleep(600_000);
      await act('ship');
      return 'shipped';
    },
    replay ? { replay } : {},
  );
  const bank = [pay.handle(() => String(acts.push('pay'))), quote.handle(() => '5')];
  await mesh.start(
    defineAgent({ name: 'bank', skills: bank }),
    defineAgent({ name: 'shop', skills: [handler] }),
  );

  const id = await mesh.user.submit(order, '', { key: 'ada' });
  await mesh.sleep(700_000);
  return { acts, id, queue: mesh.user.agent.queue('@state.order') };
}

const init = { nodes: 1, timeLimitMs: 1e7, llm: () => 'fine' };
const renamed: Scene = (_, act, attempt) => act(`charge ${attempt}`);
const reworded: Scene = (self, act, attempt) => self.llm(`Prompt ${attempt}`).then(() => act('charge'));

test.for<[string, Scene, string[], ('warn' | 'strict')?]>([
  ['a renamed step stops', renamed, ['charge 1']],
  ['a clock in the input of a call stops', (self, _, attempt) => self.call(pay, `at ${attempt}`), ['pay']],
  ['a step that is left out stops', async (_, act, attempt) => attempt === 1 && act('charge'), ['charge']],
  ['a changed prompt continues', reworded, ['charge', 'ship']],
  [
    'a changed read or sleep continues',
    async (self, act, attempt) => {
      await self.call(quote, `at ${attempt}`);
      await self.sleep(attempt);
      await act('charge');
    },
    ['charge', 'ship'],
  ],
  ['`warn` runs a renamed step', renamed, ['charge 1', 'charge 2', 'ship'], 'warn'],
  ['`strict` stops at a changed prompt', reworded, ['charge'], 'strict'],
])('%s', ([, scene, expected, replay]) =>
  testMesh(init, async (mesh) => {
    expect((await placeOrder(mesh, scene, replay)).acts).toEqual(expected);
  }),
);

test.for([undefined, 'strict'] as const)('only `force` releases a stopped call (replay: %s)', (replay) =>
  testMesh(init, async (mesh) => {
    const { acts, id, queue } = await placeOrder(mesh, renamed, replay);
    await mesh.until(async () => (await queue.show(id)).wait?.problem);
    await queue.retry(id);
    await mesh.sleep(15_000);
    expect(acts).toEqual(['charge 1']);

    await queue.retry(id, { force: true });
    await queue.result(id);
    expect(acts).toEqual(['charge 1', 'charge 2', 'ship']);
    await expect(queue.retry(id, { force: true })).rejects.toMatchObject({ code: 'AMP-2004' });
  }),
);

test.for([
  ['fetch', 'GET https://shop.example', false],
  ['fetch', 'POST https://shop.example', true],
  ['graph.get', '', false],
  ['graph.set', '', true],
  ['sources.query', '', false],
  ['publish', 'news', true],
  ['formCoalition', '', true],
] as const)('the step %s "%s" may have an effect: %s', ([kind, name, expected]) => {
  expect(mayHaveEffect({ kind, name })).toBe(expected);
});

test.for([true, undefined])('a stopped call shows whether it has steps to undo: %s', (hasUndo) =>
  testMesh(init, async (mesh) => {
    const scene: Scene = (self, _, attempt) =>
      self.step(`charge ${attempt}`, () => 1, hasUndo ? { undo: () => 0 } : {});
    const { id, queue } = await placeOrder(mesh, scene);

    await mesh.until(async () => (await queue.show(id)).wait?.problem);
    expect((await queue.show(id)).wait!.hasUndo).toBe(hasUndo);
  }),
);
