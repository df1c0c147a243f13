/**
 * Hands a task to another agent, with explicit acceptance, filtered or full context, confirmation and rollback. Cycles
 * are refused, and a task has at most ten holders. Runs both sides of the state machine in `protocol/handoff/`.
 */
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { type Amount, nothing } from '../../../protocol/budget/amount.ts';
import type { Result } from '../../../protocol/contract-net/index.ts';
import {
  type ContextEntry,
  type ContextFilter,
  createHandoff,
  filterContext,
  type Handoff,
  type HandoffEffect,
  type HandoffInput,
  handoffBucket,
} from '../../../protocol/handoff/index.ts';
import type { Agent } from '../../connection/index.ts';
import {
  type AgentStore,
  createMemoryStore,
  makeId,
  type OwnEffect,
  runMachine,
  type TeamContent,
} from '../../connection/index.ts';
import { createMessenger, type WorkMessenger } from '../work-messenger.ts';

export interface HandoffInit {
  readonly task: MessageId;
  readonly content: TeamContent;
  /** The context collected so far. Entries marked `private` are never sent. */
  readonly entries?: readonly ContextEntry[];
  /** Restricts the context that is sent, for example to entries with certain tags. @default everything */
  readonly filter?: Partial<ContextFilter>;
  /** The task's earlier holders, oldest first. Pass `HandedTask.path` from the handoff that delivered it. */
  readonly path?: readonly Did[];
  readonly fencing?: number;
  readonly grant?: Amount;
  /** How long the receiver has to accept or refuse, in ms. @default 5,000 */
  readonly answerMs?: number;
}

/** The outcome of a handoff: which agent now holds the task. */
export type HandoffEnd =
  | { readonly kind: 'handed'; readonly to: Did }
  /**
   * This agent still holds the task. `reason` is the other agent's reason, `no-answer`, or a problem with the handoff
   * chain.
   */
  | { readonly kind: 'kept'; readonly reason: string };

/** A task that was handed to this agent and confirmed. */
export interface HandedTask {
  readonly task: MessageId;
  readonly from: Did;
  readonly content: TeamContent;
  readonly entries: readonly ContextEntry[];
  readonly isFull: boolean;
  /** Everyone who held it before this agent, oldest first: to be passed on with the next handoff. */
  readonly path: readonly Did[];
  readonly fencing: number;
  readonly grant: Amount;
  /** True when a restart of this program interrupted the work. */
  readonly isResumed: boolean;
  /** Returns the task to its sender, which continues the work. */
  giveBack(reason: string): void;
  /** Sends the result to the previous holder and deletes the stored handoff. */
  finish(result: Omit<Result, 'task' | 'fencing'>): void;
}

export interface HandoffHandler {
  /** Accepts the task, or returns a reason to refuse it. */
  consider(
    offer: Handoff,
    from: Did,
  ): true | { readonly refuse: string } | Promise<true | { readonly refuse: string }>;
  /** Called once the task belongs to this agent and no other works on it. */
  start(task: HandedTask): void;
  /** Called to stop the work on a task that this agent has returned. */
  stop?(task: MessageId): void;
  /** Called when a task that this agent handed on is returned to it. */
  onReturn?(task: MessageId, reason: string): void;
}

export interface HandoffService {
  /** Hand a task on; this agent has stopped working on it by the time of the call. Resolves with where the work is. */
  handOff(to: Did, init: HandoffInit): Promise<HandoffEnd>;
  stop(): void;
}

/** Maximum context per message, in UTF-16 code units of its JSON. It is well within the message size limit. */
const contextLengthMax = 64 * 1024;
/** The maximum number of handoffs remembered. */
const handoffsKept = 512;

interface Running {
  readonly handoff: MessageId;
  /** Whether this handoff offered `task` to `peer`. A plain reply names only the task. */
  isWith(peer: Did, task: MessageId): boolean;
  step(input: HandoffInput): void;
  readonly ended: Promise<HandoffEnd>;
  stop(): void;
}

