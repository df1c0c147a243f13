/**
 * One agent's membership in one team: runs the member state machine of `protocol/coalition/` and the work that it
 * starts.
 */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import type { Amount } from '../../../protocol/budget/index.ts';
import {
  createMember,
  type Invite,
  type MemberEffect,
  type MemberInput,
  memberBucket,
  type WorkItem,
} from '../../../protocol/coalition/index.ts';
import type { IncomingWork } from '../../../protocol/work/index.ts';
import {
  type Agent,
  type AgentStore,
  type Delivered,
  type OwnEffect,
  runMachine,
  type TeamContent,
} from '../../connection/index.ts';
import { followSpace, type Space } from '../../space/index.ts';
import { type RunningWork, runWork, type WorkEnd, type WorkHand } from '../../work/index.ts';
import { createMessenger, toInput } from '../work-messenger.ts';
import type { Coalition, CoalitionEnd, CoalitionInit } from './coalition-types.ts';
import type { SeatBudget } from './seat-budget.ts';

export interface SeatHandler {
  /** Accepts the invitation to the team, or returns a reason to refuse it. @default accepts */
  join?(invite: Invite): true | { readonly refuse: string } | Promise<true | { readonly refuse: string }>;
  /** Does one item and returns the result. A thrown error is reported as a failure. */
  work(item: ItemWork): Promise<TeamContent> | TeamContent;
  /** Called when the coalition ends for this agent. `outcome` is the signed outcome if the requester dissolved it. */
  onEnd?(coalition: MessageId, outcome: Readonly<Record<string, unknown>> | undefined): void;
}

/** One item of work, as its holder sees it. */
export interface ItemWork extends WorkHand {
  readonly coalition: MessageId;
  readonly asker: Did;
  readonly goal: string;
  readonly task: MessageId;
  readonly skill: string;
  readonly content: TeamContent | undefined;
  readonly fencing: number;
  /** The requested changes, if the requester sent an earlier result back for revision. */
  readonly revise: TeamContent | undefined;
  readonly space: Space;
  /**
   * Forms a nested team from this seat's budget, and waits for its outcome.
   * @throws AmpError AMP-1810 if the budget exceeds what is left; AMP-1811 if teams are nested too deeply or time is
   * up.
   */
  form(init: InnerCoalitionInit): Promise<CoalitionEnd>;
}

export type InnerCoalitionInit = Omit<CoalitionInit, 'budget' | 'depth' | 'store'> & {
  /** The nested team's budget, taken from this seat's grant. An omitted field is zero. */
  readonly budget: Partial<Amount>;
};

export interface Seat {
  step(input: MemberInput): void;
  hear(message: Delivered): void;
  onWord(word: IncomingWork): void;
  standing(): SeatStatus;
  stop(): void;
}

/** The public part of the member state machine's state. */
interface SeatStatus {
  readonly phase: 'new' | 'considering' | 'member' | 'ended';
  readonly coordinator: Did | null;
  readonly term: number;
}

const memberMessageTypes = [
  'invite',
  'award',
  'progress',
  'result',
  'failure',
  'review',
  'dissolve',
] as const;

export interface SeatInit {
  readonly agent: Agent;
  readonly handler: SeatHandler;
  readonly store: AgentStore;
  readonly coalition: MessageId;
  readonly asker: Did;
  readonly saved: string | undefined;
  readonly budget: SeatBudget;
  /** Form a team inside this one. */
  readonly form: (init: CoalitionInit) => Promise<Coalition>;
  /** Receives the messages that a requester sends to itself as a member of its own team. */
  readonly onOwn?: (word: IncomingWork) => void;
  readonly onClose: () => void;
}

