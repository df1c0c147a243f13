/** Decides which node serves each partition. */
import type { NodeId } from '../../brand.ts';

export interface Placed {
  readonly queue: string;
  /** The node that serves the partition or is taking it over. */
  node: NodeId | undefined;
}

/**
 * Assigns every partition to one of `nodes`, and changes as few assignments as it can. Afterwards the nodes differ
 * by at most one partition, both in each queue and in total. Each step lowers the sum of the squared counts per
 * queue, or keeps it and lowers the sum of the squared totals, so the steps end, and a balanced placement stays as
 * it is.
 */
export function balance(partitions: readonly Placed[], nodes: readonly NodeId[]): void {
  if (nodes.length === 0) return;
  const totals = new Map(nodes.map((node) => [node, 0]));
  const queues = [...Map.groupBy(partitions, ({ queue }) => queue).values()].map((own) => ({
    own,
    counts: new Map(totals),
  }));
  type Counts = Map<NodeId, number>;
  const count = (counts: Counts, node: NodeId, step: number) => {
    for (const tally of [counts, totals]) tally.set(node, tally.get(node)! + step);
  };
  const compare = (counts: Counts, a: NodeId, b: NodeId) =>
    counts.get(a)! - counts.get(b)! || totals.get(a)! - totals.get(b)!;
  const findLeast = (counts: Counts) => nodes.reduce((a, b) => (compare(counts, a, b) <= 0 ? a : b));
  const findMost = (counts: Counts) => nodes.reduce((a, b) => (compare(counts, a, b) >= 0 ? a : b));

  for (const { own, counts } of queues) {
    for (const partition of own) {
      if (totals.has(partition.node!)) count(counts, partition.node!, 1);
      else partition.node = undefined;
    }
  }
  for (const { own, counts } of queues) {
    for (const partition of own.filter(({ node }) => node === undefined)) {
      partition.node = findLeast(counts);
      count(counts, partition.node, 1);
    }
  }
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const { own, counts } of queues) {
      const from = findMost(counts);
      const to = findLeast(counts);
      const gap = counts.get(from)! - counts.get(to)!;
      const isBalanced = gap === 0 || (gap === 1 && totals.get(from)! - totals.get(to)! < 2);
      if (isBalanced) continue;
      own.findLast(({ node }) => node === from)!.node = to;
      count(counts, from, -1);
      count(counts, to, 1);
      hasChanged = true;
    }
  }
}
