/**
 * The contract net protocol. A requester calls for proposals, picks a bid by a stated rule, awards the task with a
 * fencing token and monitors the winner. Both sides are pure state machines.
 *
 * @example
 * const requester = createInitiator({ keys }, { self, cfp });
 * requester.step({ type: 'open-call', atMs }); // persist, two timers, send-cfp
 * requester.step({ type: 'bid-received', atMs, from, body }); // persist
 */
export { allocateTasks } from './allocate-tasks.ts';
export { commitToOffer, hashBid } from './bid-hash.ts';
export {
  type Award,
  type Bid,
  type BidOffer,
  bidsPerCallMax,
  type Cfp,
  contractBodies,
  type Partial,
  type Progress,
  type Result,
} from './bodies.ts';
export { findUnfitReason, rankBids, scoreBy } from './choose-winner.ts';
export { createInitiator, initiatorBucket } from './initiator.ts';
export type { ContractOutcome, Fault, InitiatorEffect, InitiatorInput } from './initiator-types.ts';
export {
  createParticipant,
  type ParticipantEffect,
  type ParticipantInput,
  participantBucket,
} from './participant.ts';
