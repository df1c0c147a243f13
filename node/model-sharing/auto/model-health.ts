/** Remembers which models fail. A failure makes the router avoid a model for a while, and is no evidence on its accuracy. */

import { BoundedCache } from '../../../protocol/collections/bounded-cache.ts';
import { pauseMsMax } from '../../../protocol/models/provider-refusals.ts';
import { shortLimitMs } from '../forwarded-reply.ts';

/** A model that is down or overloaded is asked last for this long. The time doubles while it keeps failing. */
const restMs = { first: 1_000, max: 10_000 } as const;
/** Each model's failures are reported at most this often. */
const reportMs = 60_000;
/** A silent model rests this many times as long as it was waited for, so that few requests have to wait. */
const silenceRestFactor = 10;
/** A model is late after this multiple of its longest recent time to the first content. */
const lateFactor = 2;
/** With each reply, that time fades by this factor. */
const fading = 0.95;
/** A caller that leaves sooner has changed its mind, and has not timed out. */
const timeoutMsMin = 900;

const newState = () => ({
  restMs: 0,
  restsUntilMs: 0,
  unavailableUntilMs: 0,
  slowestMs: 0,
  timeouts: 0,
  failures: 0,
  reportedAtMs: -Infinity,
});

export type ModelHealth = ReturnType<typeof createModelHealth>;

export function createModelHealth(onProblem: (problem: string) => void) {
  const states = new BoundedCache<string, ReturnType<typeof newState>>(1_000);
  const stateOf = (model: string) => states.get(model, newState);
  const isResting = (model: string) => Date.now() < stateOf(model).restsUntilMs;

  function rest(model: string, ms: number, isUnavailable: boolean): void {
    const state = stateOf(model);
    state.restsUntilMs = Math.max(state.restsUntilMs, Date.now() + Math.min(pauseMsMax, ms));
    if (isUnavailable) state.unavailableUntilMs = state.restsUntilMs;
  }

  /** The report leaves out the server's message, which may quote the prompt. */
  function report(model: string, cause: string): void {
    const state = stateOf(model);
    state.failures += 1;
    if (Date.now() - state.reportedAtMs < reportMs) return;

    const count = state.failures > 1 ? ` It has failed ${state.failures} times since the last report.` : '';
    onProblem(`ampmesh:auto: the model ${model} failed with ${cause}.${count}`);
    state.failures = 0;
    state.reportedAtMs = Date.now();
  }

  return {
    /** New conversations try it last. */
    isResting,
    /** Its own conversations try it last too. */
    isUnavailable: (model: string) => Date.now() < stateOf(model).unavailableUntilMs,
    lateAfterMs: (model: string) => Math.min(pauseMsMax, lateFactor * stateOf(model).slowestMs),

    noteSuccess(model: string, firstContentMs: number): void {
      const state = stateOf(model);
      const slowestMs = Math.max(firstContentMs, fading * state.slowestMs);
      Object.assign(state, { slowestMs, restMs: 0, restsUntilMs: 0, unavailableUntilMs: 0, timeouts: 0 });
    },

    /** `limitMs` is the pause that the server has asked for. */
    noteFailure(model: string, status: number, limitMs?: number, cause = `status ${status}`): void {
      report(model, cause);
      if (status < 500 && status !== 429) return;

      const state = stateOf(model);
      if (!isResting(model)) state.restMs = Math.min(restMs.max, 2 * state.restMs || restMs.first);
      // A 429 without a pause is a spent budget, which may be only this caller's.
      const isUnavailable = limitMs === undefined ? status !== 429 : limitMs > shortLimitMs;
      rest(model, Math.max(state.restMs, limitMs ?? 0), isUnavailable);
    },

    /** Another model has answered instead. This one may only be slow, so it gets more time in its next call. */
    noteSilence(model: string, waitedMs: number): void {
      const state = stateOf(model);
      state.slowestMs = Math.max(state.slowestMs, waitedMs);
      rest(model, silenceRestFactor * waitedMs, true);
      report(model, `no content for ${Math.round(waitedMs / 1_000)} s`);
    },

    /** The caller left before any content. Once, that may be a person's interruption, which moves no conversation. */
    noteCancellation(model: string, waitedMs: number): void {
      const state = stateOf(model);
      if (waitedMs < Math.max(timeoutMsMin, lateFactor * state.slowestMs)) return;

      state.timeouts += 1;
      rest(model, silenceRestFactor * waitedMs, state.timeouts > 1);
      report(model, `no content before its caller left after ${Math.round(waitedMs / 1_000)} s`);
    },
  };
}
