/**
 * Multi-round debate in a space. In each round all participants propose an option, criticize others, and then back one,
 * until enough weight supports a single option. First the participants' facts are pooled, and every option stays open.
 * Contributions are signed entries of the space, so a person can review them.
 * The rules are in `protocol/decisions/debate-machine.ts`.
 * @see Du et al. 2023, "Improving Factuality and Reasoning in Language Models through Multiagent Debate"
 */

import type { Agent, AgentStore, Delivered } from '../../client/connection/index.ts';
import { makeId, type OwnEffect, runMachine } from '../../client/internal.ts';
import type { Did } from '../../protocol/brand.ts';
import {
  convergenceDefault,
  type DebateContribution,
  type DebateEffect,
  type DebateInput,
  DebateMachine,
} from '../../protocol/decisions/index.ts';
import type { Gap, PooledFact } from '../../protocol/job/messages.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import { poolAmong } from '../jobs/job/index.ts';

export type DebatePhase = DebateContribution['phase'];

export interface DebateInit {
  readonly question: string;
  readonly options: readonly string[];
  readonly participants: readonly { readonly did: Did; readonly weight: number }[];
  readonly roundCount: number;
  /** How long each phase waits for all participants, in ms. */
  readonly phaseMs: number;
  /** Identifies the debate. With a store, calling `debate` again with the same id resumes it. */
  readonly id?: string;
  /** Persists each contribution before it takes effect, so that the debate survives a restart of its leader. */
  readonly store?: AgentStore;
}

/** One participant's contribution to one phase. */
export interface Argument {
  readonly phase: DebatePhase;
  /** 1 for the first round. */
  readonly round: number;
  readonly author: Did;
  /** The option that the argument proposes, criticises or supports. */
  readonly option: string;
  readonly text: string;
}

export interface DebateEnd {
  /** The option that reached the required weight, if any. */
  readonly converged: string | undefined;
  /** Options still supported, most supported first. */
  readonly supported: readonly string[];
  readonly arguments: readonly Argument[];
  /** The facts that the participants pooled, if any. */
  readonly facts?: readonly PooledFact[];
  /** The participants whose facts are missing, if any. */
  readonly unfollowed?: readonly Gap[];
}

type Pooled = Pick<DebateEnd, 'facts' | 'unfollowed'>;

/** The input that a participant gets for one phase of the debate. */
export interface DebateTurn {
  readonly debate: string;
  readonly from: Did;
  readonly question: string;
  readonly options: readonly string[];
  readonly phase: DebatePhase;
  readonly round: number;
  readonly arguments: readonly Argument[];
  /** The pooled facts. Without the list, only options that were proposed count. */
  readonly facts?: readonly PooledFact[];
}

/**
 * The option that a participant proposes, criticizes or backs (depending on the phase), with its reasons. `undefined`
 * abstains.
 */
export type DebateAnswer = { readonly option: string; readonly text: string } | undefined;

const debateBucket = 'debate';
/** Pooling may take as long as one round. */
const poolingPhases = 3;

/** Deletes a finished debate from the store. */
export function forgetDebate(store: AgentStore, id: string): void {
  for (const key of keysOf(store, id)) store.save(debateBucket, key, null);
}

function keysOf(store: AgentStore, id: string): readonly string[] {
  return store.keys(debateBucket).filter((key) => key.startsWith(`${id}/`));
}

/**
 * Leads a debate among members of a space. The leader takes part only if it is listed and also answers. A resumed
 * debate restarts the current phase with its full time limit, and counts no answer twice.
 */
