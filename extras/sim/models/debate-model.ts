/**
 * Simulates questions with one right answer, settled by the production debate state machine or by a single ballot.
 * Agents answer with a given competence, and their errors may be correlated. After criticism, an agent may switch from
 * a wrong answer to the right one or, less often, the reverse. These probabilities are inputs; the effect of the debate
 * is the result.
 * @see Du et al. 2023 (debate); Ladha 1992 (shared errors); Estornell and Liu 2024 (debate can amplify a majority’s
 * error)
 */

import {
  type Ballot,
  type DebateContribution,
  type DebateEffect,
  type DebateInput,
  DebateMachine,
  type DecisionRecord,
  tally,
} from '../../../protocol/decisions/index.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import type { RandomStream } from '../../../sim/clock/random.ts';
import { type LightWorld, MachineDriver, type MailItem } from '../../../sim/light/index.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { checkFaults } from '../../../sim/scenario/network-keys.ts';
import { integer, number, optional, required, share } from '../../../sim/scenario/shape.ts';
import { type FewAgents, networkKeys, openWorld } from './few-agents.ts';

type DebateScenario = FewAgents & {
  readonly questions: number;
  readonly competence: number;
  readonly correlation: number;
  readonly rounds: number;
  readonly opensToRight: number;
  readonly opensToWrong: number;
  readonly maliciousShare?: number;
  readonly thinkMs: number;
};

/** There are several wrong answers, as for a free-text question. */
const answers = ['right', 'wrong-1', 'wrong-2', 'wrong-3'] as const;
/** Timeout of a debate phase, in mean thinking times. A modelling assumption. */
const phaseInThinkings = 6;

export const debateModel: ScenarioModel = {
  name: 'debate',
  about:
    'questions decided by rounds of debate (protocol/decisions) or by a single vote, when the agents’ errors are correlated',
  keys: {
    agents: {
      ...required(integer(2, 100)),
      note: 'the number of agents that debate; one extra agent moderates',
    },
    ...networkKeys,
    questions: required(integer(1, 10_000)),
    competence: { ...required(share), note: 'the probability that an agent’s first answer is right' },
    correlation: {
      ...required(share),
      note: 'the correlation between two agents’ first answers; each agent copies one shared answer with probability √correlation',
    },
    rounds: {
      ...required(integer(0, 10)),
      note: 'the number of debate rounds; with 0, the agents vote without a debate',
    },
    opensToRight: {
      ...required(share),
      note: 'the probability per round that an agent with a wrong answer switches to the right answer, if another agent holds it',
    },
    opensToWrong: {
      ...required(share),
      note: 'the probability per round that an agent switches to the most popular answer, even if that answer is wrong',
    },
    maliciousShare: {
      ...optional(share),
      note: 'the share of agents that propose a wrong answer and never change it',
    },
    thinkMs: {
      ...required(number(1)),
      note: 'the mean time that an agent needs for one contribution to the debate',
    },
  },
  metrics: {
    right: 'share of questions decided correctly, 0 to 1',
    wrong: 'share of questions decided wrongly, 0 to 1',
    undecided: 'share of questions that neither the debate nor the vote decided, 0 to 1',
    converged: 'share of questions that the debate decided without a vote, 0 to 1',
    firstRight: 'share of the agents’ first answers that were right, 0 to 1',
    settledMs: 'mean time until a question was settled, virtual ms',
    messagesPerQuestion: 'messages per question',
  },
  check: checkFaults,
  run: (settings: DebateScenario, seed) => new DebateRun(settings, seed).run(),
};

/** Agent 0 moderates and does not debate. */
class DebateRun {
  readonly #scenario: DebateScenario;
  readonly #world: LightWorld;
  readonly #random: RandomStream;
  readonly #attackers: ReadonlySet<number>;
  readonly #debaters: readonly number[];
  #service: MachineDriver<DebateInput, DebateEffect> | undefined;
  #answers: number[] = [];
  #question = 0;
  #outcome: { readonly answer: number | undefined; readonly isConverged: boolean } | undefined;

