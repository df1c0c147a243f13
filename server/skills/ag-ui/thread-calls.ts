/** The calls of one thread. With a state, each attempt at a message is a stored call with its own idempotency key. */
import type { CallInit, SkillContract, UntypedCaller } from '../../../client/define/index.ts';
import { utf8Length } from '../../../protocol/bytes.ts';
import { toRunId } from '../../../protocol/calls/index.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import type { TurnCall, TurnListeners } from './turn.ts';
import { digestOf, type TurnRecord } from './turn-log.ts';

export interface ThreadTerms {
  readonly caller: UntypedCaller;
  readonly skill: SkillContract;
  /** The options of the URL and the headers. */
  readonly init: CallInit;
  readonly chooser: 'llm' | undefined;
}

type Attempt = Pick<TurnRecord, 'message' | 'attempt'>;

interface TurnCallInit extends Attempt {
  readonly input: unknown;
  readonly mayRetry: boolean;
  /** The attempt was cancelled, but its worker may still be ending it. */
  readonly wasStopped: boolean;
  /** Resolves when the thread's other turns have been cancelled. */
  readonly threadFreed: Promise<unknown>;
  onAttempt(attempt: number): void;
}

/** A turn of several agents takes longer than a call. The user watches the turn, and can stop it. */
const quietMs = 600_000;

export class ThreadCalls {
  /** The user is a part of it, so no request can name another user's turn. */
  readonly name: string;
  readonly isStored: boolean;
  readonly isStream: boolean;
  readonly #terms: ThreadTerms;
  readonly #key: string;

  constructor(terms: ThreadTerms, threadId: string) {
    const { user = '' } = terms.init;
    const fits = threadId.isWellFormed() && utf8Length(`${user}/${threadId}`) <= queueLimits.stateKeyBytesMax;

    this.#terms = terms;
    this.#key = `${user}/${fits ? threadId : digestOf(threadId)}`;
    this.name = `${terms.skill.name} ${this.#key}`;
    this.isStored = terms.skill.state !== undefined;
    this.isStream = terms.skill.stream === true;
  }

  open(init: TurnCallInit): TurnCall {
    const { message } = init;
    let { attempt, wasStopped } = init;
    let isCancelled = false;
    let accepted: Promise<unknown> = init.threadFreed;

    const callOnce = ({ onItem, onRoot, ...listeners }: TurnListeners): Promise<unknown> => {
      if (isCancelled) throw new AmpError('AMP-1407', 'The turn was stopped.');

      const { caller, skill, chooser } = this.#terms;
      const stored = this.isStored && {
        key: this.#key,
        idempotencyKey: toIdempotencyKey({ message, attempt }),
      };
      if (stored) onRoot(toRunId(this.#idOf({ message, attempt })));

      const { promise, resolve } = Promise.withResolvers<unknown>();
      const extras = {
        chooser,
        isDetached: true,
        readsStored: true,
        timeoutMsDefault: quietMs,
        onAccepted: resolve,
      };
      const options = { ...this.#terms.init, ...stored, ...listeners };
      accepted = promise;
      return caller
        .call(skill, init.input, options, { ...extras, onItem: skill.stream ? onItem : undefined })
        .finally(() => resolve(undefined));
    };

    return {
      run: async (listeners) => {
        await init.threadFreed;

        for (; this.isStored; wasStopped = false) {
          // Only the keepers know whether an earlier attempt has succeeded after all, so its outcome is read first.
          const status = init.mayRetry ? await this.#readStatus({ message, attempt }) : undefined;
          try {
            return await callOnce(listeners);
          } catch (error) {
            if (isCancelled || listeners.signal.aborted || !(error instanceof AmpError)) throw error;

            const isEdited = isErrorNamed(error, 'wrong-task-state');
            const hadFailed =
              status !== undefined && (status.hasEnded || wasStopped) && !isErrorNamed(error, 'no-majority');
            if (!isEdited && !hadFailed) throw error;
            if (isEdited) await this.cancel({ message, attempt });
          }
          if (!isCancelled) init.onAttempt(++attempt);
        }
        return callOnce(listeners);
      },

      // The keepers cannot cancel a call that is still on its way to them.
      cancel: async () => {
        isCancelled = true;
        if (this.isStored) await Promise.allSettled([accepted]).then(() => this.cancel({ message, attempt }));
      },
    };
  }

  /** The output of a stored call that has succeeded, or the list of its items. */
  async readOutput(attempt: Attempt, signal: AbortSignal): Promise<unknown> {
    const { caller, skill, init } = this.#terms;
    const items: unknown[] = [];
    const onItem = skill.stream ? (item: unknown) => items.push(item) : undefined;
    const extras = { attachTo: this.#idOf(attempt), isDetached: true, onItem };

    const output = await caller.call(skill, undefined, { ...init, key: this.#key, signal }, extras);
    return skill.stream ? items : output;
  }

  /** Returns whether the keepers know the call. */
  async cancel(attempt: Attempt): Promise<boolean> {
    if (!this.isStored) return false;

    try {
      await this.#terms.caller.cancel(this.#terms.skill, this.#idOf(attempt));
      return true;
    } catch (error) {
      const hasEnded = isErrorNamed(error, 'wrong-task-state');
      if (hasEnded || isErrorNamed(error, 'no-such-task')) return hasEnded;
      throw error;
    }
  }

  #readStatus(attempt: Attempt) {
    return this.#terms.caller.readStatus(this.#terms.skill, this.#idOf(attempt));
  }

  #idOf(attempt: Attempt): string {
    return this.#terms.caller.idOf(this.#terms.skill, this.#key, toIdempotencyKey(attempt));
  }
}

const toIdempotencyKey = ({ message, attempt }: Attempt) =>
  attempt === 0 ? message : digestOf([message, attempt]);