/** Sends and receives task handoffs. With a store, a restart on either side neither loses nor repeats a task. */
export function serveHandoffs(
  agent: Agent,
  handler: HandoffHandler,
  { store = createMemoryStore() }: { readonly store?: AgentStore } = {},
): HandoffService {
  const voice = createMessenger(agent);
  const running = new Map<MessageId, Running>();

  function open(handoff: MessageId, saved?: string, isPlain = false): Running {
    const onDone = (): void => forget(handoff);
    const one = runHandoff({ agent, voice, handler, store, handoff, saved, isPlain, onDone });
    running.set(handoff, one);
    if (running.size > handoffsKept) forget(running.keys().next().value!);
    return one;
  }

  function forget(handoff: MessageId): void {
    running.get(handoff)?.stop();
    running.delete(handoff);
    store.save(handoffBucket, handoff, null);
  }

  const ending = agent.on('message', (message) => {
    const word = voice.hear(message);
    const atMs = Date.now();
    if (word?.type === 'handoff') {
      const { from, body, isPlain } = word;
      const one = running.get(body.handoff) ?? open(body.handoff, undefined, isPlain);
      one.step({ type: 'handoff-received', from, body, atMs });
    }
    if (word?.type === 'handoff_response') {
      const { from, body } = word;
      const one =
        running.get(body.handoff) ?? [...running.values()].find((other) => other.isWith(from, body.task));
      one?.step({ type: 'response-received', from, body: { ...body, handoff: one.handoff }, atMs });
    }
  });

  for (const key of store.keys(handoffBucket)) open(key as MessageId, store.load(handoffBucket, key));
  for (const one of running.values()) one.step({ type: 'recovered', atMs: Date.now() });

  return {
    handOff(to, init) {
      const handoff = makeId();
      const one = open(handoff);
      one.step({ type: 'offer-task', atMs: Date.now(), to, body: writeHandoff(agent.did, handoff, init) });
      return one.ended;
    },
    stop() {
      ending();
      for (const one of running.values()) one.stop();
      running.clear();
    },
  };
}

function writeHandoff(self: Did, handoff: MessageId, init: HandoffInit): Handoff {
  const { full = true, tags = [], isTeammate = false, lengthMax = contextLengthMax } = init.filter ?? {};
  const entries = filterContext(init.entries ?? [], { full, tags, isTeammate, lengthMax });
  return {
    task: init.task,
    handoff,
    content: init.content,
    full,
    entries: [...entries],
    path: [...(init.path ?? []), self],
    fencing: init.fencing ?? 1,
    grant: init.grant ?? nothing,
    answerBy: Date.now() + (init.answerMs ?? 5_000),
  };
}

interface RunInit {
  readonly agent: Agent;
  readonly voice: WorkMessenger;
  readonly handler: HandoffHandler;
  readonly store: AgentStore;
  readonly handoff: MessageId;
  readonly saved: string | undefined;
  /** The sender supports only plain messages, so its offer also counts as its confirmation. */
  readonly isPlain: boolean;
  readonly onDone: () => void;
}

function runHandoff({ agent, voice, handler, store, handoff, saved, isPlain, onDone }: RunInit): Running {
  const machine = createHandoff({ self: agent.did, handoff, ...(saved === undefined ? {} : { saved }) });
  const { step, stop } = runMachine(machine, perform, store);
  const ended = Promise.withResolvers<HandoffEnd>();
  let offered: Extract<HandoffEffect, { type: 'send-handoff' }> | undefined;
  let isEnded = false;

  function perform(effect: OwnEffect<HandoffEffect>, cause: HandoffInput): void {
    switch (effect.type) {
      case 'send-handoff':
        offered = effect;
        return voice.say(effect.to, { type: 'handoff', body: effect.body });
      case 'send-response': {
        const { to, body } = effect;
        voice.say(to, { type: 'handoff_response', body });
        if (isPlain && body.answer === 'accept')
          step({
            type: 'response-received',
            from: to,
            body: { ...body, answer: 'confirm' },
            atMs: Date.now(),
          });
        return;
      }
      case 'consider-handoff':
        return void consider(effect.from, effect.body);
      case 'start-work':
        return start(effect.body, cause.type === 'recovered');
      case 'stop-work':
        // The sender has stopped before it offered.
        if (cause.type === 'return-task') handler.stop?.(effect.task);
        return;
      case 'resume-work':
        if (isEnded || cause.type === 'recovered') handler.onReturn?.(effect.task, effect.reason);
        return settle({ kind: 'kept', reason: effect.reason });
      case 'refuse-offer':
        return settle({ kind: 'kept', reason: effect.fault });
      case 'complete-handoff':
        return settle({ kind: 'handed', to: effect.to });
      case 'ignored':
        return;
    }
  }

  function settle(end: HandoffEnd): void {
    isEnded = true;
    ended.resolve(end);
  }

  async function consider(from: Did, body: Handoff): Promise<void> {
    // Treat an error in `consider` as a refusal.
    const answer = await Promise.resolve(handler.consider(body, from)).catch((error: unknown) => ({
      refuse: String(error),
    }));
    const atMs = Date.now();
    if (answer === true) step({ type: 'answer-handoff', atMs, accept: true });
    else step({ type: 'answer-handoff', atMs, accept: false, reason: answer.refuse });
  }

  function start({ task, content, entries, full, path, fencing, grant }: Handoff, isResumed: boolean): void {
    const from = path.at(-1)!;
    handler.start({
      task,
      from,
      content,
      entries,
      isFull: full,
      fencing,
      grant,
      isResumed,
      path,
      giveBack: (reason) => step({ type: 'return-task', atMs: Date.now(), reason }),
      finish(result) {
        onDone();
        voice.say(from, { type: 'result', body: { ...result, task, fencing } });
      },
    });
  }

  return {
    handoff,
    isWith: (peer, task) => offered?.to === peer && offered.body.task === task,
    step,
    ended: ended.promise,
    stop,
  };
}
