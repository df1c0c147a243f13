/**
 * Delegates work to another agent. The result returns along the chain of handoffs to the requester. The handoff
 * protocol itself is in `handoff.ts`.
 */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { amountKinds } from '../../../protocol/budget/amount.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type Agent, type AgentStore, createMemoryStore, type TeamContent } from '../../connection/index.ts';
import {
  onceGone,
  openGrant,
  type RunningWork,
  runWork,
  type WorkEnd,
  type WorkHand,
} from '../../work/index.ts';
import { createMessenger } from '../work-messenger.ts';
import { type HandedTask, type HandoffInit, serveHandoffs } from './handoff.ts';

/** The context to send with the work, and how long the recipient has to accept it. */
export type HandOnInit = Pick<HandoffInit, 'entries' | 'filter' | 'answerMs'> & {
  /** @default the work's own */
  readonly content?: TeamContent;
};

interface HandedWork extends WorkHand {
  readonly id: MessageId;
  readonly from: Did;
  readonly content: TeamContent;
  readonly fencing: number;
}

export interface HandingInit {
  readonly store: AgentStore | undefined;
  readonly consider: (content: TeamContent, from: Did) => Promise<object | undefined>;
  readonly work: (
    work: HandedWork & { skills: []; deadlineAt: undefined; isResumed: boolean },
    path: readonly Did[],
  ) => Promise<TeamContent>;
}

/** A delegate that is disconnected for longer than this is assumed to have abandoned the work. */
const awayMsMax = 30_000;

export function openHanding(agent: Agent, { store = createMemoryStore(), consider, work }: HandingInit) {
  const voice = createMessenger(agent);
  const running = new Set<RunningWork>();
  /** For each task that was handed on: the callback for when it is returned. */
  const waiting = new Map<MessageId, (reason: string) => void>();

  const handoffs = serveHandoffs(
    agent,
    {
      async consider({ content }, from) {
        const answer = await consider(content, from);
        if (answer === undefined) return { refuse: 'not for me' };
        return 'refuse' in answer ? { refuse: String(answer.refuse) } : true;
      },
      start: (task) => void workOnHanded(task),
      onReturn: (task, reason) => waiting.get(task)?.(reason),
    },
    { store },
  );

  async function workOnHanded(handed: HandedTask): Promise<void> {
    const { task: id, from, content, fencing, grant, path, isResumed } = handed;
    // A handoff without a grant sets no budget limit.
    const budget = openGrant(amountKinds.some((kind) => grant[kind] > 0) ? grant : {});
    const ended = Promise.withResolvers<WorkEnd>();
    const mine = runWork({ task: id, budget, onEnd: ended.resolve }, (hand) =>
      work({ id, from, content, fencing, isResumed, skills: [], deadlineAt: undefined, ...hand }, path),
    );
    running.add(mine);
    const ending = agent.on('message', (message) => {
      if (message.type === 'cancel' && message.from === from && message.task === id) mine.stop('cancelled');
    });
    const end = await ended.promise;
    ending();
    running.delete(mine);
    if ('content' in end) handed.finish(end);
    else handed.giveBack(end.reason);
  }

  async function handOn(
    { id, content, fencing, signal, left, spend, keep }: HandedWork,
    path: readonly Did[],
    to: Did,
    init: HandOnInit = {},
  ): Promise<TeamContent> {
    const answer = Promise.withResolvers<TeamContent>();
    const fail = (reason: string): void =>
      answer.reject(new AmpError('AMP-1407', `${to} did not do the work: ${reason}.`, { from: to, reason }));
    const cancel = (): void => {
      voice.say(to, { type: 'cancel', body: { task: id, reason: 'withdrawn' } });
      answer.reject(signal.reason);
    };
    const ending = agent.on('message', (message) => {
      const word = message.from === to ? voice.hear(message) : undefined;
      if (word?.type === 'failure' && word.body.task === id) fail(word.body.reason);
      if (word?.type !== 'result' || word.body.task !== id) return;
      answer.resolve(word.body.content);
      // Charge the delegate's spending to this agent's budget.
      keep(word.body.content);
      spend(word.body.spent);
    });
    waiting.set(id, fail);
    answer.promise.catch(() => undefined);
    let unwatch = (): void => undefined;
    try {
      const given = { task: id, content, fencing, path, grant: left(), ...init };
      const end = await handoffs.handOff(to, given);
      if (end.kind === 'kept') fail(end.reason);
      unwatch = onceGone(agent, { did: to, awayMs: awayMsMax }, (reason) => fail(`went away: ${reason}`));
      signal.addEventListener('abort', cancel, { once: true });
      if (signal.aborted) cancel();
      return await answer.promise;
    } finally {
      unwatch();
      signal.removeEventListener('abort', cancel);
      waiting.delete(id);
      ending();
    }
  }

  return {
    handOn,
    stop() {
      handoffs.stop();
      for (const one of running) one.stop('stopped');
    },
  };
}
