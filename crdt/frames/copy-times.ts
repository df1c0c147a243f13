/** The format of a compaction's copy. The last entry of each frame lists the times at which its entries were first written. */

import { fieldsOf } from '../../protocol/fields-of.ts';
import type { Checkpoint } from './checkpoint.ts';
import type { EntryValue } from './entry-value.ts';

export const copyTimesKey = 't/copied';
/** A checkpoint has no room for a new field, so the id of its new epoch says that the copy was checked. */
const checkedSuffix = 'c0b1ed01';

/** Turns a random epoch id into the id of a checked copy. */
export function toCopyEpoch(randomEpoch: string): string {
  return randomEpoch.slice(0, -checkedSuffix.length) + checkedSuffix;
}

/** False for the checkpoints of releases up to 0.9.0, whose copies may lack entries. */
export function isCheckedCopy({ next }: Pick<Checkpoint, 'next'>): boolean {
  return next.epoch.endsWith(checkedSuffix);
}

interface Writes {
  readonly keys: readonly string[];
  readonly update: { readonly structs: readonly { readonly value: EntryValue | undefined }[] };
}

/** Returns the frame's mark, with the original time if the write at `place` is a copy. */
export function markOfWrite<Mark extends { readonly epoch: string; readonly at: number }>(
  { keys, update }: Writes,
  place: number,
  mark: Mark,
): Mark {
  if (keys.at(-1) !== copyTimesKey) return mark;

  // A stored checkpoint of 0.9.0 has copied the list like any entry, so it counts only in its own epoch.
  const { epoch, times } = fieldsOf(update.structs.at(-1)!.value);
  if (epoch !== mark.epoch || !Array.isArray(times)) return mark;

  const at = times[place];
  const isEarlier = Number.isSafeInteger(at) && at >= 0 && at < mark.at;
  return isEarlier ? { ...mark, at } : mark;
}
