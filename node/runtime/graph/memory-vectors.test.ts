import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createBuiltinVectors } from '../../../discovery/builtin-vectors.ts';
import type { VectorSource } from '../../../discovery/vector-source.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import type { PeerCore } from '../core/peer-core.ts';
import { createMemoryVectors } from './memory-vectors.ts';

const builtin = createBuiltinVectors();
const textOf = (i: number) => `Valve ${i} on deck ${i % 17} was checked by shift ${i % 5} and found in order`;

/** Uses the real event loop and an in-memory store. Each embedding advances the clock by 1 ms. */
function createPart(rows: Map<string, unknown>) {
  const made: string[] = [];
  const learned = new Map<string, Float32Array>();
  const source: VectorSource = {
    ...builtin,
    embed(text) {
      made.push(text);
      return builtin.embed(text);
    },
  };
  const core = {
    clock: { nowMs: () => made.length, defer: (callback: () => void) => void setImmediate(callback) },
    store: { get: (_bucket: string, key: string) => rows.get(key) },
    turn: { persist: (_bucket: string, key: string, value: unknown) => void rows.set(key, value) },
    keys: { hash: (bytes: Uint8Array) => bytes.slice(-32) },
  } as unknown as PeerCore;
  const learn = (known: readonly { id: string; vector: Float32Array }[]) => {
    for (const { id, vector } of known) learned.set(id, vector);
  };
  return { made, learned, part: createMemoryVectors({ core, vectors: source, learn }, 'commons' as SpaceId) };
}

test('the first semantic search does not block the event loop, and embeddings survive a restart', async () => {
  const rows = new Map<string, unknown>();
  const texts = Array.from({ length: 8_000 }, (_, i) => ({ id: `a/${i}`, text: textOf(i) }));
  const before = createPart(rows);
  before.part.want(texts);
  const known = new Promise<void>((resolve) => before.part.whenKnown(resolve));
  let mostPerTurn = before.made.length;
  while (before.made.length < texts.length) {
    const count = before.made.length;
    await nextTurn();
    mostPerTurn = Math.max(mostPerTurn, before.made.length - count);
  }
  await known;
  expect(before.made).toHaveLength(8_000);
  expect(before.learned.size).toBe(8_000);
  expect(mostPerTurn).toBeLessThanOrEqual(10);

  const after = createPart(rows);
  after.part.want([...texts, { id: 'a/7', text: 'Something else is said now' }]);
  await new Promise<void>((resolve) => after.part.whenKnown(resolve));
  expect(after.made).toEqual(['Something else is said now']);
  expect(after.learned.get('a/5')).toEqual(before.learned.get('a/5'));
  let sum = 0;
  for (const value of after.learned.get('a/5')!) sum += value * value;
  expect(sum).toBeCloseTo(1, 5);
});

test('vectors requested after a query, or for deleted claims, do not delay it', async () => {
  const { part, learned } = createPart(new Map());
  part.want([{ id: 'a/1', text: 'one' }]);
  const done = new Promise<void>((resolve) => part.whenKnown(resolve));
  part.want(Array.from({ length: 600 }, (_, i) => ({ id: `b/${i}`, text: textOf(i) })));
  await done;
  expect(learned.has('a/1')).toBe(true);
  expect(part.waitingCount).toBeGreaterThan(0);
  const { part: other } = createPart(new Map());
  other.want([{ id: 'a/1', text: 'one' }]);
  let isDone = false;
  other.whenKnown(() => {
    isDone = true;
  });
  other.forget('a/1');
  expect(isDone).toBe(true);
});
