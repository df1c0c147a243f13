/** Streams over a round trip of 200 ms, in virtual time. */
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';

const init = { nodes: 2, roundTripMs: 200 };
const words = defineSkill({ name: 'words', description: 'Writes words', stream: true });

/** Starts a writer that makes an item every so many ms, as its input says. */
async function startWriter(mesh: TestMesh, count: number) {
  const made = { count: 0 };
  const write = words.handle(async function* (everyMs, self) {
    for (const startedAt = Date.now(); made.count < count;) {
      const leftMs = startedAt + made.count * Number(everyMs) - Date.now();
      if (leftMs > 0) await self.sleep(leftMs);
      yield String(++made.count);
    }
  });
  await mesh.startOn(1, defineAgent({ name: 'writer', skills: [write] }));
  return made;
}

test('200 items a second arrive as fast as they are made', () =>
  testMesh(init, async (mesh) => {
    await startWriter(mesh, 600);
    const startedAt = Date.now();
    const items = await Array.fromAsync(mesh.user.stream(words, '5'));

    expect(items).toEqual(Array.from({ length: 600 }, (_, at) => String(at + 1)));
    expect(Date.now() - startedAt).toBeLessThan(1.2 * 3_000 + 200);
  }));

test.each([
  { reader: 'takes three items', count: 3, pauseMs: 0, aheadMax: 17 },
  { reader: 'is slow', count: 40, pauseMs: 500, aheadMax: 17 },
  { reader: 'is quick, and stops', count: 300, pauseMs: 0, aheadMax: 1_025 },
])('a reader that $reader leaves at most $aheadMax items unread', ({ count, pauseMs, aheadMax }) =>
  testMesh(init, async (mesh) => {
    const made = await startWriter(mesh, Number.POSITIVE_INFINITY);
    for await (const item of mesh.user.stream(words, '0')) {
      if (pauseMs > 0) await mesh.sleep(pauseMs);
      if (Number(item) === count) break;
    }

    await mesh.sleep(3_000);
    expect(made.count - count).toBeLessThanOrEqual(aheadMax);
  }),
);
