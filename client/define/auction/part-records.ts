/** The finished parts of a coalition. A durable run records each, so that its next attempt repeats only the open ones. */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { nothingSpent, type Spent } from '../../../protocol/thinking.ts';
import { makeId } from '../../connection/index.ts';
import { InnerRecords } from '../journal/inner-records.ts';
import { deriveId } from '../keyed/texts.ts';
import type { OpenAccount } from '../llm/open-account.ts';
import type { RunningStep } from '../scope.ts';
import type { OpenPart } from './auction.ts';

export interface PartOutput {
  /** The worker. */
  readonly name: string;
  readonly value: unknown;
}

/** The award of a part with a key. */
export interface KeyedAward {
  /** Counts the part's winners, from 1. */
  readonly number: number;
  /** The winner's identity, or else its DID. */
  readonly winner: Did;
  readonly name: string;
}

type OnFinished = (key: string, worker: string, value: unknown) => void;

export class PartRecords {
  /** By part. */
  readonly done = new Map<string, PartOutput>();
  /** By part with a key: its latest award. */
  readonly awards = new Map<string, KeyedAward>();
  /** An earlier attempt has started parts. */
  isResumed = false;
  readonly #within: RunningStep | undefined;
  readonly #records: InnerRecords | undefined;
  readonly #onFinished: OnFinished | undefined;
  /** What earlier attempts had spent at each record. */
  readonly #spendings: Spent[] = [];
  #account: OpenAccount | undefined;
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
  async load(parts: readonly OpenPart[]): Promise<void> {
    const records = this.#records;
    if (records === undefined) return;
    // The steps that `onPart` takes depend on this one.
    if (this.#onFinished) this.#within!.journal.addStart(this.#within!.step);
    this.isResumed = (await records.read('begun', this.retry)) !== undefined;

    for (const { key, stateKey } of parts) {
      const result = await records.read<PartOutput & { spent: Spent; retry: number }>('result', key);
      if (result?.retry === this.retry) this.#spendings.push(result.spent);
      if (result !== undefined) this.#add(key, result);

      for (let number = 1; stateKey !== undefined; number++) {
        const award = await records.read<KeyedAward>('award', this.retry, key, number);
        if (award === undefined) break;
        this.awards.set(key, award);
      }
    }
  }

  /** Continues the bill of earlier attempts, and stores the present one with each result. */
  follow(account: OpenAccount): void {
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

  /** @param mustRepeat the part is not recorded, so a later attempt runs it again */
  async finish({ key }: OpenPart, { name, value }: PartOutput, mustRepeat = false): Promise<void> {
    if (this.done.has(key)) return;
    this.done.set(key, { name, value });

    const record = { name, value, spent: this.#account?.account.spent, retry: this.retry };
    if (!mustRepeat) await this.#records?.write(record, 'result', key);
    this.#onFinished?.(key, name, value);
  }

  #add(key: string, { name, value }: PartOutput): void {
    this.done.set(key, { name, value });
    this.#onFinished?.(key, name, value);
  }
}
