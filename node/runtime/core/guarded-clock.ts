/** The clock as the services see it. An exception in a timer or a deferred call drops the turn. */
import type { Clock } from '../../../protocol/ports.ts';
import type { Turn } from './turn.ts';

export class GuardedClock implements Clock {
  readonly #port: Clock;
  readonly #turn: Pick<Turn, 'guard'>;

  constructor(port: Clock, turn: Pick<Turn, 'guard'>) {
    this.#port = port;
    this.#turn = turn;
  }

  nowMs(): number {
    return this.#port.nowMs();
  }

  setTimer(dueAtMs: number, callback: () => void): () => void {
    return this.#port.setTimer(dueAtMs, () => this.#turn.guard(callback));
  }

  defer(callback: () => void): void {
    this.#port.defer(() => this.#turn.guard(callback));
  }
}
