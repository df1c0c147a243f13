/** Follows the node's verdicts on the machines of workers that do not answer. A healthy call needs none. */
import type { Did } from '../../protocol/brand.ts';
import type { LivenessEvent } from '../../protocol/machines/liveness.ts';
import type { CallLink } from './link.ts';

interface Watch {
  stop(): void;
  neededAt: number;
  event?: LivenessEvent;
  eventAt: number;
}

/** Longer than a call's pause between two attempts. */
const unneededMs = 3_000;

export class MachineWatch {
  readonly #link: CallLink;
  readonly #onSuspect: (worker: string) => void;
  readonly #watches = new Map<string, Watch>();

  constructor(link: CallLink, onSuspect: (worker: string) => void) {
    this.#link = link;
    this.#onSuspect = onSuspect;
  }

  get isIdle(): boolean {
    return this.#watches.size === 0;
  }

  /** Starts or prolongs the watch on a worker's machine. */
  need(worker: string): void {
    const known = this.#watches.get(worker);
    if (known !== undefined) {
      known.neededAt = Date.now();
      return;
    }

    const stop = this.#link.watch(worker as Did, (event) => {
      watch.event = event;
      watch.eventAt = Date.now();
      if (event.verdict !== 'alive') this.#onSuspect(worker);
    });
    const watch: Watch = { stop, neededAt: Date.now(), eventAt: 0 };
    this.#watches.set(worker, watch);
  }

  /** The current state of the worker's machine, if that is suspect or lost. */
  silenceOf(worker: string): LivenessEvent | undefined {
    const { event, eventAt = 0 } = this.#watches.get(worker) ?? {};
    if (event === undefined || event.verdict === 'alive') return undefined;
    return { ...event, silentMs: event.silentMs + Date.now() - eventAt };
  }

  end(worker: string): void {
    this.#watches.get(worker)?.stop();
    this.#watches.delete(worker);
  }

  endUnneeded(afterMs = unneededMs): void {
    for (const [worker, { neededAt }] of this.#watches) {
      if (Date.now() - neededAt >= afterMs) this.end(worker);
    }
  }
}
