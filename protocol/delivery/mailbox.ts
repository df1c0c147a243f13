/** One agent's queue of incoming messages on this node, and its window of in-flight deliveries. */

import { CompactMap } from '../collections/compact-map.ts';
import { FairShare } from '../collections/fair-share.ts';
import type { DeliveryEffect, Mail } from './types.ts';

export interface WaitingMail {
  readonly mail: Mail;
  /** True if sent on the agent's current connection and not acknowledged yet. */
  isInFlight: boolean;
  /** True if sent at least once, possibly on an earlier connection. */
  wasSent: boolean;
}

/** Limits on in-flight deliveries, so that an agent returning to a full mailbox is not overwhelmed. */
export interface DeliveryWindow {
  readonly inFlightMax: number;
  /** In UTF-16 code units. A larger message is sent alone. */
  readonly inFlightCharsMax: number;
}

export class Mailbox<Entry extends WaitingMail> {
  /** Keyed by message id, in arrival order. */
  readonly entries = new CompactMap<string, Entry>();
  /** Mailbox usage by sender, in UTF-16 code units. */
  readonly capacity = new FairShare();
  #inFlight = 0;
  #inFlightChars = 0;
  #isOnline = false;
  #isPaused = false;

  put(entry: Entry): void {
    this.entries.set(entry.mail.id, entry);
    this.capacity.add(entry.mail.from, entry.mail.text.length);
  }

  /** Adds a message and delivers it if the window allows. */
  enqueue(entry: Entry, window: DeliveryWindow): readonly DeliveryEffect[] {
    this.put(entry);
    // If all other messages are in flight, only the new one needs checking.
    const isOnlyWaiting = this.#inFlight === this.entries.size - 1;
    return this.fill(window, isOnlyWaiting ? [entry] : this.#unsent());
  }

  remove(entry: Entry): void {
    this.entries.delete(entry.mail.id);
    this.capacity.add(entry.mail.from, -entry.mail.text.length);
    if (!entry.isInFlight) return;
    this.#inFlight -= 1;
    this.#inFlightChars -= entry.mail.text.length;
  }

  /** Handles a new connection. Messages in flight on the previous one are redelivered. */
  connect(window: DeliveryWindow): readonly DeliveryEffect[] {
    for (const entry of this.entries.values()) entry.isInFlight = false;
    this.#inFlight = 0;
    this.#inFlightChars = 0;
    this.#isOnline = true;
    this.#isPaused = false;
    return this.fill(window);
  }

  disconnect(): void {
    this.#isOnline = false;
  }

  pause(isPaused: boolean, window: DeliveryWindow): readonly DeliveryEffect[] {
    this.#isPaused = isPaused;
    return this.fill(window);
  }

  /** Delivers as many messages as the window allows, in arrival order. */
  fill(window: DeliveryWindow, candidates: Iterable<Entry> = this.#unsent()): readonly DeliveryEffect[] {
    const isFull = this.#inFlight >= window.inFlightMax || this.#inFlight === this.entries.size;
    if (!this.#isOnline || this.#isPaused || isFull) return [];
    const effects: DeliveryEffect[] = [];
    for (const entry of candidates) {
      if (!this.#hasCapacity(entry.mail, window)) break;
      effects.push({
        type: 'deliver',
        agent: entry.mail.receiver,
        mail: entry.mail,
        isRedelivered: entry.wasSent,
      });
      entry.isInFlight = true;
      entry.wasSent = true;
      this.#inFlight += 1;
      this.#inFlightChars += entry.mail.text.length;
    }
    return effects;
  }

  #hasCapacity({ text }: Mail, { inFlightMax, inFlightCharsMax }: DeliveryWindow): boolean {
    if (this.#inFlight >= inFlightMax) return false;
    return this.#inFlight === 0 || this.#inFlightChars + text.length <= inFlightCharsMax;
  }

  *#unsent(): Generator<Entry> {
    // In-flight entries come first in arrival order, so the scan skips at most one window.
    for (const entry of this.entries.values()) if (!entry.isInFlight) yield entry;
  }
}
