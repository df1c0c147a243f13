/** Measures the memory that many authors use: their frame chains in the replica and their claims in the graph. */
import { createGraph, type Frame } from '../../../crdt/index.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import { heapBytes } from '../full-collection.ts';
import { makeFrames, makeWriter, newReplica } from './graph-workload.ts';

/** Claims per author. Each frame holds one claim, and authors are interleaved. */
const rounds = 20;

export interface ManyAuthors {
  readonly frameMicros: number;
  /** The memory used by the replica: hash chains, grammar index and all values. */
  readonly replicaBytes: number;
  /** The additional memory used by the graph: nodes, ids and indexes. It shares the values with the replica. */
  readonly graphBytes: number;
}

/**
 * Measures the growth of `heapUsed` and `arrayBuffers` after full collections: first while a replica ingests all
 * frames, then while a graph ingests all entries. The input frames are not counted, because a node stores them on disk.
 * The replica shares some strings with them (members, epochs, authors).
 */
export function measureManyAuthors(authorCount: number): ManyAuthors {
  const writers = Array.from({ length: authorCount }, makeWriter);
  const replica = newReplica();
  const graph = createGraph();
  const frames = makeFrames(writers, authorCount * rounds, 1, false);
  // Flatten concatenated strings now, so that their parts are not freed during the measurement.
  for (const { frame } of frames) for (const text of [frame.prev, frame.epoch, frame.author]) /$/.test(text);
  const before = heapBytes();
  const startedAt = performance.now();
  for (const { frame } of frames) {
    const input = { type: 'frame-received', atMs: frame.at, from: frame.author } as const;
    for (const effect of replica.step({ ...input, frame: frame as Verified<Frame> }))
      if (effect.type === 'ignored') throw new Error(effect.reason);
  }
  const frameMicros = ((performance.now() - startedAt) / frames.length) * 1_000;
  const replicaBytes = heapBytes() - before;
  const beforeGraph = heapBytes();
  for (const entry of replica.entries()) graph.view.apply([entry]);
  const graphBytes = heapBytes() - beforeGraph;
  // Use the objects here, so that they are not garbage collected before the measurement.
  const isWhole =
    frames.every(({ frame }) => frame.seq < rounds) &&
    graph.view.nodes.size === frames.length &&
    replica.heads().length === authorCount;
  if (!isWhole) throw new Error('some claims are missing');
  return { frameMicros, replicaBytes, graphBytes };
}
