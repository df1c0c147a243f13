/** Fake timers for the tests of a single class. */
import { afterEach, beforeEach, vi } from 'vitest';

/** Gives each test of the file a new clock. */
export function useFakeTime(): void {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());
}

export const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);

/** Returns an object that is empty while the promise is pending. */
export function observe<Value>(promise: Promise<Value>): { value?: Value; error?: unknown } {
  const outcome = {};
  promise.then(
    (value) => Object.assign(outcome, { value }),
    (error) => Object.assign(outcome, { error }),
  );
  return outcome;
}
