/** The platform's clocks and timers, on virtual time. */
import type { Loop } from './event-loop.ts';

type Callback = (...given: unknown[]) => void;

/** Mimics Node's timer object, because libraries call `unref` on it. */
class Timer {
  cancel = (): void => undefined;
  readonly ref = () => this;
  readonly unref = () => this;
}

/** The longest timer delay. Node treats a longer one as 1 ms. */
const delayMsMax = 2 ** 31 - 1;

/** @param keepContext lets a callback run in the asynchronous context that has set its timer */
export function createTimers(loop: Loop, keepContext = (callback: Callback) => callback) {
  const start =
    (repeats: boolean) =>
    (callback: Callback, delayMs = 0, ...given: unknown[]): Timer => {
      const timer = new Timer();
      const fire = keepContext(callback);
      const wait = (): void => {
        timer.cancel = loop.after(delayMs >= 1 && delayMs <= delayMsMax ? Number(delayMs) : 1, () => {
          if (repeats) wait();
          fire(...given);
        });
      };
      wait();
      return timer;
    };
  const clear = (timer: unknown): void => {
    if (timer instanceof Timer) timer.cancel();
  };
  const setTimeout = start(false);
  return {
    setTimeout,
    setInterval: start(true),
    // Fires after 1 ms, so that virtual time advances in a program that polls with it.
    setImmediate: (callback: Callback, ...given: unknown[]) => setTimeout(callback, 1, ...given),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
    queueMicrotask: (callback: () => void) => void loop.Promise.resolve().then(loop.adopt(callback)),
  };
}

/** Resolves with the result of `finish` after a virtual delay, or rejects if `signal` aborts first. */
export function delay<Value>(
  loop: Loop,
  delayMs: number,
  finish: () => Value,
  signal?: AbortSignal,
): Promise<Value> {
  return new loop.Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const cancel = loop.after(Math.max(1, delayMs), () => {
      signal?.removeEventListener('abort', abort);
      resolve(finish());
    });
    const abort = (): void => {
      cancel();
      reject(signal?.reason);
    };
    signal?.addEventListener('abort', abort);
  });
}

export function createDate(date: DateConstructor, nowMs: () => number): DateConstructor {
  date.now = nowMs;
  return new Proxy(date, {
    apply: () => String(new date(nowMs())),
    construct: (target, given, made) =>
      Reflect.construct(target, given.length === 0 ? [nowMs()] : given, made),
  });
}

/** Node's `AbortSignal`, with `timeout` running on virtual time. */
export function createAbortSignal(loop: Loop): typeof AbortSignal {
  const timeout = (delayMs: number): AbortSignal => {
    const late = new AbortController();
    loop.after(delayMs, () =>
      late.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')),
    );
    return late.signal;
  };
  return new Proxy(AbortSignal, {
    get: (real, name) => (name === 'timeout' ? timeout : Reflect.get(real, name)),
  });
}
