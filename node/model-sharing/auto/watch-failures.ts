/** Notices which models fail. A failure makes the router avoid a model briefly, and is no evidence on its accuracy. */
import { BoundedCache } from '../../adapters/bounded-cache.ts';
import { type ForwardedReply, toFailure } from '../router.ts';
import type { Forward } from './ask-model.ts';
import { readCompletion } from './read-completion.ts';

/** A model that is down or overloaded is asked last for this long. The time doubles while it keeps failing. */
const restMs = { first: 1_000, max: 10_000 } as const;
/** Each model's failures are reported at most this often. */
const reportMs = 60_000;
/** A longer reply is more than an error. */
const openingBytesMax = 64 * 1024;

/** The returned `forward` also turns an error that has status 200 into status 502. */
export function watchFailures(send: Forward, onProblem: (problem: string) => void) {
  const newState = () => ({ restMs: 0, restsUntilMs: 0, failures: 0, reportedAtMs: -Infinity });
  const states = new BoundedCache<string, ReturnType<typeof newState>>(1_000);
  const isResting = (model: string) => Date.now() < states.get(model, newState).restsUntilMs;

  /** The report leaves out the server's message, which may quote the prompt. */
  function noteFailure(model: string, status: number, cause: string): void {
    const state = states.get(model, newState);
    if ((status >= 500 || status === 429) && !isResting(model)) {
      state.restMs = Math.min(restMs.max, 2 * state.restMs || restMs.first);
      state.restsUntilMs = Date.now() + state.restMs;
    }
    state.failures += 1;
    if (Date.now() - state.reportedAtMs < reportMs) return;
    const count = state.failures > 1 ? ` It has failed ${state.failures} times since the last report.` : '';
    onProblem(`ampmesh:auto: the model ${model} failed with ${cause}.${count}`);
    Object.assign(state, { failures: 0, reportedAtMs: Date.now() });
  }

  const forward: Forward = async (route, fields, caller) => {
    const model = String(fields.model);
    const reply = await send(route, fields, caller);
    if (reply.status >= 300) {
      noteFailure(model, reply.status, `status ${reply.status}`);
      return reply;
    }
    try {
      const body = await checkOpening(reply.body);
      Object.assign(states.get(model, newState), { restMs: 0, restsUntilMs: 0 });
      return { ...reply, body };
    } catch (error) {
      caller.signal.throwIfAborted();
      noteFailure(model, 502, `an error in a reply with status ${reply.status}`);
      return toFailure(`The model ${model} gave no answer: ${(error as Error).message}`, 502);
    }
  };

  return { forward, isResting };
}

/** Reads a reply, or a stream's first event, and returns the same body. @throws Error if that is only an error */
async function checkOpening(body: ForwardedReply['body']): Promise<ForwardedReply['body']> {
  const rest = (async function* () {
    yield* body;
  })();
  let opening = Buffer.alloc(0);
  while (opening.length < openingBytesMax && !/^data:.*\r?\n/m.test(opening.toString('latin1'))) {
    const { done, value } = await rest.next();
    if (done) break;
    opening = Buffer.concat([opening, value]);
  }
  const { error, answer } = readCompletion(opening.toString());
  if (error !== undefined && answer === '') {
    await rest.return();
    throw new Error(error);
  }
  return (async function* () {
    yield opening;
    yield* rest;
  })();
}
