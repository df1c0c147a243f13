/** The inputs and effects of the requester's side of a contract. */

import type { Did } from '../brand.ts';
import type { Amount } from '../budget/amount.ts';
import type { ErrorCode } from '../errors.ts';
import type { ShellEffect, TimerFired } from '../machine.ts';
import type { Keys } from '../ports.ts';
import type {
  Award,
  Bid,
  Cancel,
  Cfp,
  Content,
  Decline,
  Failure,
  Partial,
  Progress,
  Refuse,
  Result,
} from './bodies.ts';

export type InitiatorInput =
  | { readonly type: 'open-call'; readonly atMs: number }
  | {
      readonly type: 'bid-received';
      readonly atMs: number;
      readonly from: Did;
      readonly body: Bid;
      /** From signed outcomes, 0 to 1; 0.5 when unknown. */
      readonly reputation?: number;
      /** The bid wins only if no other one is left. */
      readonly isAvoided?: boolean;
      /** Skills of the bidder's signed capability record, when one is known. */
      readonly announcedSkills?: readonly string[];
    }
  | { readonly type: 'refuse-received'; readonly atMs: number; readonly from: Did; readonly body: Refuse }
  | { readonly type: 'decline-received'; readonly atMs: number; readonly from: Did; readonly body: Decline }
  | { readonly type: 'progress-received'; readonly atMs: number; readonly from: Did; readonly body: Progress }
  | { readonly type: 'partial-received'; readonly atMs: number; readonly from: Did; readonly body: Partial }
  | { readonly type: 'result-received'; readonly atMs: number; readonly from: Did; readonly body: Result }
  | { readonly type: 'failure-received'; readonly atMs: number; readonly from: Did; readonly body: Failure }
  /** Every called agent has answered, so bidding ends before its deadline. */
  | { readonly type: 'close-call'; readonly atMs: number }
  /** The requester cancels the call. */
  | { readonly type: 'withdraw-call'; readonly atMs: number }
  /** The requester's rating of an accepted result, from 0 to 1. */
  | { readonly type: 'judge-result'; readonly atMs: number; readonly quality: number }
  /** First input after a restart from a saved state. */
  | { readonly type: 'recovered'; readonly atMs: number }
  | TimerFired;

export type Fault =
  | 'overclaimed-skill'
  | 'overclaimed-quality'
  | 'over-spent'
  | 'went-silent'
  | 'failed'
  | 'bad-opening'
  | 'never-opened';

export type ContractOutcome =
  | {
      readonly kind: 'result';
      readonly winner: Did;
      readonly fencing: number;
      readonly result: Result;
      /** The amount charged to the requester, capped at the grant. */
      readonly charged: Amount;
    }
  | { readonly kind: 'failure'; readonly reason: string; readonly partial?: Content }
  | { readonly kind: 'void'; readonly reason: string };

export type InitiatorEffect =
  | ShellEffect
  | { readonly type: 'send-cfp'; readonly body: Cfp }
  | { readonly type: 'send-award'; readonly to: readonly Did[]; readonly body: Award }
  | { readonly type: 'send-cancel'; readonly to: readonly Did[]; readonly body: Cancel }
  | { readonly type: 'send-error'; readonly to: Did; readonly code: ErrorCode; readonly reason: string }
  /** Deducts the amount from the requester's ledger. */
  | { readonly type: 'grant'; readonly fencing: number; readonly to: Did; readonly amount: Amount }
  /** Close that grant: charge `spent`, take `returned` back. */
  | {
      readonly type: 'settle-grant';
      readonly fencing: number;
      readonly spent: Amount;
      readonly returned: Amount;
    }
  /** Reports a fault that affects the reputation of the agent `about`. */
  | { readonly type: 'report-fault'; readonly about: Did; readonly fault: Fault }
  | { readonly type: 'show-progress'; readonly from: Did; readonly body: Progress }
  | { readonly type: 'show-partial'; readonly from: Did; readonly body: Partial }
  | { readonly type: 'end-contract'; readonly outcome: ContractOutcome };

export interface InitiatorComponents {
  readonly keys: Pick<Keys, 'hash'>;
}

export interface InitiatorInit {
  readonly self: Did;
  readonly cfp: Cfp;
  /** A previously persisted state. If it is given, the first input must be `recovered`. */
  readonly saved?: string;
}
