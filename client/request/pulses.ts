/**
 * One heartbeat between an asker and a listener keeps all their open questions alive, so a question costs nothing while
 * it waits. `python/ampmesh/request/pulses.py` does the same.
 */
import type { Did } from '../../protocol/brand.ts';
import { makeId } from '../connection/index.ts';

export const pulseMs = 5_000;
/** Two heartbeats may be lost. */
export const pulseLeaseMs = 3 * pulseMs;
/** The other end may only be overloaded. If thousands of questions were repeated at once, it would stay so. */
const abortsMax = 100;
const abortMs = 1_000;

/** A lease aborts its holders unless it is renewed in time. It runs no timer while it has no holder. */
class Lease {
  readonly #holders = new Set<AbortController>();
  readonly #onFree: () => void;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(onFree: () => void) {
    this.#onFree = onFree;
    this.renew();
  }

  renew(): void {
    this.#expireIn(pulseLeaseMs);
  }

  #expireIn(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#expireIn(abortMs);
      for (const holder of this.#holders.values().take(abortsMax)) holder.abort();
    }, ms);
  }

  async hold<Value>(signal: AbortSignal, wait: (signal: AbortSignal) => Promise<Value>): Promise<Value> {
    const holder = new AbortController();
    this.#holders.add(holder);
    try {
      return await wait(AbortSignal.any([signal, holder.signal]));
    } finally {
      this.#holders.delete(holder);
      if (this.#holders.size === 0) {
        clearTimeout(this.#timer);
        this.#onFree();
      }
    }
  }
}

/** The listener's side. */
export class HeardPulses {
  readonly #leases = new Map<string, Lease>();

  /** Counts as a heartbeat. The signal of `wait` also aborts when the heartbeats have ended. */
  whileHeard<Value>(pulse: string, signal: AbortSignal, wait: (signal: AbortSignal) => Promise<Value>) {
    const lease = this.#leases.get(pulse) ?? new Lease(() => this.#leases.delete(pulse));
    this.#leases.set(pulse, lease);
    lease.renew();
    return lease.hold(signal, wait);
  }
}

/** The asker's side. */
export class SentPulses {
  readonly #send: (did: Did, pulse: string) => Promise<unknown>;
  readonly #byListener = new Map<Did, { readonly pulse: string; readonly lease: Lease }>();

  constructor(send: (did: Did, pulse: string) => Promise<unknown>) {
    this.#send = send;
  }

  /** The signal of `wait` also aborts when the listener no longer answers heartbeats. */
  whileAnswered<Value>(
    did: Did,
    signal: AbortSignal,
    wait: (pulse: string, signal: AbortSignal) => Promise<Value>,
  ) {
    const { pulse, lease } = this.#byListener.get(did) ?? this.#begin(did);
    return lease.hold(signal, (answered) => wait(pulse, answered));
  }

  #begin(did: Did) {
    const pulse = makeId();
    const lease = new Lease(() => {
      clearInterval(timer);
      this.#byListener.delete(did);
    });
    const timer = setInterval(async () => {
      const [sent] = await Promise.allSettled([this.#send(did, pulse)]);
      if (sent.status === 'fulfilled' && this.#byListener.get(did)?.lease === lease) lease.renew();
    }, pulseMs);
    this.#byListener.set(did, { pulse, lease });
    return { pulse, lease };
  }
}
