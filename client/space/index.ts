/** Places where a group works together: their entries, what an agent looks at first, and summaries. */
export { type ContextChange, type ContextInbox, type InboxInit, openInbox, type Taken } from './inbox.ts';
export { moderateSpace, type SpaceModerator } from './moderate.ts';
export {
  type Connected,
  type ConnectInit,
  connectSpace,
  followSpace,
  inviteTo,
  type Space,
  teamContext,
  witnessMark,
} from './space.ts';
export {
  type SummariseInit,
  type SummaryRequest,
  serveSummaries,
  summariseThread,
  type ThreadSummary,
} from './summarise.ts';
