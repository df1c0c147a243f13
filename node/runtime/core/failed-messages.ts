/** Remembers the messages on which this node failed, so that a sender that retries cannot end it a second time. */
import type { Clock, Store } from '../../../protocol/ports.ts';
import type { Turn } from './turn.ts';

export interface FailedMessagesComponents {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly store: Pick<Store, 'get' | 'commit'>;
  readonly turn: Pick<Turn, 'guard'>;
}

interface MessageKey {
  readonly from: string;
  readonly id: string;
}

const bucket = 'node';
const row = 'failed-messages';
/** Each entry has cost a restart, so the list is nearly always empty. */
const entriesMax = 256;
/** The entries of a space are offered again and again. By then, an upgrade may have fixed the bug. */
const keptMs = 24 * 3_600_000;

export class FailedMessages {
  readonly #parts: FailedMessagesComponents;
  readonly #entries: readonly (MessageKey & { readonly atMs: number })[];

  constructor(parts: FailedMessagesComponents) {
    this.#parts = parts;
    this.#entries = JSON.parse((parts.store.get(bucket, row) as string | undefined) ?? '[]');
  }

  has({ from, id }: MessageKey): boolean {
    return this.#entries.some(
      (entry) => entry.id === id && entry.from === from && this.#parts.clock.nowMs() < entry.atMs + keptMs,
    );
  }

  /** Runs `work`, which handles a message. If that throws, the message is recorded, although its turn is dropped. */
  guard(message: MessageKey, work: () => void): void {
    this.#parts.turn.guard(work, () => this.#record(message));
  }

  #record({ from, id }: MessageKey): void {
    const { clock, store } = this.#parts;
    const entries = [...this.#entries, { from, id, atMs: clock.nowMs() }].slice(-entriesMax);
    store.commit([{ bucket, key: row, value: JSON.stringify(entries) }]);
  }
}
