/** Finds the models for which callers wait in vain. It includes time in a queue, where a slow model loses most calls. */
import type { CallHealth } from '../call-health.ts';
import { statusOf } from '../forwarded-reply.ts';
import type { Forward, RoutedRequest } from './ask-model.ts';

const kind = 'ampmesh:auto';
/** A caller that leaves sooner has changed its mind. */
const patienceMsMin = 5_000;

/** A model is chosen for its quality, so it is judged against its own usual time, and slow answers do not move it. */
export function keepsCallersWaiting(calls: CallHealth, model: string): boolean {
  return calls.reasonOf(kind, model) !== undefined;
}

export function trackWaits(
  calls: CallHealth,
  { forward, health, caller, silenceMs }: RoutedRequest,
): Forward {
  return async (model, ...rest) => {
    const startedAtMs = Date.now();
    const usualMs = health.lateAfterMs(model) || silenceMs;
    const end = calls.begin(kind, model, Math.max(patienceMsMin, usualMs));

    try {
      const reply = await forward(model, ...rest);
      const isPrompt = Date.now() - startedAtMs <= Math.max(patienceMsMin, usualMs);
      end(statusOf(reply) < 300 && isPrompt ? 'done' : 'skipped');
      return reply;
    } catch (error) {
      end(caller.signal.aborted && Date.now() - startedAtMs >= patienceMsMin ? 'failed' : 'skipped');
      throw error;
    }
  };
}
