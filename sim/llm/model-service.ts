/**
 * Calls language models for all runs of an experiment: each question once, so many at a time, so many in all, and every
 * answer is kept as soon as it is there.
 */
import { MessageChannel } from 'node:worker_threads';
import { bulkhead, DelegateBackoff, handleWhen, type IPolicy, IterableBackoff, retry, wrap } from 'cockatiel';
import { AmpError } from '../../protocol/errors.ts';
import type { SimModelSettings, ThinkingAnswer, ThinkingQuestion } from './question.ts';
import { readAnswers, recordAnswer } from './recorded-answers.ts';
import type { Answered, Asked, LineEnd } from './thread-channel.ts';

/**
 * @throws AmpError AMP-1507 when there is no answer; its facts say when to try again (`retryAfterMs`), or that it is in
 * vain (`isFinal`)
 */
export type CallModel = (settings: SimModelSettings, question: ThinkingQuestion) => Promise<ThinkingAnswer>;

/** Before the next attempts at a server that fails, as agents with a file of their own wait. */
const pausesMs = [1_000, 2_000, 4_000];

export class SimModelService {
  readonly #call: CallModel;
  /** By file and id; an answer that failed is forgotten, so that the next run asks again. */
  readonly #open = new Map<string, Promise<ThinkingAnswer>>();
  /** By server and name. */
  readonly #policies = new Map<string, IPolicy>();
  readonly #callCounts = new Map<string, number>();

  constructor(call: CallModel) {
    this.#call = call;
  }

  /** For a thread of its own: what it asks is answered here. */
  openLine(): LineEnd {
    const { port1, port2 } = new MessageChannel();
    const bell = new Int32Array(new SharedArrayBuffer(4));
    const say = (answer: Answered) => {
      port1.postMessage(answer);
      Atomics.add(bell, 0, 1);
      Atomics.notify(bell, 0);
    };
    port1.on('message', (asked: Asked) => {
      const { id } = asked;
      this.ask(asked).then(
        (answer) => say({ id, ...answer }),
        (error: unknown) => say({ id, failure: error instanceof Error ? error.message : String(error) }),
      );
    });
    // The calls keep the process alive, not the line.
    port1.unref();
    return { port: port2, bell };
  }

  /** The kept answer, that of an equal question under way, or a new one. @throws AmpError AMP-1507 */
  ask(asked: Asked): Promise<ThinkingAnswer> {
    const key = `${asked.path} ${asked.id}`;
    const kept = readAnswers(asked.path).get(asked.id);
    if (kept !== undefined) return Promise.resolve(kept);
    const answer = this.#open.get(key) ?? this.#askModel(asked).finally(() => this.#open.delete(key));
    this.#open.set(key, answer);
    return answer;
  }

  /** What was asked for is paid for: it is kept, though no run waits for it any more. */
  async finish(): Promise<void> {
    await Promise.allSettled(this.#open.values());
  }

  async #askModel({ path, settings, question }: Asked): Promise<ThinkingAnswer> {
    const answer = await this.#policyOf(settings).execute(() => {
      this.#spend(settings);
      return this.#call(settings, question);
    });
    recordAnswer(path, question, answer);
    return answer;
  }

  #spend({ url, name, callsMax = 1_000 }: SimModelSettings): void {
    const server = `${name} at ${url}`;
    const count = this.#callCounts.get(server) ?? 0;
    if (count >= callsMax) {
      const what = `The model ${server} was called ${callsMax} times, as \`callsMax\` allows; the same command goes on from the answers that are kept.`;
      throw new AmpError('AMP-1507', what, { isFinal: true });
    }
    this.#callCounts.set(server, count + 1);
  }

  #policyOf({ url, name, callsAtOnce = 4 }: SimModelSettings): IPolicy {
    const server = `${name} at ${url}`;
    const known = this.#policies.get(server) ?? createPolicy(callsAtOnce);
    this.#policies.set(server, known);
    return known;
  }
}

function createPolicy(callsAtOnce: number): IPolicy {
  const factsOf = (error: unknown) => (error instanceof AmpError ? error.facts : {});
  const isFailure = (error: unknown) => error instanceof AmpError && error.code === 'AMP-1507';
  const isBusy = (error: unknown) => typeof factsOf(error).retryAfterMs === 'number';
  const waiting = retry(handleWhen(isBusy), {
    maxAttempts: Number.POSITIVE_INFINITY,
    backoff: new DelegateBackoff(({ result }) =>
      'error' in result ? Number(factsOf(result.error).retryAfterMs) : 0,
    ),
  });
  const failing = retry(
    // What is no word of the model's, such as a missing key, stays as it is.
    handleWhen((error) => isFailure(error) && !isBusy(error) && factsOf(error).isFinal !== true),
    {
      maxAttempts: pausesMs.length,
      backoff: new IterableBackoff(pausesMs),
    },
  );
  // Whoever waits for the next attempt keeps its place: a server that is busy gets no other call instead.
  return wrap(bulkhead(callsAtOnce, Number.POSITIVE_INFINITY), waiting, failing);
}