export function serveSeat(init: SeatInit): Seat {
  const { agent, handler, store, coalition, asker, saved, budget } = init;
  const voice = createMessenger(agent, { space: coalition, onOwn: init.onOwn });
  const space = followSpace(agent, coalition);
  const machine = createMember({
    self: agent.did,
    coalition,
    asker,
    ...(saved === undefined ? {} : { saved }),
  });
  const { step, cancelTimers } = runMachine(machine, perform, { save });
  const running = new Map<MessageId, RunningWork>();
  let roster = saved === undefined ? undefined : (JSON.parse(saved) as { roster: Invite }).roster;
  let standing: SeatStatus =
    saved === undefined ? { phase: 'new', coordinator: null, term: 0 } : JSON.parse(saved);
  let outcome: Readonly<Record<string, unknown>> | undefined;

  function perform(effect: OwnEffect<MemberEffect>): void {
    switch (effect.type) {
      case 'consider-invite':
        return void considerInvite(effect.body);
      case 'send-decline':
        voice.perform(effect);
        return leaveSpace(effect.body.reason);
      case 'send-accept':
      case 'send-invite':
      case 'send-award':
      case 'send-progress':
      case 'send-result':
      case 'send-failure':
        return voice.perform(effect);
      case 'start-item':
        return startItem(effect.task, effect.fencing, effect.revise);
      case 'stop-item':
        running.get(effect.task)?.stop(effect.reason);
        return void running.delete(effect.task);
      case 'close-space':
        return close();
      case 'ignored':
        return;
    }
  }

  /** Stores the state machine's state, and reads the current phase and coordinator from it. */
  function save(bucket: string, key: string, state: string | null): void {
    standing = JSON.parse(state!) as SeatStatus;
    store.save(bucket, key, state);
  }

  async function considerInvite(invite: Invite): Promise<void> {
    // Treat an error in `join` as a refusal.
    const answer = await Promise.resolve(handler.join?.(invite) ?? true).catch((error: unknown) => ({
      refuse: String(error),
    }));
    if (answer === true) step({ type: 'accept-invite', atMs: Date.now() });
    else step({ type: 'refuse-invite', atMs: Date.now(), reason: answer.refuse });
  }

  function startItem(task: MessageId, fencing: number, revise: TeamContent | undefined): void {
    const item = roster?.items.find((one) => one.task === task);
    if (item === undefined || roster === undefined) return;
    running.get(task)?.stop('superseded');
    const mine = runWork({ task, budget, onEnd }, (hand) =>
      handler.work(workOf(roster!, item, fencing, revise, hand)),
    );
    running.set(task, mine);
    function onEnd(end: WorkEnd): void {
      if (running.get(task) !== mine) return;
      running.delete(task);
      if ('content' in end) step({ type: 'finish-item', ...end, task, atMs: Date.now() });
      else step({ type: 'fail-item', ...end, task, atMs: Date.now() });
    }
  }

  function workOf(
    { goal, asker: from }: Invite,
    { task, skill, content }: WorkItem,
    fencing: number,
    revise: TeamContent | undefined,
    hand: WorkHand,
  ): ItemWork {
    return {
      coalition,
      asker: from,
      goal,
      task,
      skill,
      content,
      fencing,
      revise,
      space,
      ...hand,
      form: (inner) =>
        formNested({ budget, outer: roster!, task, signal: hand.signal, form: init.form }, inner),
    };
  }

  function onWord(word: IncomingWork): void {
    const input = toInput(word, memberMessageTypes);
    if (input === undefined) return;
    const isAskers = input.from === asker;
    if (isAskers && input.type === 'invite-received' && input.body.version >= (roster?.version ?? 0))
      roster = input.body;
    if (isAskers && input.type === 'dissolve-received') outcome = input.body.outcome;
    step(input);
  }

  /** Leaves the space but keeps the seat, so that a repeated invitation is not treated as a new one. */
  function leaveSpace(reason: string): void {
    if (space.members().includes(agent.did)) space.leave(reason).catch(() => undefined);
  }

  function close(): void {
    store.save(memberBucket, coalition, null);
    budget.forget();
    stop();
    init.onClose();
    handler.onEnd?.(coalition, outcome);
  }

  function stop(): void {
    cancelTimers();
    for (const item of running.values()) item.stop('stopped');
    running.clear();
    space.forget();
  }

  return {
    step,
    onWord,
    hear(message) {
      const word = voice.hear(message);
      if (word !== undefined) onWord(word);
    },
    standing: () => standing,
    stop,
  };
}

interface NestingSeat extends Pick<SeatInit, 'budget' | 'form'> {
  readonly outer: Pick<Invite, 'depth' | 'endsAt' | 'leaseMs'>;
  readonly task: MessageId;
  readonly signal: AbortSignal;
}

/** Runs a nested team. Its budget is deducted from the seat's ledger first, and the unused part is refunded. */
export async function formNested(
  { budget, outer, task, signal, form }: NestingSeat,
  wanted: InnerCoalitionInit,
): Promise<CoalitionEnd> {
  const { plan, settle } = budget.open(task, outer, wanted.budget);
  const endMs = Math.min(wanted.endMs ?? Number.MAX_SAFE_INTEGER, plan.endsAt - Date.now());
  let spent: Amount | undefined;
  try {
    const inner = await form({ ...wanted, budget: plan.budget, depth: plan.depth, endMs });
    const stop = (): void => inner.dissolve();
    signal.addEventListener('abort', stop, { once: true });
    if (signal.aborted) stop();
    const end = await inner.ended;
    signal.removeEventListener('abort', stop);
    spent = end.outcome.spent;
    return end;
  } finally {
    settle(spent);
  }
}
