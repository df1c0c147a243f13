/**
 * Persistent deduplication of received messages, so that a message resent after a lost receipt is not delivered twice,
 * even across a restart. Fingerprints from several event-loop turns share one row.
 */
import { type ReplayVerdict, ReplayWindow } from '../../../protocol/signing/replay-window.ts';
import type { EventLogComponents } from './events.ts';

export const seenBucket = 'seen';
/** Covers the default message TTL. Messages with a longer TTL are deduplicated by their mailbox row. */
const windowMs = 3_600_000;

/** Length of one message fingerprint, in characters. */
const printLength = 24;
/** Maximum row length in UTF-16 code units. Kept small because every turn that appends to a row rewrites it. */
const rowLengthMax = 16 * printLength;
/** A row is closed this long after its first message, even if it is not full. */
const rowSpanMs = 60_000;
/** More than a node at full load writes between two sweeps. */
const sweptRowsMax = 100_000;

export class ReplayService {
  readonly #parts: EventLogComponents;
  readonly #window = new ReplayWindow({ windowMs });
  #gathered = '';
  #isInNextCommit = false;
  #rowCount = 0;
  /** The row currently being appended to. */
  #row = { key: '', openedAtMs: Number.NEGATIVE_INFINITY, prints: '' };

  constructor(parts: EventLogComponents) {
    this.#parts = parts;
    const nowMs = parts.clock.nowMs();
    for (const row of parts.store.scan(seenBucket, this.#oldestKey, '', Number.MAX_SAFE_INTEGER)) {
      // Assume the latest time that the row can cover, so that no entry is forgotten too early.
      const atMs = Math.min(nowMs, Number.parseInt(row.key.slice(0, 14), 10) + rowSpanMs);
      const prints = row.value as string;
      for (let at = 0; at < prints.length; at += printLength) {
        this.#window.restore(prints.slice(at, at + printLength), atMs);
      }
    }
  }

  readonly #gather = (): void => {
    this.#isInNextCommit = false;
    if (this.#gathered === '') return;

    const nowMs = this.#parts.clock.nowMs();
    const { openedAtMs, prints } = this.#row;
    if (prints.length + this.#gathered.length > rowLengthMax || nowMs - openedAtMs > rowSpanMs) {
      this.#openRow(nowMs);
    }
    this.#row.prints += this.#gathered;
    this.#gathered = '';
    this.#parts.turn.persist(seenBucket, this.#row.key, this.#row.prints);
  };

  #openRow(nowMs: number): void {
    const key = `${String(nowMs).padStart(14, '0')}-${String(this.#rowCount++ % 1_000_000).padStart(6, '0')}`;
    this.#row = { key, openedAtMs: nowMs, prints: '' };
  }

  /**
   * Records a message key (author, id and optionally receiver). `content` distinguishes a duplicate from a different
   * message that reuses the id.
   * @param isBestEffort a crash may lose the record, so it needs no commit of its own
   */
  add(key: string, content: string, messageAtMs: number, isBestEffort = false): ReplayVerdict {
    // The text ends with the signature, which changes whenever the content does.
    const mark = content.slice(-90);
    const verdict = this.#window.add(key, mark, messageAtMs, this.#parts.clock.nowMs());
    if (verdict === 'new') this.#persist(this.#window.printOf(key, mark), isBestEffort);
    return verdict;
  }

  /** Forgets a message that was not delivered, so that another copy does not count as a duplicate. */
  forget(key: string): void {
    if (this.#window.has(key)) this.#persist(this.#window.forget(key, this.#parts.clock.nowMs()));
  }

  #persist(print: string, mayWait = false): void {
    const { turn } = this.#parts;
    this.#gathered += print;
    if (mayWait) return turn.beforeLaterCommit(this.#gather);

    if (this.#isInNextCommit) turn.schedule();
    else turn.beforeCommit(this.#gather);
    this.#isInNextCommit = true;
  }

  /** Rows that are older than twice the deduplication window are not needed. */
  get #oldestKey(): string {
    return String(Math.max(0, this.#parts.clock.nowMs() - 2 * windowMs)).padStart(14, '0');
  }

  sweep(): void {
    for (const row of this.#parts.store.scan(seenBucket, '', this.#oldestKey, sweptRowsMax)) {
      this.#parts.turn.persist(seenBucket, row.key, null);
    }
  }
}
