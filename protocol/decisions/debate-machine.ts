/**
 * Multi-agent debate in rounds. All participants propose, then criticise, then revise and name the proposal they
 * support. The debate converges when one proposal has enough weight. After the last round, a weighted vote decides.
 * @see Du, Li, Torralba, Tenenbaum, Mordatch 2023, "Improving Factuality and Reasoning in Language Models through
 * Multiagent Debate"
 */
import type { Did } from '../brand.ts';
import {
  type CancelTimer,
  type Ignored,
  ignore,
  type Machine,
  type MachineInput,
  type SetTimer,
  type TimerFired,
} from '../machine.ts';
import type { Verified } from '../signing/signing.ts';
import type { DecisionRule, Voter } from './records.ts';

export const debatePhases = ['propose', 'critique', 'revise'] as const;
export type DebateMachinePhase = (typeof debatePhases)[number];

export interface DebateContribution {
  readonly phase: DebateMachinePhase;
  /** 1 for the first round; proposals are made once, in round 1. */
  readonly round: number;
  readonly author: Did;
  readonly text: string;
  /** For `critique`, the author of the criticised proposal. For `revise`, the author of the proposal now supported. */
  readonly of?: Did;
  /** In place of `of`: an option that nobody has proposed. */
  readonly option?: string;
}

export interface DebateMachineInit {
  readonly debate: string;
  readonly participants: readonly Pick<Voter, 'did' | 'weight'>[];
  readonly roundCount: number;
  /** How long each phase waits for all, in ms. */
  readonly phaseMs: number;
  /** Share of all weight behind one proposal that counts as converged. */
  readonly convergence: { readonly numerator: number; readonly denominator: number };
}

/** Two thirds, the same threshold as a tactical-tier vote. */
export const convergenceDefault = { numerator: 2, denominator: 3 } as const;

export type DebateInput =
  | (MachineInput & { readonly type: 'start' })
  | (MachineInput & {
      readonly type: 'contribution-received';
      readonly contribution: Verified<DebateContribution>;
    })
  | TimerFired;

export type DebateEffect =
  /** Ask all participants; they see every contribution so far. */
  | {
      readonly type: 'ask-participants';
      readonly phase: DebateMachinePhase;
      readonly round: number;
      readonly contributions: readonly DebateContribution[];
    }
  | { readonly type: 'report-converged'; readonly proposal: DebateContribution; readonly support: number }
  /**
   * Requests a vote on the proposals that still have support, most supported first. A single proposal needs no vote.
   */
  | {
      readonly type: 'open-ballot';
      readonly rule: DecisionRule;
      readonly proposals: readonly DebateContribution[];
    }
  /** No participant made a proposal. */
  | { readonly type: 'report-empty' }
  | SetTimer
  | CancelTimer
  | Ignored;

export class DebateMachine implements Machine<DebateInput, DebateEffect> {
  readonly #init: DebateMachineInit;
  readonly #contributions: DebateContribution[] = [];
  #phase: DebateMachinePhase | 'ended' | 'new' = 'new';
  #round = 1;
  #effects: DebateEffect[] = [];

  constructor(init: DebateMachineInit) {
    this.#init = init;
  }

  step(input: DebateInput): readonly DebateEffect[] {
    this.#effects = [];
    const reason = this.#dispatch(input);
    return reason === undefined ? this.#effects : ignore(reason);
  }

