/** A replicated agent with one skill, whose effects and histories a test can read. */
import { readCallHistory } from '../../../apps/workflows/call-history.ts';
import type { CallInit, KeyedWork, StepInit } from '../../../client/define/types.ts';
import { QueueLink } from '../../../client/queue/index.ts';
import { defineAgent, defineSkill, type Self } from '../../../client.ts';
import type { TestMesh } from '../../../testing/index.ts';

export const order = defineSkill({
  name: 'order',
  description: 'Handles an order',
  state: { name: 'order', initial: {} },
});
export const orders = '@state.order';

/** `act` is a step that notes its name. */
export type Scene = (
  self: Self,
  act: (name: string, init?: StepInit) => Promise<unknown>,
  work: KeyedWork<object>,
) => Promise<unknown>;

export function defineShop(scene: Scene, acts: string[], replay: 'strict' | 'warn' = 'strict') {
  const handler = order.handle(
    async (_text, self, work) => {
      const act: Parameters<Scene>[1] = (name, init) => self.step(name, () => void acts.push(name), init);
      return String(await scene(self, act, work));
    },
    { replay },
  );
  return defineAgent({ name: 'shop', skills: [handler] });
}

export async function openShop(mesh: TestMesh, scene: Scene, replay?: 'strict' | 'warn') {
  const { user } = mesh;
  const acts: string[] = [];
  const deployment = await mesh.deploy(defineShop(scene, acts, replay));
  const queue = user.agent.queue<string, string>(orders);
  const asOwner = new QueueLink(user.agent, orders, { owner: await mesh.stateKey() });

  return {
    acts,
    asOwner,
    deployment,
    queue,
    call: (init?: CallInit) => user.call(order, '', { key: 'ada', ...init }),
    submit: (init?: CallInit) => user.submit(order, '', { key: 'ada', ...init }),
    upgrade: (next: Scene) => deployment.upgrade(defineShop(next, acts, replay)),
    readHistory: (id: string) => readCallHistory(asOwner, id),
    untilEnded: (id: string) => Promise.allSettled([queue.result(id)]),
  };
}
