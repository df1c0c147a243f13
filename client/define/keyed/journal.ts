/**
 * The steps of one attempt at a call with a key. A step's id is a hash of its name, its input and the number of equal
 * steps before it. So parallel steps may begin in any order, and other code never gets this step's result.
 */
import { AmpError, type ErrorCode, errorTable } from '../../../protocol/errors.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import { CallRefusal } from '../../calls/index.ts';
import type { Agent, AgentKey } from '../../connection/index.ts';
import { maskSecrets } from '../../mask-secrets.ts';
import type { KeyedTask, QueueLink, SuspendTerms } from '../../queue/index.ts';
import { IdleWatch, type Wait } from './idle-watch.ts';
import { deriveId, fromText, isUnsupported, toText } from './texts.ts';

export interface Step {
  readonly id: string;
  readonly parent: Step | undefined;
  /** Set while the step only waits, and needs no worker. */
  wait?: Wait | undefined;
  /** Set for a step whose result is not to be stored. */
  isUnrecorded?: boolean;
  /** Its record is sent only together with a later one. */
  isDeferred?: boolean;
}

export interface JournalInit {
  readonly link: QueueLink;
  /** The attempts that wait on this worker. They are suspended when it drains. */
  readonly holders: Set<IdleWatch>;
  readonly isDraining: () => boolean;
  readonly agent: Agent;
  readonly task: KeyedTask;
  readonly stateKey: AgentKey | undefined;
  /** The texts of the recorded steps by id. */
  readonly records: ReadonlyMap<string, string>;
  /** The call has no fixed deadline. */
  readonly mayWait: boolean;
  /** The failures of a version on trial must not bind the replica that takes over. */
  readonly isOnTrial: boolean;
  readonly hint: (line: string) => void;
}

interface Failure {
  readonly name: string;
  readonly message: string;
  readonly code?: ErrorCode | undefined;
  readonly what?: string | undefined;
}

/** Ends the attempt of a handler that only waits. */
export class Suspension extends CallRefusal {
  terms: SuspendTerms = {};
}

export class Journal {
  readonly init: JournalInit;
  readonly #counts = new Map<string, number>();
  readonly idle: IdleWatch;
  readonly #deferred: (readonly [id: string, text: string])[] = [];
  readonly #onSuspended = new Set<(suspension: Suspension) => void>();
  #recordCount: number;
  #isClosed = false;
  #suspension: Suspension | undefined;
  /** The number of steps that this attempt has begun. */
  position = 0;
  /** False once a step could not be recorded. The call then keeps its worker while it waits. */
  isDurable = true;

  constructor(init: JournalInit) {
    this.init = init;
    this.idle = new IdleWatch(this);
    this.#recordCount = init.records.size;
  }

  /** Whether the attempt has ended without ending the call, so that another attempt will need the calls that it made. */
  get willResume(): boolean {
    const { aborted, reason } = this.init.task.signal;
    return this.#suspension !== undefined || (aborted && Object(reason).facts?.refused !== 'stopped');
  }

  /** Returns a function that removes the listener. */
  onSuspended(listener: (suspension: Suspension) => void): () => void {
    this.#onSuspended.add(listener);
    return () => void this.#onSuspended.delete(listener);
  }

  /** @throws Suspension if the attempt is suspended before the work ends */
  unlessSuspended<Value>(work: Promise<Value>): Promise<Value> {
    return new Promise((resolve, reject) => {
      void work.then(resolve, reject).then(this.onSuspended(reject));
    });
  }

  /** Returns or throws what was recorded for this step. Otherwise runs it, and waits until its outcome is recorded. */
  async run<Value>(
    parent: Step | undefined,
    name: string,
    input: unknown,
    act: (step: Step) => Promise<Value>,
  ): Promise<Value> {
    const described = await toText(`The input of ${name}`, input);
    const firstId = deriveId(parent?.id ?? this.init.task.id, name, described);
    const count = this.#counts.get(firstId) ?? 0;
    this.#counts.set(firstId, count + 1);
    this.position += 1;

    const step: Step = { id: count === 0 ? firstId : deriveId(firstId, count), parent };
    const recorded = this.init.records.get(step.id);
    return this.track(step, () =>
      recorded === undefined ? this.#perform(step, name, act) : this.read<Value>(recorded),
    );
  }

