/**
 * Fair sharing of the outbox between local agents. Any sender may fill it until it is full. After that, a sender below
 * an equal share can still send, and a sender above its share can still reach receivers below theirs. A backlog for one
 * agent therefore does not block other traffic.
 */
import type { Did } from '../brand.ts';
import { CompactMap } from '../collections/compact-map.ts';
import type { Mail } from './types.ts';

export class OutboxCapacity {
  readonly #bytesMax: number;
  /** UTF-16 code units by sender and receiver. */
  readonly #held = new CompactMap<Did, Map<Did, number>>();
  bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  hasCapacityFor({ from, receiver, text }: Mail): boolean {
    if (this.bytes + text.length <= this.#bytesMax) return true;
    const receivers = this.#held.get(from) ?? new Map<Did, number>();
    const senderShare = this.#bytesMax / (this.#held.size + (receivers.size === 0 ? 1 : 0));
    const sentBytes = [...receivers.values()].reduce((sum, bytes) => sum + bytes, 0);
    if (sentBytes + text.length <= senderShare) return true;
    const receiverShare = senderShare / (receivers.size + (receivers.has(receiver) ? 0 : 1));
    return (receivers.get(receiver) ?? 0) + text.length <= receiverShare;
  }

  put(mail: Mail): void {
    this.#change(mail, mail.text.length);
  }

  remove(mail: Mail): void {
    this.#change(mail, -mail.text.length);
  }

  #change({ from, receiver }: Mail, length: number): void {
    this.bytes += length;
    const receivers = this.#held.get(from) ?? new Map<Did, number>();
    const bytes = (receivers.get(receiver) ?? 0) + length;
    if (bytes > 0) this.#held.set(from, receivers.set(receiver, bytes));
    else if (receivers.delete(receiver) && receivers.size === 0) this.#held.delete(from);
  }
}
