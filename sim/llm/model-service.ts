/**
 * Calls LLMs for all runs of an experiment. It deduplicates requests, limits concurrent and total calls, and records
 * each response immediately.
 */
import { MessageChannel } from 'node:worker_threads';
import { bulkhead, DelegateBackoff, handleWhen, type IPolicy, IterableBackoff, retry, wrap } from 'cockatiel';
import type { RecordedAnswer, RecordedQuestion } from '../../analysis/recording.ts';
import { readAnswers, recordAnswer } from '../../analysis/recording.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { SimModelSettings } from './model-settings.ts';
import type { Answered, Asked, LineEnd } from './thread-channel.ts';

/**
 * @throws AmpError AMP-1507 if the call fails. Its facts say when to retry (`retryAfterMs`), or not to retry
 * (`isFinal`).
 */
export interface CallModel {
  (settings: SimModelSettings, question: RecordedQuestion): Promise<RecordedAnswer>;
  /** Stops the tool servers that calls have started. */
  close?(): Promise<void>;
}

/** Delays between retries, the same as for YAML agents. */
const pausesMs = [1_000, 2_000, 4_000];

/** The mesh queues calls for the free slots of all its servers, so it gets enough to fill a lab's machines. */
const sharedCallsAtOnce = 64;

export class SimModelService {
  readonly #call: CallModel;
  /** Calls in flight, by file and request id. A failed call is removed, so that the next run retries it. */
  readonly #open = new Map<string, Promise<RecordedAnswer>>();
  /** The call policy of each model, by server and model name. */
  readonly #policies = new Map<string, IPolicy>();
  readonly #callCounts = new Map<string, number>();

  constructor(call: CallModel) {
    this.#call = call;
  }

  /** Opens a channel through which a simulation thread sends its LLM requests to this service. */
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
    // Pending calls keep the process alive; an idle channel must not.
    port1.unref();
    return { port: port2, bell };
  }

  /** Returns the recorded response, joins an identical call in flight, or calls the model. @throws AmpError AMP-1507 */
  ask(asked: Asked): Promise<RecordedAnswer> {
    const key = `${asked.path} ${asked.id}`;
    const kept = readAnswers(asked.path).get(asked.id);
    if (kept !== undefined) return Promise.resolve(kept);
    const answer = this.#open.get(key) ?? this.#askModel(asked).finally(() => this.#open.delete(key));
    this.#open.set(key, answer);
    return answer;
  }

  /** Waits for calls in flight, so that responses already paid for are recorded even if no run needs them. */
  async finish(): Promise<void> {
    await Promise.allSettled(this.#open.values());
    await this.#call.close?.();
  }

  async #askModel({ path, settings, question }: Asked): Promise<RecordedAnswer> {
    const answer = await this.#policyOf(settings).execute(async () => {
      this.#spend(settings);
      const startMs = performance.now();
      return { ...(await this.#call(settings, question)), tookMs: Math.ceil(performance.now() - startMs) };
    });
    recordAnswer(path, question, answer);
    return answer;
  }

  #spend({ url, name, callsMax = 1_000 }: SimModelSettings): void {
    const server = `${name} at ${url ?? 'the mesh'}`;
    const count = this.#callCounts.get(server) ?? 0;
    if (count >= callsMax) {
      const what = `The model ${server} was called ${callsMax} times, which is the limit that \`callsMax\` sets.`;
      const todo = 'Repeat the command to continue from the recorded answers.';
      throw new AmpError('AMP-1507', what, { isFinal: true }, undefined, todo);
    }
    this.#callCounts.set(server, count + 1);
  }

  #policyOf({
    url,
    name,
    callsAtOnce = url === undefined ? sharedCallsAtOnce : 4,
  }: SimModelSettings): IPolicy {
    const server = `${name} at ${url}`;
    const known = this.#policies.get(server) ?? createPolicy(callsAtOnce);
    this.#policies.set(server, known);
    return known;
  }
}

function createPolicy(callsAtOnce: number): IPolicy {
  const factsOf = (error: unknown) => (error instanceof AmpError ? error.facts : {});
  const isFailure = (error: unknown) => isErrorNamed(error, 'model-failed');
  const isBusy = (error: unknown) => typeof factsOf(error).retryAfterMs === 'number';
  const waiting = retry(handleWhen(isBusy), {
    maxAttempts: Number.POSITIVE_INFINITY,
    backoff: new DelegateBackoff(({ result }) =>
      'error' in result ? Number(factsOf(result.error).retryAfterMs) : 0,
    ),
  });
  const failing = retry(
    // Errors that do not come from the model server, such as a missing key, are not retried.
    handleWhen((error) => isFailure(error) && !isBusy(error) && factsOf(error).isFinal !== true),
    {
      maxAttempts: pausesMs.length,
      backoff: new IterableBackoff(pausesMs),
    },
  );
  // A call keeps its concurrency slot while it waits to retry, so that a busy server gets no additional calls.
  return wrap(bulkhead(callsAtOnce, Number.POSITIVE_INFINITY), waiting, failing);
}
