/** Decides what a compaction copies, and packs the copies into frames. */
import { compareText } from '../../protocol/bytes.ts';
import { copyTimesKey } from '../frames/copy-times.ts';
import { updateBytesMax } from '../frames/update-parser.ts';
import { type Edit, writeUpdate } from '../frames/update-writer.ts';
import type { EpochLog } from './epoch-log.ts';
import { type AuthorState, findWinner } from './replica-state.ts';
import type { Copy } from './replica-types.ts';

const frameEntriesMax = 128;
const frameBytesMax = 16 * 1024;
/** The size limit of one copy. The rest of its frame is for the list of times. */
export const copyBytesMax = updateBytesMax - 96;

/** The largest encoded size of an entry in a frame of its own. */
export function measureEntry(entry: Edit): number {
  const widest = { client: 2 ** 31, endClock: 2 ** 28, find: () => undefined };
  return writeUpdate(widest, [entry])?.length ?? 0;
}

/** The current entries of the replaced epochs, without the omitted keys. A copied deletion has the value `null`. */
export function listCopies(
  author: AuthorState,
  replaced: readonly EpochLog[],
  omitted: ReadonlySet<string>,
): Copy[] {
  const epochs = new Set(replaced.map(({ epoch }) => epoch));

  function hidesOtherValue(key: string): boolean {
    const slots =
      author.chains?.slotsOf(author.author, key) ??
      [...author.epochs.values()].flatMap(({ index }) => index.slot(key) ?? []);
    return slots.some(({ value = null, mark }) => value !== null && !epochs.has(mark.epoch));
  }

  function isNeeded(key: string): boolean {
    const isLive = !omitted.has(key) && (findWinner(author, key)?.value ?? null) !== null;
    if (isLive || hidesOtherValue(key)) return true;

    // The key `x/KEY` retracts `KEY`. It is needed as long as that claim is, or the claim would be valid again.
    return key.startsWith('x/') && isNeeded(key.slice(2));
  }

  const keys = new Set(replaced.flatMap(({ index }) => Array.from(index.entries(), ({ key }) => key)));
  keys.delete(copyTimesKey);

  const copies = [...keys].filter(isNeeded).flatMap((key) => {
    const { value = null, mark } = findWinner(author, key)!;
    return epochs.has(mark.epoch) ? { key, value, at: mark.at } : [];
  });

  // Retractions come first. Otherwise all earlier values of a fact would stand at once on a node that fetches the copy.
  const rankOf = ({ key }: Copy) => (key.startsWith('x/') ? 0 : 1);
  return copies.sort((a, b) => rankOf(a) - rankOf(b) || a.at - b.at || compareText(a.key, b.key));
}

/**
 * Returns the edits of each frame, or `undefined` if a copy fits in none. There is always one frame, so that the epoch
 * has a head.
 */
export function packCopies(copies: readonly Copy[], epoch: string): Edit[][] | undefined {
  const batches: Copy[][] = [[]];
  let bytes = 0;

  for (const copy of copies) {
    const size = measureEntry(copy);
    if (size > copyBytesMax) return undefined;

    const count = batches.at(-1)!.length;
    if (count > 0 && (count >= frameEntriesMax || bytes + size > frameBytesMax)) {
      batches.push([]);
      bytes = 0;
    }

    batches.at(-1)!.push(copy);
    bytes += size;
  }

  return batches.map((batch) => {
    const times = batch.map(({ at }) => at);
    return [...batch, { key: copyTimesKey, value: { epoch, times } }];
  });
}
