/** A bounded summary of an owner's passages: the centroids of k-means clusters, each with its typical words. */
import { setImmediate as yieldTurn } from 'node:timers/promises';
import { listTerms, quantizeDense } from '../../../discovery/internal.ts';

export interface Topic {
  readonly vector: Int8Array;
  /** The topic's typical words, in alphabetical order so that no phrase can be read from them. */
  readonly words: string;
}

/** Each topic is one capability record, and an agent may have 64. */
const topicsMax = 32;
/** Passages that are clustered. */
export const sampleSize = 1_000;
const rounds = 5;
const topicWordsMax = 60;
const topicBytesMax = 700;

interface Sampled {
  readonly text: string;
  readonly vector: ArrayLike<number>;
}

export async function summarise(passages: readonly Sampled[]): Promise<readonly Topic[]> {
  const points = passages.map(({ vector }) => sumDirection([vector]));
  const count = Math.min(topicsMax, Math.ceil(points.length / 2));
  let centroids = Array.from({ length: count }, (_, at) => points[Math.floor((at * points.length) / count)]!);
  let clusters: number[][] = [];
  for (let round = 0; round < rounds; round++) {
    const nearest = points.map((point) => {
      const similarities = centroids.map((centroid) => dot(point, centroid));
      return similarities.indexOf(Math.max(...similarities));
    });
    clusters = [...Map.groupBy(points.keys(), (at) => nearest[at]).values()];
    centroids = clusters.map((members) => sumDirection(members.map((at) => points[at]!)));
    await yieldTurn();
  }
  // Omit numbers and codes: they are the most sensitive terms and the least informative about a topic.
  const terms = passages.map(({ text }) =>
    [...listTerms(text)]
      .filter(([term, weight]) => weight >= 0.5 && /^\P{Nd}{3,24}$/u.test(term))
      .map(([term]) => term),
  );
  const overall = countTerms(terms);
  return clusters.map((members, at) => {
    const weights = [...countTerms(members.map((member) => terms[member]!))].map(
      ([term, own]) => [term, own * Math.log(1 + passages.length / overall.get(term)!)] as const,
    );
    const words = weights
      .sort((a, b) => b[1] - a[1])
      .slice(0, topicWordsMax)
      .map(([term]) => term.replace(' ', ''));
    while (Buffer.byteLength(words.join(' ')) > topicBytesMax) words.pop();
    return { vector: quantizeDense(centroids[at]!), words: words.sort().join(' ') };
  });
}

function countTerms(passages: readonly (readonly string[])[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const term of passages.flat()) counts.set(term, (counts.get(term) ?? 0) + 1);
  return counts;
}

function sumDirection(vectors: readonly ArrayLike<number>[]): Float32Array {
  const sum = new Float32Array(vectors[0]!.length);
  for (const vector of vectors) for (let at = 0; at < sum.length; at++) sum[at]! += vector[at]!;
  const length = Math.sqrt(dot(sum, sum)) || 1;
  return sum.map((value) => value / length);
}

function dot(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let at = 0; at < a.length; at++) sum += a[at]! * b[at]!;
  return sum;
}
