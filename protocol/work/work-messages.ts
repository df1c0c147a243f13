/** The body of each type of work message, independent of how the worker was chosen. */
import type { Did, MessageId } from '../brand.ts';
import type { AcceptInvite } from '../coalition/bodies.ts';
import type { Award, Bid, Cfp, Decline, Failure, Progress, Refuse, Result } from '../contract-net/bodies.ts';

export interface WorkBodies {
  cfp: Cfp;
  bid: Bid;
  refuse: Refuse;
  award: Award;
  decline: Decline;
  progress: Progress;
  result: Result;
  failure: Failure;
  accept: AcceptInvite;
}

export type WorkType = keyof WorkBodies;

/** An outgoing work message. */
export type OutgoingWork<Type extends WorkType = WorkType> = {
  [One in Type]: { readonly type: One; readonly body: WorkBodies[One] };
}[Type];

/** An incoming work message with its sender. */
export type IncomingWork<Type extends WorkType = WorkType> = OutgoingWork<Type> & {
  readonly id: MessageId;
  readonly from: Did;
  /** The coalition's space, if the work belongs to one. */
  readonly space: MessageId | undefined;
  /** True if the message was sent without `terms`. The sender understands only the top-level message fields. */
  readonly isPlain: boolean;
};

/** The `ext` key that signals support for brief reports, and holds the data that their top-level fields cannot. */
export const workMark = 'work';

/** The `ext` key of a plain bid that holds its whole offer. Such a bidder also sends heartbeats if an award asks for them. */
export const offerMark = 'amp/offer';

/** Messages state money in the mesh's currency, and offers in millionths of it. */
export const microsPerUnit = 1_000_000;
