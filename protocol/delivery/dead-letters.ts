/** The dead-letter queue: undeliverable messages with their reasons, retained until they are resent or evicted. */
import { CompactMap } from '../collections/compact-map.ts';
import { type DeadLetter, eraseDead, saveDead } from './saved-mail.ts';
import type { DeliveryEffect, Mail } from './types.ts';

export interface RequeuedMessage {
  readonly mail: Mail;
  readonly effects: readonly DeliveryEffect[];
}

/** The new TTL of a resent message that had already expired. */
const resendMs = 3_600_000;
/** Maximum total size of all dead letters in UTF-16 code units: a thousand maximum-size messages. */
const charsMax = 256 * 1024 * 1024;

export class DeadLetters {
  readonly #messagesMax: number;
  readonly #messages = new CompactMap<string, DeadLetter>();
  #chars = 0;

  /** @param messagesMax the capacity; beyond it the oldest dead letters are evicted */
  constructor(messagesMax: number) {
    this.#messagesMax = messagesMax;
  }

  get count(): number {
    return this.#messages.size;
  }

  add(key: string, message: DeadLetter): readonly DeliveryEffect[] {
    this.restore(key, message);
    return [...this.#dropOldest(), saveDead(key, message)];
  }

  /** Removes a dead letter for resending, with the TTL that it had left when it failed. */
  requeue(key: string, atMs: number): RequeuedMessage | undefined {
    const message = this.#messages.get(key);
    if (message === undefined) return undefined;
    this.#delete(key);
    const leftMs = message.mail.expiresAt - message.atMs;
    const mail = { ...message.mail, expiresAt: atMs + (leftMs > 0 ? leftMs : resendMs) };
    return { mail, effects: [eraseDead(key)] };
  }

  /** Deletes a dead letter that the sender's new node has taken over. */
  forget(key: string): readonly DeliveryEffect[] {
    return this.#delete(key) ? [eraseDead(key)] : [];
  }

  /** Put back a dead letter that was read from the store at the start. */
  restore(key: string, message: DeadLetter): void {
    this.#delete(key);
    this.#messages.set(key, message);
    this.#chars += message.mail.text.length;
  }

  #delete(key: string): boolean {
    this.#chars -= this.#messages.get(key)?.mail.text.length ?? 0;
    return this.#messages.delete(key);
  }

  /** The oldest first. */
  list(): readonly DeadLetter[] {
    return [...this.#messages.values()];
  }

  #dropOldest(): readonly DeliveryEffect[] {
    const dropped: DeliveryEffect[] = [];
    for (const [key, { mail }] of this.#messages) {
      if (this.#messages.size <= this.#messagesMax && this.#chars <= charsMax) break;
      this.#delete(key);
      dropped.push(eraseDead(key), { type: 'dead-dropped', id: mail.id, sender: mail.from });
    }
    return dropped;
  }
}