  /** Counts the step as running. After a suspension the promise never settles, so no `catch` or `finally` block acts. */
  async track<Value>(step: Step, act: () => Promise<Value>): Promise<Value> {
    if (this.#suspension !== undefined) await never();
    this.init.task.signal.throwIfAborted();
    this.idle.running.add(step);
    this.idle.notice();

    try {
      return await act();
    } finally {
      this.idle.running.delete(step);
      if (this.#suspension !== undefined) await never();
      this.idle.notice();
    }
  }

  /** Marks a running step as waiting. The attempt is suspended as soon as all its steps wait. */
  wait(step: Step, wait: Wait): void {
    step.wait = wait;
    this.idle.notice(true);
  }

  async read<Value>(text: string): Promise<Value> {
    const { value, failure } = await fromText<{ failure?: Failure }>(this.init.agent, text);
    if (failure === undefined) return value as Value;

    const { name, message, code, what = '' } = failure;
    const isOwn = code !== undefined && Object.hasOwn(errorTable, code);
    throw Object.assign(isOwn ? new AmpError(code, what, Object(value)) : new Error(), { name, message });
  }

  async record(id: string, text: string): Promise<void> {
    this.#deferred.push([id, text]);
    await this.flush();
  }

  async flush(): Promise<void> {
    const records = this.#deferred.splice(0);
    if (this.#isClosed || !this.isDurable) return;

    this.#recordCount += records.length;
    if (this.#recordCount > queueLimits.stepsMax)
      return this.stopRecording(`a call records at most ${queueLimits.stepsMax}`);

    try {
      await Promise.all(records.map(([id, text]) => this.init.task.record(id, text)));
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      this.stopRecording('the keepers and this agent’s node need release 0.7.0');
    }
  }

  stopRecording(why: string): void {
    this.isDurable = false;
    this.init.hint(
      `Steps of ${this.init.agent.name} are not recorded, and may repeat after a crash: ${why}.`,
    );
  }

  close(): void {
    this.#isClosed = true;
    this.idle.close();
  }

  async #perform<Value>(step: Step, name: string, act: (step: Step) => Promise<Value>): Promise<Value> {
    let value: Value;
    let text: string;

    try {
      value = await act(step);
      text = await toText(`The result of ${name}`, value);
    } catch (error) {
      step.isDeferred ||= this.init.isOnTrial;
      await this.#save(step, await describeFailure(error));
      throw error;
    }

    await this.#save(step, text);
    return value;
  }

  async #save(step: Step, text: string): Promise<void> {
    step.wait = undefined;
    if (step.isUnrecorded || this.#suspension !== undefined || this.init.task.signal.aborted) return;
    if (step.isDeferred) this.#deferred.push([step.id, text]);
    else await this.record(step.id, text);
  }

  suspend(terms: SuspendTerms): void {
    this.#suspension = Object.assign(new Suspension('unknown', 'the call is suspended'), { terms });
    for (const listener of this.#onSuspended) listener(this.#suspension);
  }
}

/** Each caller gets its own promise, so that the abandoned handler can be collected. */
function never(): Promise<never> {
  return Promise.withResolvers<never>().promise;
}

export function describeFailure(error: unknown): Promise<string> {
  const { name = 'Error', message = error } = Object(error);
  const own = error instanceof AmpError ? error : undefined;
  const failure: Failure = {
    name: String(name === 'Error' && error instanceof Error ? error.constructor.name : name),
    message: maskSecrets(String(message)),
    code: own?.code,
    what: own && maskSecrets(own.what),
  };

  // Facts that cannot be stored must not hide the error.
  return toText('', own?.facts, { failure }).catch(() => toText('', undefined, { failure }));
}
