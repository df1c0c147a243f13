/** Finds the results of an earlier batch that a new one takes instead of calling its skill. */
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import type { BatchInput } from './read-batch.ts';
import type { BatchOrder, StoredInput } from './stored-batch.ts';

export interface EarlierBatch extends Pick<BatchOrder, 'skill' | 'environment'> {
  readonly id: string;
  /** Its inputs that are done. */
  readonly results: AsyncIterable<BatchInput>;
}

export type TakeResult = (input: StoredInput) => StoredInput['reused'];

const identifyCall = ({ input, key }: Pick<StoredInput, 'input' | 'key'>) =>
  toCanonicalJson([input, key ?? null]);

/** Each result is handed out once, so the samples of a repeated input stay independent. */
export async function openEarlierResults({ id, results }: EarlierBatch): Promise<TakeResult> {
  const all = await Array.fromAsync(results);
  const byCall = Map.groupBy(all.reverse(), identifyCall);

  return (input) => {
    const found = byCall.get(identifyCall(input))?.pop();
    if (found === undefined) return undefined;

    const { from = id, bill = found.bill } = found.reused ?? {};
    return { from, bill, ms: found.ms, output: found.output };
  };
}
