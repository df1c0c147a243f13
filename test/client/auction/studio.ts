/** Workers with one place each, whose input is the time that a part takes. */
import type { Part } from '../../../client/define/types.ts';
import { type AgentDefinition, defineAgent, defineSkill, type Self } from '../../../client.ts';
import type { TestMesh } from '../../../testing/index.ts';
import { range } from './workload.ts';

export const render = defineSkill({
  name: 'render',
  description: 'Renders a frame of a film',
  readOnly: true,
});
export const train = defineSkill({ name: 'train', description: 'Trains a neural network', readOnly: true });

export const work = (ms: string, self: Self) => self.sleep(Number(ms)).then(() => self.did as string);

export function gpu(name: string, more: Partial<AgentDefinition> = {}): AgentDefinition {
  return defineAgent({ name, concurrency: 1, skills: [render.handle(work), train.handle(work)], ...more });
}

export const gpus = (count: number, more?: Partial<AgentDefinition>) =>
  range(count, (at) => gpu(`gpu${at}`, more));
export const frames = (count: number, ms: number) => range(count, () => render.with(String(ms)));
export const startStudios = (mesh: TestMesh, count: number) =>
  mesh.start(...range(count, (at) => defineAgent({ name: `studio${at}` })));

/** The parts have the keys `p0`, `p1` and so on. */
export function form<Output>(requester: Self, parts: readonly Part<Output>[]) {
  const named = Object.fromEntries(parts.map((part, at) => [`p${at}`, part]));
  return requester.formCoalition({ goal: 'Make a scene', parts: named });
}

export const listWinners = async (requester: Self, parts: readonly Part[]) =>
  Object.values((await form(requester, parts)).workers);

/** The whole virtual seconds until all have succeeded. */
export async function secondsOf(...jobs: Promise<unknown>[]): Promise<number> {
  const startedAt = Date.now();
  await Promise.all(jobs);
  return Math.floor((Date.now() - startedAt) / 1_000);
}
