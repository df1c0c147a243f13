/**
 * Channels: ordered, flow-controlled, bidirectional streams between two agents that bypass spaces and mailboxes.
 *
 * @example
 * const end = createChannelMachine({ side: 'opener' });
 * for (const effect of end.step({ type: 'start', atMs })) perform(effect); // say, set-timer
 */
export { type ChannelGuard, checkPair, createChannelGuard } from './channel-guard.ts';
export {
  type ChannelEffect,
  type ChannelInput,
  type ChannelMachine,
  createChannelMachine,
} from './channel-machine.ts';
export {
  type ChannelContent,
  type ChannelEnvelope,
  type ChannelMessage,
  channelLimits,
  contentCost,
  isChannelEnvelope,
  isChannelType,
  readChannelMessage,
  writeChannelMessage,
} from './channel-messages.ts';
export { createReplayBuffer, type ReplayBuffer } from './replay-buffer.ts';
