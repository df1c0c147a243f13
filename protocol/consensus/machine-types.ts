/** Inputs, effects and settings of the consensus machine. */
import type { Did, Sha256 } from '../brand.ts';
import type { CancelTimer, Ignored, MachineInput, Persist, SetTimer, TimerFired } from '../machine.ts';
import type { Verified } from '../signing/signing.ts';
import type { ConsensusInstance } from './instance.ts';
import type {
  Certificate,
  ConsensusMessage,
  Evidence,
  Proposal,
  Undecided,
  UnsignedProposal,
  UnsignedUndecided,
  UnsignedVote,
  Vote,
} from './records.ts';
import type { Timeouts } from './timeouts.ts';
import type { Decision, RecoveredLog } from './write-ahead-log.ts';

export type ConsensusInput =
  /** The first input, exactly once. Opens the instance, or restores its state after a restart. */
  | (MachineInput & { readonly type: 'start' })
  /** `from` is the member at the authenticated sending node. */
  | (MachineInput & {
      readonly type: 'message-received';
      readonly from: Did;
      readonly message: Verified<ConsensusMessage>;
    })
  /** The result of a `sign` effect. For an agent that holds its own key it may arrive late or never. */
  | (MachineInput & { readonly type: 'signed'; readonly record: Vote | Proposal | Undecided })
  | TimerFired;

/**
 * The shell answers `sign` with a separate `signed` input, after all effects of the current step. Only then does the
 * machine persist and send the vote, in that order, so it is durable before any other member sees it (S3).
 */
export type ConsensusEffect =
  | { readonly type: 'sign'; readonly record: UnsignedVote | UnsignedProposal | UnsignedUndecided }
  | Persist
  /** To every other member of the roster, by direct send. */
  | { readonly type: 'send-to-roster'; readonly message: ConsensusMessage }
  | { readonly type: 'send-to'; readonly member: Did; readonly message: ConsensusMessage }
  | SetTimer
  | CancelTimer
  | { readonly type: 'report-decision'; readonly decision: Decision }
  | UndecidedReport
  | { readonly type: 'report-evidence'; readonly evidence: Evidence; readonly culprit: Did }
  /**
   * Safety was violated, so more than f members are faulty. The first decision stands, and both proofs are stored
   * (S15).
   */
  | { readonly type: 'raise-alarm'; readonly decision: Decision; readonly conflicting: Certificate }
  /** Retention is over: the shell may drop the machine. */
  | { readonly type: 'finish' }
  | Ignored;

/**
 * The strength of an undecided result. `claimed`: fewer than f + 1 members signed it. `witnessed`: f + 1 did, so one is
 * honest. `conclusive`: a quorum stopped, and its locks prove that no decision exists or can follow.
 */
export type UndecidedLevel = 'claimed' | 'witnessed' | 'conclusive';

export interface UndecidedReport {
  readonly type: 'report-undecided';
  readonly level: UndecidedLevel;
  readonly records: readonly Undecided[];
}

export interface ConsensusLimits {
  readonly timeouts: Timeouts;
  /** Retransmission interval until decided, and the minimum time between two replies to one lagging member (L6 d). */
  readonly resendMs: number;
  /** Rounds after which a member stops with `undecided` (L9), at most `roundMax` of records.ts. */
  readonly roundLimit: number;
  /** Integer Unix ms at which a member stops with `undecided` (L9); Infinity for none. */
  readonly deadlineAtMs: number;
  /** How long the outcome is retained to answer lagging members (L6 d). */
  readonly retentionMs: number;
}

export interface ConsensusComponents {
  /** Lower-case hexadecimal SHA-256 of the value's canonical JSON (S13): `hashObject` over the `Keys` port. */
  readonly valueIdOf: (value: unknown) => Sha256;
  /** Deterministic, free of side effects, the same at every member (S12). */
  readonly isValid: (value: unknown) => boolean;
}

export interface ConsensusInit {
  readonly instance: ConsensusInstance;
  /** This member's DID. A DID outside the roster only observes. */
  readonly self: Did;
  /** The value that this member proposes when it is the proposer, or undefined if it has none. */
  readonly candidate: unknown;
  readonly limits: ConsensusLimits;
  readonly memory: RecoveredLog;
}