  constructor(scenario: DebateScenario, seed: number) {
    this.#scenario = scenario;
    const agentCount = scenario.agents + 1;
    this.#world = openWorld(scenario, seed, { agentCount });
    this.#random = this.#world.random.split('debate');
    this.#debaters = Array.from({ length: scenario.agents }, (_, i) => i + 1);
    const order = this.#random.shuffle([...this.#debaters]);
    this.#attackers = new Set(order.slice(0, Math.round(scenario.agents * (scenario.maliciousShare ?? 0))));
    this.#world.log.name(0, 'moderator');
    for (const attacker of this.#attackers) this.#world.log.name(attacker, 'malicious');
    this.#world.settle(0, { hear: (message) => this.#moderate(message) });
    for (const agent of this.#debaters) {
      this.#world.settle(agent, {
        hear: ({ type, body }) => type === 'ask' && this.#answer(agent, body as Asked),
      });
    }
  }

  run(): RunResult {
    const { questions, agents } = this.#scenario;
    const counts = { right: 0, wrong: 0, undecided: 0, converged: 0, first: 0, ms: 0 };
    for (this.#question = 0; this.#question < questions; this.#question++) {
      const startMs = this.#world.elapsedMs;
      this.#answers = this.#drawAnswers();
      counts.first += this.#debaters.filter((agent) => this.#answers[agent] === 0).length / agents;
      const { answer, isConverged } = this.#settle();
      counts.ms += this.#world.elapsedMs - startMs;
      if (isConverged) counts.converged++;
      if (answer === undefined) counts.undecided++;
      else if (answer === 0) counts.right++;
      else counts.wrong++;
      this.#world.log.note(this.#world.elapsedMs, 'settled', {
        question: this.#question,
        isConverged,
        answer: answer ?? -1,
      });
    }
    return this.#world.finish({
      right: counts.right / questions,
      wrong: counts.wrong / questions,
      undecided: counts.undecided / questions,
      converged: counts.converged / questions,
      firstRight: counts.first / questions,
      settledMs: counts.ms / questions,
      messagesPerQuestion: this.#world.messageCount / questions,
    });
  }

  #settle(): { readonly answer: number | undefined; readonly isConverged: boolean } {
    const { rounds, thinkMs } = this.#scenario;
    this.#outcome = undefined;
    const world = this.#world;
    const thread = `question-${this.#question}`;
    this.#service = new MachineDriver<DebateInput, DebateEffect>({
      world,
      agent: 0,
      thread,
      make: (): DebateMachine =>
        new DebateMachine({
          debate: thread,
          participants: this.#debaters.map((agent) => ({ did: world.dids[agent]!, weight: 1 })),
          roundCount: Math.max(1, rounds),
          phaseMs: phaseInThinkings * thinkMs,
          convergence: { numerator: 2, denominator: 3 },
        }),
      act: (effect) => this.#act(effect, thread),
    });
    this.#service.give({ type: 'start' });
    world.run((2 * rounds + 3) * phaseInThinkings * thinkMs, () => this.#outcome !== undefined);
    return this.#outcome ?? { answer: undefined, isConverged: false };
  }

  #act(effect: DebateEffect, thread: string): void {
    // Ignore a stale phase timer: a ballot may have ended the debate early.
    if (thread !== `question-${this.#question}` || this.#outcome !== undefined) return;
    switch (effect.type) {
      case 'ask-participants': {
        const { phase, round, contributions } = effect;
        // Without debate the first answers go to the ballot at once.
        if (this.#scenario.rounds === 0 && phase !== 'propose') return this.#vote(false);
        for (const agent of this.#debaters) {
          this.#world.send(0, agent, 'ask', { phase, round, contributions } satisfies Asked, thread);
        }
        return;
      }
      case 'report-converged':
        this.#outcome = { answer: answerOf(effect.proposal), isConverged: true };
        return;
      case 'open-ballot':
        return this.#vote(false);
      case 'report-empty':
        this.#outcome = { answer: undefined, isConverged: false };
    }
  }

  /** Each debater votes for its current answer, and the production tally counts the votes. */
  #vote(isConverged: boolean): void {
    const decision = {
      options: [...answers],
      rule: { method: 'weighted' },
      voters: this.#debaters.map((agent) => ({ did: this.#world.dids[agent]!, weight: 1 })),
    } as unknown as DecisionRecord;
    const ballots = this.#debaters.map(
      (agent) =>
        ({ voter: this.#world.dids[agent]!, choice: [answers[this.#answers[agent]!]!] }) as unknown as Ballot,
    );
    const result = tally(decision, ballots);
    const isDecided = result.type === 'decided';
    this.#outcome = { answer: isDecided ? answers.indexOf(result.option as never) : undefined, isConverged };
  }

  #moderate({ from, type, body }: MailItem): void {
    if (type !== 'contribution') return;
    const contribution = {
      ...(body as object),
      author: this.#world.dids[from]!,
    } as Verified<DebateContribution>;
    if (contribution.text.startsWith(`${this.#question} `)) {
      this.#service!.give({ type: 'contribution-received', contribution });
    }
  }

  /**
   * A debater proposes its answer, criticises the most supported other answer, and revises based on the contributions.
   */
  #answer(agent: number, { phase, round, contributions }: Asked): void {
    const world = this.#world;
    const question = this.#question;
    const thread = `question-${question}`;
    world.after(agent, this.#random.exponential(this.#scenario.thinkMs), () => {
      if (question !== this.#question) return;
      const proposals = contributions.filter((contribution) => contribution.phase === 'propose');
      if (phase === 'revise') this.#revise(agent, contributions);
      const own = this.#answers[agent]!;
      const text = `${question} ${own}`;
      // It supports the first agent that proposed the same answer.
      const behind = proposals.find((proposal) => answerOf(proposal) === own)?.author;
      const other = proposals.find((proposal) => answerOf(proposal) !== own)?.author ?? behind;
      const revised = phase === 'revise' ? behind : undefined;
      const of = phase === 'critique' ? other : revised;
      if (phase !== 'propose' && of === undefined) return;
      world.send(
        agent,
        0,
        'contribution',
        { phase, round, text, ...(of === undefined ? {} : { of }) },
        thread,
      );
    });
  }

  #revise(agent: number, contributions: readonly DebateContribution[]): void {
    if (this.#attackers.has(agent)) return;
    const { opensToRight, opensToWrong } = this.#scenario;
    const support = answers.map(() => 0);
    const newest = new Map(
      contributions
        .filter((contribution) => contribution.phase !== 'critique')
        .map((contribution) => [contribution.author, contribution]),
    );
    for (const contribution of newest.values()) support[answerOf(contribution)]!++;
    const own = this.#answers[agent]!;
    if (own !== 0 && support[0]! > 0 && this.#random.unit() < opensToRight) {
      this.#answers[agent] = 0;
      return;
    }
    const most = support.indexOf(Math.max(...support));
    if (most !== own && support[most]! > support[own]! && this.#random.unit() < opensToWrong) {
      this.#answers[agent] = most;
    }
  }

  #drawAnswers(): number[] {
    const { competence, correlation, agents } = this.#scenario;
    const draw = () => (this.#random.unit() < competence ? 0 : 1 + this.#random.below(answers.length - 1));
    const common = draw();
    const takesOver = Math.sqrt(correlation);
    return Array.from({ length: agents + 1 }, (_, agent) => {
      const own = this.#random.unit() < takesOver ? common : draw();
      return this.#attackers.has(agent) ? 1 : own;
    });
  }
}

interface Asked {
  readonly phase: DebateContribution['phase'];
  readonly round: number;
  readonly contributions: readonly DebateContribution[];
}

function answerOf({ text }: DebateContribution): number {
  return Number(text.split(' ')[1]);
}