export function debate(agent: Agent, space: string, init: DebateInit): Promise<DebateEnd> {
  const { id = makeId(), store } = init;
  const { question, options, participants, roundCount, phaseMs } = init;
  const ended = Promise.withResolvers<DebateEnd>();
  const debateArguments: Argument[] = [];
  const convergence = convergenceDefault;
  const machine = new DebateMachine({ debate: id, participants, roundCount, phaseMs, convergence });
  const { step, apply, cancelTimers } = runMachine({ step: stepAndSave }, perform);

  let inputCount = 0;
  let isOver = false;
  let pooled: Pooled = {};

  function stepAndSave(input: DebateInput): readonly DebateEffect[] {
    const effects = machine.step(input);
    if (effects.some((effect) => effect.type === 'ignored')) return [];
    // Persist the input before any resulting message is sent.
    store?.save(debateBucket, `${id}/${String(inputCount).padStart(6, '0')}`, JSON.stringify(input));
    applyInput(input);
    return effects;
  }

  async function start(): Promise<void> {
    const members = participants.map(({ did }) => did);
    const found = await poolAmong(agent, members, { question, options, timeoutMs: poolingPhases * phaseMs });
    // The facts are stored with the first input, so a resumed debate has them.
    const input = { type: 'start', atMs: Date.now(), pooled: found } as const;
    if (!isOver) step(input);
  }

  function applyInput(input: DebateInput & { readonly pooled?: Pooled }): void {
    inputCount += 1;
    pooled = input.pooled ?? pooled;
    if (input.type === 'contribution-received') debateArguments.push(toArgument(input.contribution));
  }

  /** Rebuilds the state machine by replaying the stored inputs, then repeats its last effects. */
  function resume(keys: readonly string[]): void {
    let last: readonly DebateEffect[] = [];
    for (const key of keys) {
      const input = JSON.parse(store!.load(debateBucket, key)!) as DebateInput;
      const effects = machine.step(input);
      applyInput(input);
      if (effects.some(({ type }) => type !== 'cancel-timer')) last = effects;
    }
    const freshMs = Date.now() + phaseMs;
    apply(
      last.map((effect) => (effect.type === 'set-timer' ? { ...effect, dueAtMs: freshMs } : effect)),
      { type: 'start', atMs: Date.now() },
    );
  }

  function perform(effect: OwnEffect<DebateEffect>): void {
    switch (effect.type) {
      case 'ask-participants': {
        const { phase, round } = effect;
        const { facts = [] } = pooled;
        const content = { debate: id, question, options, phase, round, arguments: debateArguments, facts };
        return void agent.send({ type: 'question', space, content }).catch(ended.reject);
      }
      case 'report-converged':
        return finish(readOption(effect.proposal), []);
      case 'open-ballot':
        return finish(undefined, effect.proposals.map(readOption));
      case 'report-empty':
        return finish(undefined, []);
      case 'ignored':
        return;
    }
  }

  function finish(converged: string | undefined, supported: readonly string[]): void {
    cancelTimers();
    for (const end of endings) end();
    ended.resolve({
      converged,
      supported: converged === undefined ? [...new Set(supported)] : [converged],
      arguments: debateArguments,
      ...pooled,
    });
  }

  /** The first proposer of an option. Identical proposals count as one, attributed to that author. */
  function authorOf(option: string): Did | undefined {
    return debateArguments.find((argument) => argument.phase === 'propose' && argument.option === option)
      ?.author;
  }

  function receive(message: Delivered): void {
    if (message.type !== 'answer' || message.space !== space || typeof message.content !== 'object') return;
    const { content } = message;
    const { phase, round, option, text = '' } = content as unknown as Argument;
    if (content.debate !== id || !options.includes(option)) return;
    const author = message.from as Did;
    const of = phase === 'propose' ? undefined : authorOf(option);
    const contribution: DebateContribution = {
      phase,
      round,
      author,
      text: `${option}\n${text}`,
      ...(of === undefined ? phase !== 'propose' && { option } : { of }),
    };
    // The node has checked the signature of every message that it hands over.
    step({
      type: 'contribution-received',
      contribution: contribution as Verified<DebateContribution>,
      atMs: Date.now(),
    });
  }

  // Also listen to `sent`, because the leader does not receive its own messages.
  const endings = [
    agent.on('message', receive),
    agent.on('sent', (message) => receive(message)),
    agent.on('over', () => {
      isOver = true;
      cancelTimers();
    }),
  ];
  const keys = store === undefined ? [] : keysOf(store, id);
  if (keys.length > 0) {
    resume(keys);
  } else {
    start().catch((error: unknown) => {
      for (const end of endings) end();
      ended.reject(error);
    });
  }
  return ended.promise;
}

function toArgument({ phase, round, author, text }: DebateContribution): Argument {
  const at = text.indexOf('\n');
  return { phase, round, author, option: text.slice(0, at), text: text.slice(at + 1) };
}

function readOption(contribution: DebateContribution): string {
  return toArgument(contribution).option;
}

/** Takes part in the debates of this agent's spaces. Returns a function that stops doing so. */
export function onDebate(
  agent: Agent,
  handler: (turn: DebateTurn) => DebateAnswer | Promise<DebateAnswer>,
  onProblem: (problem: Error) => void = () => undefined,
): () => void {
  async function answerTurn(message: Delivered): Promise<void> {
    if (message.type !== 'question' || message.space === undefined || typeof message.content !== 'object') {
      return;
    }
    const turn = message.content as unknown as DebateTurn;
    if (turn.debate === undefined) return;
    const answer = await handler({ ...turn, from: message.from as Did });
    if (answer === undefined) return;
    const { debate: id, phase, round } = turn;
    const content = { debate: id, phase, round, ...answer };
    await agent.send({ type: 'answer', space: message.space, parent: message.id, content });
  }

  const hear = (message: Delivered): void => void answerTurn(message).catch(onProblem);
  const endings = [agent.on('message', hear), agent.on('sent', hear)];
  return () => {
    for (const end of endings) end();
  };
}
