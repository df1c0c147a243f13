/** Runs a callback of user code, and then all promises that it has settled. This makes async code deterministic. */
import { promiseHooks } from 'node:v8';
import { Script } from 'node:vm';
import { type FreshModule, noAgent } from '../behaviour/index.ts';

/** Evaluating any script in a context drains that context's microtask queue. */
const runPromises = new Script('');
const makeWrapper = new Script('(call) => (...given) => call(...given)');
/** Set on a promise that has a handler. A WeakSet of all promises would slow every garbage collection. */
const isAwaited = Symbol('isAwaited');
type WatchedPromise = Promise<unknown> & { [isAwaited]?: true };

function markAwaited(_promise: Promise<unknown>, parent: WatchedPromise | undefined): void {
  if (parent !== undefined) parent[isAwaited] = true;
}

export class PromiseRunner {
  /** Index of the running program. Timers and sockets that it starts are attributed to it. */
  current = noAgent;
  /** The `Promise` of the module's realm. Promises of the host realm would settle only after the run. */
  readonly Promise: PromiseConstructor;
  /** Wraps a function in the module's realm, so that as a promise handler it runs in the module's microtask queue. */
  readonly adopt: <Call extends (...given: never[]) => unknown>(call: Call) => Call;
  readonly #module: Pick<FreshModule, 'global' | 'perform'>;

  constructor(module: Pick<FreshModule, 'global' | 'perform'>) {
    this.#module = module;
    this.Promise = module.global.Promise;
    this.adopt = makeWrapper.runInContext(module.global);
  }

  /** @throws AmpError AMP-1907 when the callback throws, or on an unhandled rejection */
  run(program: number, callback: () => void): void {
    this.current = program;
    this.#module.perform(program, () => {
      const settled: Promise<unknown>[] = [];
      const stopHooks = promiseHooks.createHook({
        init: markAwaited,
        settled: (promise) => settled.push(promise),
      });
      try {
        callback();
        runPromises.runInContext(this.#module.global);
      } finally {
        stopHooks();
      }
      this.#throwUnhandled(settled);
    });
  }

  /** Throws the first unhandled rejection now. Node would report it only after the run, without agent or time. */
  #throwUnhandled(settled: readonly WatchedPromise[]): void {
    const unawaited = settled.filter((promise) => !promise[isAwaited]);
    if (unawaited.length === 0) return;
    const reasons: unknown[] = [];
    const keep = this.adopt((reason: unknown) => reasons.push(reason));
    for (const promise of unawaited) void promise.catch(keep);
    runPromises.runInContext(this.#module.global);
    if (reasons.length > 0) throw reasons[0];
  }
}
