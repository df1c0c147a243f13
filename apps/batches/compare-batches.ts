/** Finds the inputs for which two batches have different results. */
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import type { BatchInput } from './read-batch.ts';

export interface ChangedInput {
  readonly first: BatchInput;
  readonly second: BatchInput;
}

export interface BatchComparison {
  readonly sameCount: number;
  readonly changed: readonly ChangedInput[];
  /** The inputs that only one batch has, or that one of them has not ended. */
  readonly unmatchedCount: number;
}

const hasEnded = ({ state }: BatchInput) => state !== 'waiting' && state !== 'running';
const describeResult = ({ state, output = null }: BatchInput) => toCanonicalJson([state, output]);

/** Matches equal inputs wherever they stand, so that a sample can be compared with the whole. */
export async function compareBatches(
  firsts: AsyncIterable<BatchInput>,
  seconds: AsyncIterable<BatchInput>,
): Promise<BatchComparison> {
  const byInput = Map.groupBy(await Array.fromAsync(firsts), ({ input }) => toCanonicalJson(input));
  for (const equal of byInput.values()) equal.reverse();
  const changed: ChangedInput[] = [];
  let sameCount = 0;
  let unmatchedCount = 0;

  for await (const second of seconds) {
    const first = byInput.get(toCanonicalJson(second.input))?.pop();
    if (first === undefined || !hasEnded(first) || !hasEnded(second)) unmatchedCount += 1;
    else if (describeResult(first) === describeResult(second)) sameCount += 1;
    else changed.push({ first, second });
  }

  for (const left of byInput.values()) unmatchedCount += left.length;
  return { sameCount, changed, unmatchedCount };
}
