/** Messages that could not be delivered, with the reason: kept until somebody sends them again or they are too many. */
import { CompactMap } from '../compact-map.ts';
import { type DeadLetter, eraseDead, saveDead } from './saved-mail.ts';
import type { DeliveryEffect, Mail } from './types.ts';

export interface RaisedMessage {
  readonly mail: Mail;
  readonly effects: readonly DeliveryEffect[];
}

/** A letter that had no time left lives this long when it is sent again. */
const resendMs = 3_600_000;
/** Of all letters together, in UTF-16 code units: a thousand of the longest. */
const charsMax = 256 * 1024 * 1024;

export class DeadLetters {
  readonly #messagesMax: number;
  readonly #messages = new CompactMap<string, DeadLetter>();
  #chars = 0;

  /** @param lettersMax beyond it the oldest give way */
  constructor(messagesMax: number) {
    this.#messagesMax = messagesMax;
  }

  get count(): number {
    return this.#messages.size;
  }

  bury(key: string, message: DeadLetter): readonly DeliveryEffect[] {
    this.restore(key, message);
    return [...this.#dropOldest(), saveDead(key, message)];
  }

  /** Send it again: it lives as long as it had left when it died. */
  raise(key: string, atMs: number): RaisedMessage | undefined {
    const message = this.#messages.get(key);
    if (message === undefined) return undefined;
    this.#delete(key);
    const leftMs = message.mail.expiresAt - message.atMs;
    const mail = { ...message.mail, expiresAt: atMs + (leftMs > 0 ? leftMs : resendMs) };
    return { mail, effects: [eraseDead(key)] };
  }

  /** The sender's new node keeps it now. */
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
