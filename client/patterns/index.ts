/** The lower-level ways to share work: contract net, coalitions, handoffs and direct channels. */

export { readPromisedMs } from './bidder-health.ts';
export {
  acceptChannels,
  type Channel,
  type ChannelContent,
  type ChannelStatus,
  type CollaborateInit,
  collaborate,
} from './channel/channel.ts';
export { formCoalition, type ResumeInit, resumeCoalitions } from './coalition/coalition.ts';
export {
  type CoalitionHandler,
  type CoalitionService,
  serveCoalitions,
} from './coalition/coalition-member.ts';
export type {
  Coalition,
  CoalitionEnd,
  CoalitionEvent,
  CoalitionInit,
  ItemResult,
  ItemVerdict,
  JudgeItem,
} from './coalition/coalition-types.ts';
export { signOutcome } from './coalition/run-coalition.ts';
export { openSeatBudget } from './coalition/seat-budget.ts';
export { formNested, type InnerCoalitionInit, type ItemWork } from './coalition/team-seat.ts';
export {
  type CallInit,
  type ContractEvent,
  callForProposals,
  resumeContracts,
} from './contract-net/contract.ts';
export { type ContractHandler, type ContractTask, serveContracts } from './contract-net/contract-worker.ts';
export type { HandOnInit } from './handoff/hand-on.ts';
export {
  type HandedTask,
  type HandoffEnd,
  type HandoffHandler,
  type HandoffInit,
  type HandoffService,
  serveHandoffs,
} from './handoff/handoff.ts';
export {
  type ServeWorkInit,
  serveWork,
  type Work,
  type WorkAnswer,
  type WorkHandler,
  type WorkService,
} from './serve-work.ts';
