/** The worker of the lower layer, which bids and takes tasks by mail, and direct channels. */

export {
  acceptChannels,
  type Channel,
  type ChannelContent,
  type ChannelStatus,
  type CollaborateInit,
  collaborate,
} from './channel/channel.ts';
export type {
  Coalition,
  CoalitionEnd,
  CoalitionEvent,
  CoalitionInit,
  InnerCoalitionInit,
  ItemResult,
  ItemVerdict,
  JudgeItem,
} from './coalition-types.ts';
export { expectSpace, type JoinedSpace } from './part-spaces.ts';
export {
  type CoalitionHandler,
  type ContractHandler,
  type ContractTask,
  type ItemWork,
  serveCoalitions,
  serveContracts,
} from './serve-bidding.ts';
export {
  type HandedTask,
  type HandoffEnd,
  type HandoffHandler,
  type HandoffInit,
  type HandoffService,
  serveHandoffs,
} from './serve-handoffs.ts';
export { serveWork } from './serve-work.ts';
export type { HandOnInit, ServeWorkInit, Work, WorkAnswer, WorkHandler, WorkService } from './work-types.ts';
