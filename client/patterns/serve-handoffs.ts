/** `serveHandoffs`: both ends of a handoff, for a program that follows the task by itself. */
import type { Did, MessageId } from '../../protocol/brand.ts';
import type { Amount } from '../../protocol/budget/amount.ts';
import { callMark } from '../../protocol/calls/index.ts';
import { BoundedSet } from '../../protocol/collections/bounded.ts';
import { findPathFault } from '../../protocol/handoff/index.ts';
import { toBudget, toSpending } from '../../protocol/work/index.ts';
import { type Agent, type TeamContent, waitFor } from '../connection/index.ts';
import { handoffAnswerMs } from './hand-on.ts';
import type { Refusal } from './serve-offers.ts';
import { serveWork } from './serve-work.ts';
import type { HandOnInit, ServeWorkInit, Work } from './work-types.ts';

export interface HandoffInit extends Pick<HandOnInit, 'answerMs'> {
  readonly task: MessageId;
  readonly content: TeamContent;
  /** The task's earlier holders, oldest first. Pass `HandedTask.path` from the handoff that delivered it. */
  readonly path?: readonly Did[];
  readonly grant?: Amount;
}

/** After `kept`, this agent still holds the task. `reason` is the other agent's, `no-answer`, or a fault of the path. */
export type HandoffEnd =
  { readonly kind: 'handed'; readonly to: Did } | { readonly kind: 'kept'; readonly reason: string };

export interface HandedTask extends Pick<Work, 'from' | 'content' | 'fencing' | 'isResumed' | 'signal'> {
  readonly task: MessageId;
  readonly path: readonly Did[];
  readonly grant: Amount;
  giveBack(reason: string): void;
  finish(result: { readonly content: TeamContent; readonly spent?: Amount }): void;
}

export interface HandoffHandler {
  consider(offer: { readonly content: TeamContent }, from: Did): true | Refusal | Promise<true | Refusal>;
  start(task: HandedTask): void;
  /** Gets a task that this agent has handed off, and that the other agent has given back. */
  onReturn?(task: MessageId, reason: string): void;
}

export interface HandoffService {
  /** The other agent later sends a `result` message. */
  handOff(to: Did, init: HandoffInit): Promise<HandoffEnd>;
  stop(): void;
}

/** The handed tasks whose return an agent still reports. */
const handedMax = 4_096;

export function serveHandoffs(
  agent: Agent,
  handler: HandoffHandler,
  init: Pick<ServeWorkInit, 'store'> = {},
): HandoffService {
  const handed = new BoundedSet<string>(handedMax);

  function work({ id: task, mail, left, spend, ...rest }: Work): Promise<TeamContent> {
    const { promise, resolve, reject } = Promise.withResolvers<Parameters<HandedTask['finish']>[0]>();
    const path = (mail?.facts.path ?? []) as Did[];
    const giveBack = (reason: string) => reject(new Error(reason));
    handler.start({ ...rest, task, path, grant: left(), giveBack, finish: resolve });

    return promise.then(({ content, spent }) => {
      if (spent !== undefined) spend(spent);
      return content;
    });
  }

  async function handOff(to: Did, { task, content, grant, ...given }: HandoffInit): Promise<HandoffEnd> {
    const { answerMs: timeoutMs = handoffAnswerMs } = given;
    const path = [...(given.path ?? []), agent.did];
    const fault = findPathFault(path, to);
    if (fault !== undefined) return { kind: 'kept', reason: fault };

    const facts = { path, ...(grant && { budget: toBudget(toSpending(grant)) }) };
    const end = await waitFor<HandoffEnd | undefined>({ timeoutMs }, (resolve, reject) => {
      agent
        .send({ type: 'handoff', to, task, content, ttlMs: timeoutMs, ext: { [callMark]: facts } })
        .catch(reject);
      return [
        agent.on('message', (message) => {
          if (message.type !== 'handoff_response' || message.task !== task || message.from !== to) return;
          if (message.accepted) handed.add(`${to} ${task}`);
          resolve(
            message.accepted ? { kind: 'handed', to } : { kind: 'kept', reason: message.reason ?? 'refused' },
          );
        }),
      ];
    });
    return end ?? { kind: 'kept', reason: 'no-answer' };
  }

  const consider = handler.consider.bind(handler);
  const service = serveWork(agent, { consider, work }, { ...init, only: 'handoffs' });
  const unlisten = agent.on('message', (message) => {
    if (message.type !== 'result' && message.type !== 'failure') return;
    const wasHanded = handed.delete(`${message.from} ${message.task}`);
    if (wasHanded && message.type === 'failure') {
      handler.onReturn?.(message.task as MessageId, message.reason);
    }
  });

  return {
    handOff,
    stop() {
      service.stop();
      unlisten();
    },
  };
}
