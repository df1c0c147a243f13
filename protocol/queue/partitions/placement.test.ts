import { expect, test } from 'vitest';
import type { NodeId } from '../../brand.ts';
import { hashShare } from '../../collections/hash-share.ts';
import { partitionOf } from './layout.ts';
import { balance, type Placed } from './placement.ts';

const spreadOf = (partitions: readonly Placed[], nodes: readonly NodeId[]) => {
  const counts = nodes.map((node) => partitions.filter((partition) => partition.node === node).length);
  return Math.max(...counts) - Math.min(...counts);
};

test('while nodes join and leave, each queue and the total are balanced, and then nothing moves', () => {
  for (let seed = 0; seed < 20; seed++) {
    const below = (limit: number, what: string) => Math.floor(hashShare(`${seed} ${what}`) * limit);
    const queues = ['a', 'b', 'c', 'd', 'e'].map((queue) =>
      Array.from({ length: 1 + below(9, queue) ** 2 }, (): Placed => ({ queue, node: undefined })),
    );
    const all = queues.flat();
    for (let round = 0; round < 8; round++) {
      const nodes = [...'0123456789'].filter(
        (node) => node === '0' || below(2, `${round} ${node}`),
      ) as NodeId[];
      balance(all, nodes);
      expect(all.every(({ node }) => nodes.includes(node!))).toBe(true);
      for (const some of [all, ...queues]) expect(spreadOf(some, nodes)).toBeLessThanOrEqual(1);
      const before = structuredClone(all);
      balance(all, nodes);
      expect(all).toEqual(before);
    }
  }
});

test('a new node takes only its share', () => {
  const all = Array.from({ length: 12 }, (): Placed => ({ queue: 'q', node: undefined }));
  balance(all, ['a', 'b', 'c'] as NodeId[]);
  const before = all.map(({ node }) => node);
  balance(all, ['a', 'b', 'c', 'd'] as NodeId[]);
  expect(all.filter(({ node }, at) => node !== before[at]).map(({ node }) => node)).toEqual(['d', 'd', 'd']);
});

test('the partition of a stored task never changes', () => {
  const tasks = [{ id: 'a' }, { id: 'b' }, { id: 'b', key: 'a' }, { id: 'b', keys: ['src'] }];
  expect(tasks.map((task) => partitionOf(task, 100))).toEqual([10, 51, 10, 0]);
});
