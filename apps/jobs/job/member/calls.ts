/**
 * Limits the concurrency and duration of an agent's expert calls across all its jobs, since an LLM call can be slow,
 * costly or hang.
 */
import { AmpError } from '../../../../protocol/errors.ts';

export interface CallsInit {
  /** Calls to the experts of this agent at once, over all of its jobs; further ones wait. @default no limit */
  readonly callsAtOnce?: number;
  /**
   * The time limit of one call, in ms. After it, the call's signal aborts and the call counts as failed. @default
   * 120,000
   */
  readonly callMs?: number;
}

export interface Calls {
  /**
   * Runs a call once a concurrency slot is free. The call's signal aborts with `signal` or at its timeout.
   * @throws AmpError AMP-1505 on timeout; the reason of `signal` if it aborts while waiting.
   */
  run<T>(signal: AbortSignal, call: (signal: AbortSignal) => T | Promise<T>): Promise<T>;
}

/** Twice the time that a slow model takes for a long answer. */
const callMsDefault = 120_000;

export function createCalls(init: CallsInit = {}): Calls {
  const callMs = init.callMs ?? callMsDefault;
  const callsMax = Math.max(1, init.callsAtOnce ?? Number.POSITIVE_INFINITY);
  const waiting = new Set<() => void>();
  let running = 0;

  async function enter(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (running < callsMax) {
      running += 1;
      return;
    }
    const turn = Promise.withResolvers<void>();
    const leave = (): void => {
      waiting.delete(turn.resolve);
      turn.reject(signal.reason);
    };
    waiting.add(turn.resolve);
    signal.addEventListener('abort', leave, { once: true });
    try {
      await turn.promise;
    } finally {
      signal.removeEventListener('abort', leave);
    }
  }

  /** End a call, and give its place to the call that has waited longest. */
  function exit(): void {
    const [next] = waiting;
    if (next === undefined) {
      running -= 1;
      return;
    }
    waiting.delete(next);
    next();
  }

  return {
    async run(signal, call) {
      await enter(signal);
      const late = new AbortController();
      const timeout = Promise.withResolvers<never>();
      const timer = setTimeout(() => {
        const error = new AmpError('AMP-1505', `The agent's expert did not answer within ${callMs} ms.`);
        late.abort(error);
        timeout.reject(error);
      }, callMs);
      try {
        return await Promise.race([call(AbortSignal.any([signal, late.signal])), timeout.promise]);
      } finally {
        clearTimeout(timer);
        exit();
      }
    },
  };
}
