/** Finds the calls that a test or its agents did not await, and whose failure would otherwise go unnoticed. */
import { sleep } from '../client/connection/index.ts';
import { fail, type Self } from '../client/define/index.ts';

/** Virtual time for the calls that still run at the end of a test. It is longer than `find` takes to fail. */
const finishMs = 10_000;
const pollMs = 100;

/** `await` calls `then` on a subclass of `Promise`, but not on a plain one. */
class ObservedPromise<Value> extends Promise<Value> {
  onObserved: (() => void) | undefined;

  // biome-ignore lint/suspicious/noThenProperty: this class is a promise
  override then<Fulfilled = Value, Rejected = never>(
    onFulfilled?: ((value: Value) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    this.onObserved?.();
    return super.then(onFulfilled, onRejected);
  }
}

/** The result never causes an unhandled rejection. */
function observe<Value>(call: Promise<Value>, onObserved: () => void): Promise<Value> {
  const observed = new ObservedPromise<Value>((resolve, reject) => void call.then(resolve, reject));
  observed.catch(() => undefined);
  observed.onObserved = onObserved;
  return observed;
}

export type CallTracker = ReturnType<typeof trackCalls>;

export function trackCalls() {
  const unfinishedSteps = new Set<{ readonly method: string }>();
  const runningCalls = new Set<Promise<unknown>>();
  const lostErrors = new Map<Promise<unknown>, unknown>();
  return {
    /** For a method of the mesh, which the test must await to its end. */
    step<Value>(method: string, call: Promise<Value>): Promise<Value> {
      const step = { method };
      const finish = () => unfinishedSteps.delete(step);
      unfinishedSteps.add(step);
      return observe(call, () => void call.then(finish, finish));
    },

    /** For a method of an agent, which may run in the background as long as it does not fail. */
    track<Value>(call: Promise<Value>, { signal }: Self): Promise<Value> {
      let isObserved = false;
      runningCalls.add(call);
      void call
        .catch((error: unknown) => isObserved || signal.aborted || lostErrors.set(call, error))
        .finally(() => runningCalls.delete(call));
      return observe(call, () => {
        isObserved = true;
        lostErrors.delete(call);
      });
    },

    /** Call when the test has returned. Waits a limited time for the running calls. */
    async finish(): Promise<void> {
      await sleep(0);
      for (const { method } of unfinishedSteps) fail(`The test ended without awaiting \`mesh.${method}\`.`);
      for (const untilMs = Date.now() + finishMs; runningCalls.size > 0 && Date.now() < untilMs;) {
        await sleep(pollMs);
      }
    },

    throwLostError(): void {
      for (const error of lostErrors.values()) throw error;
    },
  };
}
