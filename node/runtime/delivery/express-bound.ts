/**
 * An express letter may reach its agent before it reaches the disk. After a crash it comes again from its sender, and must
 * be marked `redelivered` although the node has no trace of it. So the node stores one date, about once a second: no
 * letter that was written later has passed early.
 */
import type { Envelope } from '../../../protocol/messages.ts';
import { isExpress } from '../../../protocol/own-marks.ts';
import type { PeerCore } from '../core/index.ts';

const bucket = 'express';
const key = 'until';
const stepMs = 1_000;

export class ExpressBound {
  readonly #turn: PeerCore['turn'];
  /** As the last run left it. */
  readonly #earlierAtMs: number;
  #atMs: number;

  constructor({ store, turn }: Pick<PeerCore, 'store' | 'turn'>) {
    this.#turn = turn;
    this.#earlierAtMs = Number(store.get(bucket, key) ?? 0);
    this.#atMs = this.#earlierAtMs;
  }

  /** Move the date past this letter, if it is not: that makes a commit due. */
  cover({ at }: Envelope): void {
    if (at < this.#atMs) return;
    this.#atMs = at + stepMs;
    this.#turn.persist(bucket, key, String(this.#atMs));
  }

  mayHavePassedBefore(envelope: Envelope): boolean {
    return envelope.at < this.#earlierAtMs && isExpress(envelope);
  }
}
