/**
 * Stores a batch's records. While the store is full, it holds each output and tries again. The input keeps its place
 * meanwhile, so the batch stands still, and no call is repeated.
 */
import { type QueueLink, sleep } from '../../client/internal.ts';
import { type AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { QueueStats } from '../../protocol/queue/task-record.ts';
import type { Halt } from './judge-failure.ts';
import { type BatchTask, storeRecord } from './load-batch.ts';
import type { InputRecord } from './stored-batch.ts';

const againMs = 5_000;

export class RecordStore {
  readonly #link: QueueLink;
  readonly #task: BatchTask;
  readonly #cancelled: AbortSignal;
  /** Why each output that waits was refused, by the number of its input. */
  readonly #refusals = new Map<number, string>();
  /** When each record was sent that the keepers have not confirmed, the oldest first. */
  readonly #sentAt = new Map<InputRecord, number>();
  #isOverQuota = false;

  constructor(link: QueueLink, task: BatchTask, cancelled: AbortSignal) {
    this.#link = link;
    this.#task = task;
    this.#cancelled = cancelled;
  }

  get pause(): Halt | undefined {
    const reason = this.#isOverQuota
      ? 'It has reached its quota in NATS.'
      : this.#refusals.values().next().value;
    return reason === undefined ? undefined : { cause: 'store', reason };
  }

  /** Resolves with what is stored. That is a failure if the output can never be stored, or the owner gives it up. */
  async store(number: number, record: InputRecord, output?: string): Promise<InputRecord> {
    for (; ; await sleep(againMs, this.#task.signal)) {
      const refusal = await this.#send(number, record, output);
      if (refusal === undefined) {
        this.#refusals.delete(number);
        return record;
      }

      const isHopeless = isTooLarge(refusal) || this.#cancelled.aborted;
      if (isHopeless && output !== undefined) return this.store(number, this.#dropOutput(record, refusal));
      this.#refusals.set(number, describeRefusal(refusal));
    }
  }

  /** The worker of a queue waits for NATS to make room, and reports no error. So a record that is overdue needs a look. */
  async checkQuota(): Promise<void> {
    const [oldest = Infinity] = this.#sentAt.values();
    const asking =
      Date.now() - oldest >= againMs && this.#link.call<QueueStats>('stats', {}, { timeoutMs: 0 });
    const [asked] = await Promise.allSettled([asking]);
    if (asked.status === 'fulfilled') {
      this.#isOverQuota = asked.value && asked.value.items[0]!.isStoreFull === true;
    }
  }

  async #send(number: number, record: InputRecord, output?: string): Promise<AmpError | undefined> {
    this.#sentAt.set(record, Date.now());
    try {
      await storeRecord(this.#link, this.#task, number, record, output);
      return undefined;
    } catch (error) {
      if (isErrorNamed(error, 'blob-too-large', 'blob-not-found', 'store-failed')) return error;
      throw error;
    } finally {
      this.#sentAt.delete(record);
    }
  }

  /** The call has acted, so only a forced retry may repeat one with effects. */
  #dropOutput(record: InputRecord, refusal: AmpError): InputRecord {
    const error = `It has succeeded, but its output could not be stored. ${describeRefusal(refusal)}`;
    return { ...record, state: this.#task.value.hasEffects === false ? 'failed' : 'unknown', error };
  }
}

function describeRefusal(refusal: AmpError): string {
  const isFull = isErrorNamed(refusal, 'blob-too-large') && !isTooLarge(refusal);
  return isFull
    ? 'The disk of a node, or its space for files, is full.'
    : refusal.what.slice(0, 400).toWellFormed();
}

/** Only the node's limit for one file names the size. */
const isTooLarge = ({ facts }: AmpError) => facts.bytes !== undefined;
