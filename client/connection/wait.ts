/** Abortable waits. They use the platform's timers, so they work in browsers and in virtual time. */
import { onAbort } from '../on-abort.ts';

/** A timer with a longer delay would fire at once. */
const timerMsMax = 2 ** 31 - 1;

export interface WaitInit<T> {
  /** Ends the wait with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** @default no limit */
  readonly timeoutMs?: number;
  /** Returns the result, or throws the error, of a wait that timed out. @default the result is `undefined` */
  readonly onTimeout?: () => T;
}

/**
 * Waits for an event. `listen` subscribes, may then send a request, and returns the functions that unsubscribe. They are
 * called however the wait ends.
 */
export async function waitFor<T = void>(
  { signal, timeoutMs = Infinity, onTimeout }: WaitInit<T>,
  listen: (resolve: (value: T) => void, reject: (error: unknown) => void) => readonly (() => void)[],
): Promise<T> {
  signal?.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const expire = (): void => {
    try {
      resolve(onTimeout?.() as T);
    } catch (error) {
      reject(error);
    }
  };
  let timer: ReturnType<typeof setTimeout> | undefined;
  const expireAfter = (ms: number): void => {
    timer =
      ms > timerMsMax ? setTimeout(() => expireAfter(ms - timerMsMax), timerMsMax) : setTimeout(expire, ms);
  };
  if (Number.isFinite(timeoutMs)) expireAfter(Math.max(0, timeoutMs));
  const stopListening = signal && onAbort(signal, () => reject(signal.reason));
  let subscriptions: readonly (() => void)[] = [];
  try {
    subscriptions = listen(resolve, reject);
    return await promise;
  } finally {
    clearTimeout(timer);
    stopListening?.();
    for (const unsubscribe of subscriptions) unsubscribe();
  }
}

/** Waits for `ms`, which may be infinite, or until `subscribe` wakes it. @throws the reason of `signal` */
export async function sleep(ms: number, signal?: AbortSignal, subscribe?: (wake: () => void) => () => void) {
  await waitFor({ signal, timeoutMs: ms }, (wake) => (subscribe ? [subscribe(() => wake())] : []));
  signal?.throwIfAborted();
}

/** Resolves with the promise's value, or with `undefined` after `timeoutMs`. */
export function within<T>(promise: Promise<T>, timeoutMs: number): Promise<T | undefined> {
  return waitFor<T | undefined>({ timeoutMs }, (resolve, reject) => {
    promise.then(resolve, reject);
    return [];
  });
}

/** Stops waiting for `promise` when `signal` aborts. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  // `promise` may reject after the abort, when nobody awaits it. That must not be an unhandled rejection.
  promise.catch(() => undefined);
  return waitFor<T>({ signal }, (resolve, reject) => {
    promise.then(resolve, reject);
    return [];
  });
}
