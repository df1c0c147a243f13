/** Retries of LLM calls, with growing delays. `python/ampmesh/define/llm/retry.py` does the same. */
import { causeOf, isWaitedOut } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { sleep } from '../connection/index.ts';

export interface Tries {
  /** Records a failure. Returns the delay before the next attempt in ms, or `undefined` if no attempts are left. */
  failed(error: unknown, nowMs: number): number | undefined;
  /** Records a success, which resets the backoff. */
  worked(): void;
}

/** This many attempts outlast a restart of the model server, and cost little if it never returns. */
const triesMax = 4;
const pauseMs = { first: 1_000, max: 8_000 };
/** The total time limit for retries. It applies when calls hang and so fail slowly. */
const tryingMsMax = 180_000;

/** Tracks a few retries. An error with the fact `isFinal` gets none. */
export function createTries(): Tries {
  let count = 0;
  let sinceMs = 0;
  return {
    failed(error, nowMs) {
      if (count === 0) sinceMs = nowMs;
      count += 1;
      const { isFinal } = error instanceof AmpError ? error.facts : {};
      if (isFinal === true || count >= triesMax || nowMs - sinceMs >= tryingMsMax) return undefined;
      return Math.min(tryingMsMax, findPauseMs(error, count));
    },
    worked() {
      count = 0;
    },
  };
}

function findPauseMs(error: unknown, failureCount: number): number {
  const stated = causeOf(error)?.retryAfterMs ?? (error instanceof AmpError && error.facts.retryAfterMs);
  const statedMs = Number(stated) || 0;
  return statedMs >= pauseMs.first
    ? statedMs
    : Math.min(pauseMs.max, pauseMs.first * 2 ** (failureCount - 1));
}

interface RetryLimits {
  readonly signal: AbortSignal;
  /** In Unix ms. */
  readonly deadlineAt?: number | undefined;
}

/**
 * Repeats `attempt` while its error may pass. A rate limit or an outage is waited out until shortly before the deadline,
 * so that its error still reaches the requester. Other errors, and calls without a deadline, get a few tries.
 */
export async function retryWhile<T>(
  isTransient: (error: unknown) => boolean,
  { signal, deadlineAt = Infinity }: RetryLimits,
  attempt: () => Promise<T>,
  onFailure?: (error: unknown) => void,
): Promise<T> {
  const tries = createTries();
  const lastTryAt = deadlineAt - Math.min(2_000, (deadlineAt - Date.now()) / 10);
  let waitCount = 0;

  function planPause(error: unknown): number | undefined {
    if (signal.aborted || !isTransient(error)) return undefined;
    if (deadlineAt === Infinity || !isWaitedOut(causeOf(error))) return tries.failed(error, Date.now());

    waitCount += 1;
    const ms = findPauseMs(error, waitCount);
    return Date.now() + ms < lastTryAt ? ms : undefined;
  }

  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      const ms = planPause(error);
      if (ms === undefined) throw error;

      onFailure?.(error);
      await sleep(ms, signal);
    }
  }
}
