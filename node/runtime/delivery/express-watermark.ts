/**
 * An express message can reach its agent before it is persisted. After a crash the sender resends it, and the node must
 * flag it as `redelivered` without having a record of it. The node therefore persists a timestamp watermark about once
 * per second: no message dated after the watermark was delivered early.
 */
import type { Envelope } from '../../../protocol/messages.ts';
import { isExpress } from '../../../protocol/own-marks.ts';
import type { PeerCore } from '../core/index.ts';

const bucket = 'express';
const key = 'until';
const stepMs = 1_000;

export class ExpressWatermark {
  readonly #turn: PeerCore['turn'];
  /** The watermark left by the previous run. */
  readonly #earlierAtMs: number;
  #atMs: number;

  constructor({ store, turn }: Pick<PeerCore, 'store' | 'turn'>) {
    this.#turn = turn;
    this.#earlierAtMs = Number(store.get(bucket, key) ?? 0);
    this.#atMs = this.#earlierAtMs;
  }

  /** Advances the watermark past this message if necessary, which schedules a commit. */
  cover({ at }: Envelope): void {
    if (at < this.#atMs) return;
    this.#atMs = at + stepMs;
    this.#turn.persist(bucket, key, String(this.#atMs));
  }

  mayHavePassedBefore(envelope: Envelope): boolean {
    return envelope.at < this.#earlierAtMs && isExpress(envelope);
  }
}
