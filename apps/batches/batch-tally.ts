/** The state of a batch's inputs, as its records give it. It holds no input and no output, and one byte for a success. */
import { addBills, type Bill, shortenBill } from '../../protocol/models/bill.ts';
import {
  type BatchProgress,
  type ErrorGroup,
  hasFailed,
  type InputRecord,
  type InputState,
} from './stored-batch.ts';

/** With their texts, these take a third of the 8 KiB of a task's progress. */
const groupsMax = 10;
const errorBytesMax = 200;
/** A word with a digit, such as an id or a row's number. An error code of the mesh names a cause. */
const varyingWord = /(?<![\w-])(?!AMP-)[\w-]*\d[\w-]*/g;

export class BatchTally {
  readonly counts: Record<InputState, number>;
  bill: Bill | undefined;
  readonly #isDone: Uint8Array;
  /** The inputs that have begun and are not done, by their numbers. */
  readonly #open = new Map<number, InputRecord>();
  #groups: readonly ErrorGroup[] | undefined;

  constructor(count: number) {
    this.counts = { waiting: count, running: 0, done: 0, failed: 0, unknown: 0 };
    this.#isDone = new Uint8Array(count + 1);
  }

  /** Returns `undefined` for an input that is done, or has not begun. */
  find(number: number): InputRecord | undefined {
    return this.#open.get(number);
  }

  /** @param added the part of the record's bill that the tally does not have yet */
  set(number: number, record: InputRecord, added?: Bill): void {
    const earlier = this.#open.get(number);
    this.counts[earlier?.state ?? 'waiting'] -= 1;
    this.counts[record.state] += 1;
    this.bill = addBills(this.bill, added);
    if (hasFailed(record) || (earlier && hasFailed(earlier))) this.#groups = undefined;

    if (record.state !== 'done') return void this.#open.set(number, record);
    this.#open.delete(number);
    this.#isDone[number] = 1;
  }

  list(state: InputState): readonly (readonly [number, InputRecord])[] {
    return [...this.#open].filter(([, record]) => record.state === state);
  }

  /** The inputs that have failed before come last, so that they cannot hold up the others. */
  *listWaiting(): Generator<number> {
    const again = this.list('waiting').flatMap(([number, { tries }]) => (tries > 0 ? number : []));

    for (let number = 1; number < this.#isDone.length; number += 1) {
      const { state = 'waiting', tries = 0 } = this.#open.get(number) ?? {};
      if (!this.#isDone[number] && state === 'waiting' && tries === 0) yield number;
    }
    yield* again.sort((a, b) => a - b);
  }

  summarize(): Pick<BatchProgress, 'counts' | 'bill' | 'errors'> {
    this.#groups ??= this.#groupErrors();
    return { counts: { ...this.counts }, bill: this.bill && shortenBill(this.bill), errors: this.#groups };
  }

  #groupErrors(): readonly ErrorGroup[] {
    const groups = new Map<string, ErrorGroup>();
    for (const [number, record] of this.#open) {
      if (!hasFailed(record)) continue;

      const { error = '' } = record;
      const kind = error.replaceAll(varyingWord, '#');
      const known = groups.get(kind);
      const earliest = known !== undefined && known.first < number ? known : { error, first: number };
      groups.set(kind, { ...earliest, count: (known?.count ?? 0) + 1 });
    }

    const sorted = [...groups.values()].sort((a, b) => b.count - a.count || a.first - b.first);
    return sorted.slice(0, groupsMax).map((group) => ({ ...group, error: shorten(group.error) }));
  }
}

/** Counts the characters of the JSON text, because an escape takes six. */
function shorten(error: string): string {
  let kept = error.slice(0, errorBytesMax);
  while (JSON.stringify(kept).length > errorBytesMax + 2) kept = kept.slice(0, -10);
  return kept === error ? error : `${kept.toWellFormed()}…`;
}
