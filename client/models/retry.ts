/** Bounded retries of LLM calls, with growing delays. */
import { handleWhen, retry } from 'cockatiel';
import { AmpError } from '../../protocol/errors.ts';
import { sleep } from '../connection/index.ts';

export interface Tries {
  /** Records a failure. Returns the delay before the next attempt in ms, or `undefined` if no attempts are left. */
  failed(error: unknown, nowMs: number): number | undefined;
  /** Records a success, which resets the backoff. */
  worked(): void;
}

/** These attempts outlast a restart of the model server, and cost little if it never returns. */
const triesMax = 4;
const firstPauseMs = 1_000;
/** The total time limit for retries. It applies when calls hang and so fail slowly. */
const tryingMsMax = 180_000;

/**
 * Tracks retries. An `AmpError` may set the facts `retryAfterMs` (the delay that a server requested) and `isFinal` (do
 * not retry).
 */
export function createTries(): Tries {
  let count = 0;
  let sinceMs = 0;
  return {
    failed(error, nowMs) {
      if (count === 0) sinceMs = nowMs;
      count += 1;
      const { retryAfterMs, isFinal } = error instanceof AmpError ? error.facts : {};
      if (isFinal === true || count >= triesMax || nowMs - sinceMs >= tryingMsMax) return undefined;
      const told = typeof retryAfterMs === 'number' && retryAfterMs > 0 ? retryAfterMs : 0;
      return Math.min(tryingMsMax, Math.max(told, firstPauseMs * 2 ** (count - 1)));
    },
    worked() {
      count = 0;
    },
  };
}

interface RetryLimits {
  readonly signal: AbortSignal;
  /** Until then, a rate limit is no failure. In Unix ms. */
  readonly deadlineAt?: number | undefined;
}

/** Retries `attempt` by the rules of {@link createTries}. */
export function retryWhile<T>(
  mayPass: (error: unknown) => boolean,
  { signal, deadlineAt = 0 }: RetryLimits,
  attempt: () => Promise<T>,
  onFailure?: (error: unknown) => void,
): Promise<T> {
  const tries = createTries();
  let pauseMs: number | undefined;

  function mayRetry(error: unknown): boolean {
    if (signal.aborted || !mayPass(error)) return false;

    const { status, retryAfterMs } = error instanceof AmpError ? error.facts : {};
    const limitMs = Math.max(firstPauseMs, Number(retryAfterMs));
    pauseMs =
      status === 429 && deadlineAt < Infinity && Date.now() + limitMs < deadlineAt
        ? limitMs
        : tries.failed(error, Date.now());
    if (pauseMs !== undefined) onFailure?.(error);
    return pauseMs !== undefined;
  }

  // The library's own pauses cannot be cancelled.
  return retry(handleWhen(mayRetry), {}).execute(async () => {
    if (pauseMs !== undefined) await sleep(pauseMs, signal);
    return attempt();
  });
}

/** `Retry-After` is seconds or a date. @see RFC 9110, 10.2.3 */
export function readRetryAfter(header: string | undefined, nowMs: number): number | undefined {
  if (header === undefined) return undefined;
  const ms = /^\d+$/.test(header.trim()) ? Number(header) * 1_000 : Date.parse(header) - nowMs;
  return Number.isFinite(ms) ? Math.max(0, ms) : undefined;
}