  #dispatch(input: DebateInput): string | undefined {
    switch (input.type) {
      case 'start':
        return this.#phase === 'new' ? this.#open('propose', input.atMs) : 'already-started';
      case 'contribution-received':
        return this.#addContribution(input.contribution, input.atMs);
      case 'timer-fired':
        return input.timer === this.#timer() ? this.#close(input.atMs) : 'stale-timer';
    }
  }

  #addContribution(contribution: DebateContribution, atMs: number): string | undefined {
    const { phase, round, author, of, option } = contribution;
    if (!this.#init.participants.some(({ did }) => did === author)) return 'not-a-participant';
    if (phase !== this.#phase || round !== this.#round) return 'out-of-phase';
    if (this.#of(phase, round).some((other) => other.author === author)) return 'duplicate';
    if (phase !== 'propose' && (this.#proposalOf(of) ?? option) === undefined) return 'unknown-proposal';
    this.#contributions.push(contribution);
    if (this.#of(phase, round).length < this.#init.participants.length) return undefined;
    this.#effects.push({ type: 'cancel-timer', timer: this.#timer() });
    return this.#close(atMs);
  }

  #open(phase: DebateMachinePhase, atMs: number): undefined {
    this.#phase = phase;
    const { round, contributions } = { round: this.#round, contributions: [...this.#contributions] };
    this.#effects.push({ type: 'ask-participants', phase, round, contributions });
    this.#effects.push({ type: 'set-timer', timer: this.#timer(), dueAtMs: atMs + this.#init.phaseMs });
  }

  #close(atMs: number): undefined {
    if (this.#phase === 'propose') return this.#closeProposals(atMs);
    if (this.#phase === 'critique') return this.#open('revise', atMs);
    if (this.#phase === 'revise') this.#closeRound(atMs);
  }

  #closeProposals(atMs: number): undefined {
    if (this.#of('propose', 1).length > 0) return this.#open('critique', atMs);
    this.#phase = 'ended';
    this.#effects.push({ type: 'report-empty' });
  }

  /** The convergence test, then the next round or the ballot. */
  #closeRound(atMs: number): void {
    const ranked = this.#supported();
    const total = this.#init.participants.reduce((sum, { weight }) => sum + weight, 0);
    const { numerator, denominator } = this.#init.convergence;
    const best = ranked[0];
    if (best !== undefined && best.support * denominator >= total * numerator) {
      this.#phase = 'ended';
      this.#effects.push({ type: 'report-converged', proposal: best.proposal, support: best.support });
    } else if (this.#round < this.#init.roundCount) {
      this.#round += 1;
      this.#open('critique', atMs);
    } else {
      this.#phase = 'ended';
      const proposals = ranked.map(({ proposal }) => proposal);
      this.#effects.push({ type: 'open-ballot', rule: { method: 'weighted' }, proposals });
    }
  }

  /**
   * Returns the latest version of each proposal, sorted by support. A participant that never revised supports its own.
   */
  #supported(): { proposal: DebateContribution; support: number }[] {
    const supported = new Map<string, { proposal: DebateContribution; support: number }>();
    for (const { did, weight } of this.#init.participants) {
      const stance = this.#lastRevision(did) ?? this.#proposalOf(did as Did);
      if (stance === undefined || weight === 0) continue;
      const { option, of = stance.author } = stance;
      const key = option === undefined ? of : `option ${option}`;
      const proposal = option === undefined ? this.#newestText(of) : stance;
      const known = supported.get(key) ?? { proposal, support: 0 };
      supported.set(key, { ...known, support: known.support + weight });
    }
    return [...supported.values()].sort(
      (a, b) => b.support - a.support || (a.proposal.author < b.proposal.author ? -1 : 1),
    );
  }

  /** Returns an author's latest proposal text, which it may have revised while still supporting it. */
  #newestText(author: Did): DebateContribution {
    const revised = this.#lastRevision(author);
    return revised?.of === author ? revised : this.#proposalOf(author)!;
  }

  #lastRevision(author: string): DebateContribution | undefined {
    return this.#contributions.findLast((entry) => entry.phase === 'revise' && entry.author === author);
  }

  #proposalOf(author: Did | undefined): DebateContribution | undefined {
    return this.#contributions.find((entry) => entry.phase === 'propose' && entry.author === author);
  }

  #of(phase: DebateMachinePhase, round: number): DebateContribution[] {
    return this.#contributions.filter((entry) => entry.phase === phase && entry.round === round);
  }

  #timer(): string {
    return `debate/${this.#init.debate}/${this.#phase}/${this.#round}`;
  }
}
