/**
 * Collects the ballots of one decision until `closing.ts` closes it, and asks the elected leader once if there is a tie.
 */

import type { Did } from '../brand.ts';
import { ignore, type Machine, type MachineInput, type ShellEffect, type TimerFired } from '../machine.ts';
import type { Keys } from '../ports.ts';
import type { Verified } from '../signing/signing.ts';
import { type BallotCertificate, checkBallot, closeDecision, hashDecision } from './decision-certificate.ts';
import { electLeader } from './leader.ts';
import type { Ballot, DecisionRecord, TieBreak } from './records.ts';

export type BallotInput =
  /** Counts the ballots. The leader has `tieBreakMs` to break a tie, and is not asked if that is 0. */
  | (MachineInput & { readonly type: 'close'; readonly tieBreakMs: number })
  | (MachineInput & { readonly type: 'tie-extended'; readonly addedMs: number; readonly limitAt: number })
  /** The leader abstains, or its machine is lost. */
  | (MachineInput & { readonly type: 'tie-abandoned' })
  | (MachineInput & { readonly type: 'ballot-received'; readonly ballot: Verified<Ballot> })
  | (MachineInput & { readonly type: 'tie-break-received'; readonly tieBreak: Verified<TieBreak> })
  | TimerFired;

export type BallotEffect =
  | ShellEffect
  /** Ask the leader to choose among the tied options. */
  | {
      readonly type: 'ask-leader';
      readonly leader: Did;
      readonly options: readonly string[];
      readonly deadlineAt: number;
    }
  | { readonly type: 'report-outcome'; readonly certificate: BallotCertificate };

export interface BallotInit {
  readonly decision: DecisionRecord;
  /** Ballots that were stored before a restart. */
  readonly restored: readonly Ballot[];
}

export const ballotBucket = 'ballots';

export class BallotMachine implements Machine<BallotInput, BallotEffect> {
  readonly #keys: Pick<Keys, 'hash'>;
  readonly #init: BallotInit;
  readonly #hash: string;
  readonly #ballots: Ballot[];
  #state: 'open' | 'tied' | 'closed' = 'open';
  #leader: Did | undefined;
  #tieEndsAt = 0;
  #effects: BallotEffect[] = [];

  constructor(keys: Pick<Keys, 'hash'>, init: BallotInit) {
    this.#keys = keys;
    this.#init = init;
    this.#hash = hashDecision(keys, init.decision);
    this.#ballots = [...init.restored];
  }

  step(input: BallotInput): readonly BallotEffect[] {
    this.#effects = [];
    const reason = this.#dispatch(input);
    return reason === undefined ? this.#effects : ignore(reason);
  }

  #dispatch(input: BallotInput): string | undefined {
    switch (input.type) {
      case 'close':
        return this.#close(input.atMs, input.tieBreakMs);
      case 'ballot-received':
        return this.#admitBallot(input.ballot);
      case 'tie-break-received':
        return this.#breakTie(input.tieBreak);
      case 'tie-extended':
        return this.#extendTie(input.addedMs, input.limitAt);
      case 'tie-abandoned':
      case 'timer-fired':
        return this.#leaveTied();
    }
  }

  #admitBallot(ballot: Ballot): string | undefined {
    if (this.#state !== 'open') return 'closed';
    if (!checkBallot(this.#init.decision, this.#hash, ballot).ok) return 'bad-ballot';
    const own = this.#ballots.filter((other) => other.voter === ballot.voter);
    if (own.some((other) => other.sig === ballot.sig)) return 'duplicate';
    // Two different ballots already prove equivocation, so a third is not stored.
    if (own.length > 1) return 'equivocation';
    this.#ballots.push(ballot);
    const key = `${this.#hash}/${ballot.voter}/${own.length}`;
    this.#effects.push({ type: 'persist', bucket: ballotBucket, key, value: JSON.stringify(ballot) });
    return undefined;
  }

  #close(atMs: number, tieBreakMs: number): string | undefined {
    if (this.#state !== 'open') return 'closed';

    const { decision } = this.#init;
    const certificate = closeDecision(this.#keys, { decision, ballots: this.#ballots });
    const { outcome } = certificate;
    if (outcome.type !== 'tied' || decision.tieBreak === false || tieBreakMs <= 0) {
      this.#report(certificate);
      return undefined;
    }

    const deadlineAt = atMs + tieBreakMs;
    this.#state = 'tied';
    this.#tieEndsAt = deadlineAt;
    this.#leader = electLeader(this.#keys, decision, this.#hash, certificate.ballots);
    this.#effects.push({ type: 'ask-leader', leader: this.#leader, options: outcome.options, deadlineAt });
    this.#effects.push({ type: 'set-timer', timer: this.#timer, dueAtMs: deadlineAt });
    return undefined;
  }

  #breakTie(tieBreak: TieBreak): string | undefined {
    if (this.#state !== 'tied') return 'no-tie';
    if (tieBreak.leader !== this.#leader || tieBreak.decision !== this.#hash) return 'not-the-leader';
    const certificate = closeDecision(this.#keys, {
      decision: this.#init.decision,
      ballots: this.#ballots,
      tieBreak,
    });
    if (certificate.outcome.type !== 'decided') return 'option-not-tied';
    this.#effects.push({ type: 'cancel-timer', timer: this.#timer });
    this.#report(certificate);
    return undefined;
  }

  #extendTie(addedMs: number, limitAt: number): undefined {
    if (this.#state !== 'tied') return;
    this.#tieEndsAt = Math.min(this.#tieEndsAt + addedMs, limitAt);
    this.#effects.push({ type: 'set-timer', timer: this.#timer, dueAtMs: this.#tieEndsAt });
  }

  #leaveTied(): string | undefined {
    if (this.#state !== 'tied') return 'no-tie';
    this.#effects.push({ type: 'cancel-timer', timer: this.#timer });
    this.#report(closeDecision(this.#keys, { decision: this.#init.decision, ballots: this.#ballots }));
    return undefined;
  }

  #report(certificate: BallotCertificate): void {
    this.#state = 'closed';
    this.#effects.push({ type: 'report-outcome', certificate });
  }

  get #timer(): string {
    return `ballot/${this.#init.decision.id}/tie-break`;
  }
}
