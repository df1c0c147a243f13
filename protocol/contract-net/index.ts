/**
 * Work given out by bidding: an asker calls for proposals, chooses by a stated rule, awards with a fencing number,
 * and watches the winner. Both sides are pure machines.
 *
 * @example
 * const asker = createInitiator({ keys }, { self, cfp });
 * asker.step({ type: 'open-call', atMs }); // persist, two timers, send-cfp
 * asker.step({ type: 'bid-received', atMs, from, body }); // persist
 */
export { allocateTasks } from './allocate-tasks.ts';
export { commitToOffer, hashBid } from './bid-hash.ts';
export {
  type Award,
  type Bid,
  type BidOffer,
  type Cfp,
  contractBodies,
  type Partial,
  type Progress,
  type Result,
} from './bodies.ts';
export { rankBids } from './choose-winner.ts';
export { createInitiator, initiatorBucket } from './initiator.ts';
export type { ContractOutcome, Fault, InitiatorEffect, InitiatorInput } from './initiator-types.ts';
export {
  createParticipant,
  type ParticipantEffect,
  type ParticipantInput,
  participantBucket,
} from './participant.ts';
