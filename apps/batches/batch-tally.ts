/** The state of a batch's inputs, as its records give it. It holds no input and no output, and one byte for a success. */
import { addSpending, findExcess, type Spending } from '../../protocol/budget/spending.ts';
import { addBills, type Bill, shortenBill } from '../../protocol/models/bill.ts';
import {
  type BatchProgress,
  type ErrorGroup,
  hasFailed,
  type InputRecord,
  type InputState,
} from './stored-batch.ts';

/** With their texts, these take a third of the 8 KiB of a task's progress. */
export const groupsMax = 10;
const errorBytesMax = 200;
/** A word with a digit, such as an id or a row's number. An error code of the mesh names a cause. */
const varyingWord = /(?<![\w-])(?!AMP-)[\w-]*\d[\w-]*/g;

/** Similar errors have the same kind. */
export const kindOfError = (error: string) => error.replaceAll(varyingWord, '#');

export class BatchTally {
  readonly counts: Record<InputState, number>;
  bill: Bill | undefined;
  forfeited: Spending = {};
  readonly #isDone: Uint8Array;
  /** The inputs that have begun and are not done, by their numbers. */
  readonly #open = new Map<number, InputRecord>();
  #groups: readonly ErrorGroup[] | undefined;
  #firstWaiting = 1;

  constructor(count: number) {
    this.counts = { waiting: count, running: 0, done: 0, failed: 0, unknown: 0 };
    this.#isDone = new Uint8Array(count + 1);
  }

  /** Returns `undefined` for an input that is done, or has not begun. */
  find(number: number): InputRecord | undefined {
    return this.#open.get(number);
  }

  /** Counts a stored record, with its bill. */
  load(number: number, record: InputRecord): void {
    this.set(number, record);
    this.addBill(record.bill);
  }

  addBill(added: Bill | undefined): void {
    this.bill = addBills(this.bill, added);
  }

  set(number: number, record: InputRecord): void {
    const earlier = this.#open.get(number);
    this.counts[earlier?.state ?? 'waiting'] -= 1;
    this.counts[record.state] += 1;
    if (record.state === 'waiting') this.#firstWaiting = Math.min(this.#firstWaiting, number);
    if (record.forfeited !== undefined) {
      this.forfeited = addSpending(this.forfeited, findExcess(record.forfeited, earlier?.forfeited ?? {}));
    }
    if (hasFailed(record) || (earlier && hasFailed(earlier))) this.#groups = undefined;

    if (record.state !== 'done') return void this.#open.set(number, record);
    this.#open.delete(number);
    this.#isDone[number] = 1;
  }

  list(state: InputState): readonly (readonly [number, InputRecord])[] {
    return [...this.#open].filter(([, record]) => record.state === state);
  }

  /**
   * The inputs that are waiting now and were never tried. The list begins at the position `share` (0 to 1) among
   * them, and wraps around.
   */
  listUntried(share: number): number[] {
    const isUntried = (number: number) => {
      const { state = 'waiting', tries = 0, open } = this.#open.get(number) ?? {};
      return number > 0 && !this.#isDone[number] && state === 'waiting' && tries === 0 && open === undefined;
    };
    const untried = [...this.#isDone.keys().filter(isUntried)];
    const first = Math.floor(share * untried.length);
    return [...untried.slice(first), ...untried.slice(0, first)];
  }

  /** The inputs whose latest try has not ended. */
  listUnfinished(): readonly (readonly [number, InputRecord])[] {
    return [...this.#open].filter(([, { state, open }]) => state === 'running' || open !== undefined);
  }

  /** Returns a number after the last input if none waits. */
  findFirstWaiting(): number {
    const hasBegun = (number: number) =>
      this.#isDone[number] || (this.#open.get(number)?.state ?? 'waiting') !== 'waiting';
    while (hasBegun(this.#firstWaiting)) this.#firstWaiting += 1;
    return this.#firstWaiting;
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
      const kind = kindOfError(error);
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
