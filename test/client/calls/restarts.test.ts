/** A call waits for the only worker of a skill while that restarts, and for no other. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';

const repeat = defineSkill({ name: 'repeat', description: 'Repeats a text' });
const worker = defineAgent({ name: 'worker', skills: [repeat.handle((text) => text)] });
const init = { nodes: 2, timeLimitMs: 3_600_000 };

async function timeCall(mesh: TestMesh) {
  const startedAt = Date.now();
  const end = await mesh.user
    .call(repeat, 'back')
    .catch(({ code, facts }) => ({ code, isAway: facts.isAway }));
  return { end, seconds: Math.round((Date.now() - startedAt) / 1_000) };
}

async function startAndKnow(mesh: TestMesh, node: number) {
  const [running] = await mesh.startOn(node, worker);
  await mesh.sleep(10_000);
  return running;
}

test.each([0, 1])('a call reaches a worker that returns to node %i after 30 s', (node) =>
  testMesh(init, async (mesh) => {
    await (await startAndKnow(mesh, node)).stop();
    await mesh.sleep(1_000);

    const called = timeCall(mesh);
    await mesh.sleep(30_000);
    await mesh.startOn(node, worker);
    expect((await called).end).toBe('back');
  }),
);

test.each([
  ['has just stopped', 1_000, { end: { code: 'AMP-1406', isAway: true }, seconds: 60 }],
  ['stopped long ago', 180_000, { end: { code: 'AMP-1406', isAway: undefined }, seconds: 5 }],
])('a call fails if its worker %s', (_, agoMs, expected) =>
  testMesh(init, async (mesh) => {
    await (await startAndKnow(mesh, 1)).stop();
    await mesh.sleep(agoMs);
    expect(await timeCall(mesh)).toEqual(expected);
  }),
);

test('a call does not wait for a worker that has retired', () =>
  testMesh(init, async (mesh) => {
    await (await startAndKnow(mesh, 1)).retire();
    await mesh.sleep(1_000);
    expect(await timeCall(mesh)).toEqual({ end: { code: 'AMP-1406', isAway: undefined }, seconds: 5 });
  }));
