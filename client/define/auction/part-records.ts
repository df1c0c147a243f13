/** The finished parts of a coalition. A durable run records each, so that its next attempt repeats only the open ones. */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { nothingSpent, type Spent } from '../../../protocol/models/thinking.ts';
import { makeId } from '../../connection/index.ts';
import type { Account } from '../../thinking/index.ts';
import type { RunningStep } from '../handlers/handler-scope.ts';
import { InnerRecords } from '../journal/inner-records.ts';
import { deriveId } from '../keyed/texts.ts';
import type { Author } from '../ratings/receipts.ts';
import type { RefusedResult } from './coalition-types.ts';
import type { OpenPart } from './open-part.ts';

export interface PartOutput {
  /** The worker. */
  readonly name: string;
  readonly value: unknown;
  readonly author: Author;
}

/** The award of a part with a key. */
export interface KeyedAward {
  /** Counts the part's winners, from 1. */
  readonly number: number;
  /** The winner's identity, or else its DID. */
  readonly winner: Did;
  readonly version?: string | undefined;
  readonly name: string;
}

/** The outcome of a part, and the award under which it has ended. */
export interface KeyedOutput extends PartOutput {
  readonly award: KeyedAward;
}

/** The sums so far, which each record of a result has. */
interface Sums {
  readonly spent: Spent | undefined;
  readonly price: number | undefined;
}

type OnFinished = (key: string, worker: string, value: unknown) => void;

export class PartRecords {
  /** By part. */
  readonly done = new Map<string, PartOutput>();
  /** By part with a key: its latest award. */
  readonly awards = new Map<string, KeyedAward>();
  /** By part: the results that the check has refused, the oldest first. */
  readonly refused = new Map<string, readonly RefusedResult[]>();
  /** The parts that get no attempt after their last refusal. */
  readonly givenUp = new Set<string>();
  /** By part: a result that an earlier attempt has not finished checking, and that must not be made again. */
  readonly unchecked = new Map<string, PartOutput>();
  /** The sum of the winners' prices, if any has named one. */
  price: number | undefined;
  /** An earlier attempt has started parts. */
  isResumed = false;
  readonly #within: RunningStep | undefined;
  readonly #records: InnerRecords | undefined;
  readonly #onFinished: OnFinished | undefined;
  /** The amount that earlier attempts had spent at each record. */
  readonly #spendings: Spent[] = [];
  #account: Account | undefined;
  #beginning: Promise<void> | undefined;

  constructor(within: RunningStep | undefined, onFinished: OnFinished | undefined) {
    this.#within = within;
    this.#records = within && new InnerRecords(within);
    this.#onFinished = onFinished;
  }

  /** A `queue retry` keeps the finished parts, and gives the others new awards and the whole budget. */
  get retry(): number {
    return this.#records?.retry ?? 0;
  }

  /** In a durable run, it is the same in each attempt. */
  idOf(key: string): MessageId {
    return this.#within ? (deriveId(this.#within.step.id, 'part', key) as MessageId) : makeId();
  }

  /** Reads what earlier attempts have recorded. */
  async load(parts: readonly OpenPart[], isChecked: boolean): Promise<void> {
    const records = this.#records;
    if (records === undefined) return;

    // `#onFinished` may take journal steps, which depend on the coalition's step. So record its start first.
    if (this.#onFinished) this.#within!.journal.addStart(this.#within!.step);
    this.isResumed = (await records.read('begun', this.retry)) !== undefined;

    for (const { key, stateKey } of parts) {
      const result = await records.read<PartOutput & Sums & { retry: number }>('result', key);
      if (result?.retry === this.retry) this.#noteSums(result);
      if (result !== undefined) this.#add(key, result);
      else if (isChecked) await this.#loadChecks(records, key);

      if (stateKey !== undefined) await this.#loadLatestAward(records, key);
    }
  }

  async #loadLatestAward(records: InnerRecords, key: string): Promise<void> {
    for (let number = 1; ; number++) {
      const award = await records.read<KeyedAward>('award', this.retry, key, number);
      if (award === undefined) return;
      this.awards.set(key, award);
    }
  }

  async #loadChecks(records: InnerRecords, key: string): Promise<void> {
    type Refusal = Sums & { refusal: RefusedResult; isLast: boolean };

    for (let number = 1; !this.givenUp.has(key); number++) {
      const record = await records.read<Refusal>('refusal', this.retry, key, number);
      if (record === undefined) break;
      this.#addRefusal(key, record.refusal, record.isLast);
      this.#noteSums(record);
    }

    const held = await records.read<PartOutput & Sums>('unchecked', this.retry, key);
    if (held === undefined || this.givenUp.has(key)) return;
    this.unchecked.set(key, held);
    this.#noteSums(held);
  }

  #noteSums({ spent, price }: Sums): void {
    if (spent !== undefined) this.#spendings.push(spent);
    if (price !== undefined) this.price = Math.max(price, this.price ?? 0);
  }

  get #sums(): Sums {
    return { spent: this.#account?.spent, price: this.price };
  }

  /** Continues the bill of earlier attempts, and stores the present one with each result. */
  follow(account: Account): void {
    this.#account = account;
    for (const spent of this.isResumed ? [nothingSpent, ...this.#spendings] : []) account.resume(spent);
  }

  /** Await it before a part starts. */
  begin(): Promise<void> | undefined {
    if (!this.isResumed) this.#beginning ??= this.#records?.write(true, 'begun', this.retry);
    return this.#beginning;
  }

  async award({ key }: OpenPart, award: KeyedAward): Promise<void> {
    this.awards.set(key, award);
    await this.#records?.write(award, 'award', this.retry, key, award.number);
  }

  /** Keeps a result while it is checked, so that a crash repeats only the check. */
  async hold({ key }: OpenPart, { name, value, author }: PartOutput): Promise<void> {
    if (!this.unchecked.has(key)) {
      await this.#records?.write({ name, value, author, ...this.#sums }, 'unchecked', this.retry, key);
    }
  }

  async refuse({ key }: OpenPart, refusal: RefusedResult, isLast: boolean): Promise<void> {
    const number = this.#addRefusal(key, refusal, isLast);
    await this.#records?.write({ refusal, isLast, ...this.#sums }, 'refusal', this.retry, key, number);
  }

  /** Returns the part's number of refusals. */
  #addRefusal(key: string, refusal: RefusedResult, isLast: boolean): number {
    const all = [...(this.refused.get(key) ?? []), refusal];
    this.refused.set(key, all);
    if (isLast) this.givenUp.add(key);
    return all.length;
  }

  /** @param mustRepeat the part is not recorded, so a later attempt runs it again */
  async finish({ key }: OpenPart, { name, value, author }: PartOutput, mustRepeat = false): Promise<void> {
    if (this.done.has(key)) return;
    this.done.set(key, { name, value, author });

    const record = { name, value, author, ...this.#sums, retry: this.retry };
    if (!mustRepeat) await this.#records?.write(record, 'result', key);
    this.#onFinished?.(key, name, value);
  }

  #add(key: string, { name, value, author }: PartOutput): void {
    this.done.set(key, { name, value, author });
    this.#onFinished?.(key, name, value);
  }
}
