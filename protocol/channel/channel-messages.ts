/** The messages and limits of the channel protocol, independent of the transport. */
import { utf8 } from '../bytes.ts';
import type { Envelope, EnvelopeOf } from '../messages.ts';
import { toCanonicalJson } from '../signing/canonical.ts';

export type ChannelContent = string | Readonly<Record<string, unknown>>;

export type ChannelMessage =
  | { readonly word: 'open'; readonly windowBytes: number }
  /** `seq` numbers one direction's `data` messages from 0. A message without `content` only grants credit. */
  | {
      readonly word: 'data';
      readonly seq: number;
      readonly content?: ChannelContent | undefined;
      readonly creditBytes?: number | undefined;
    }
  /** `seq` is the number of `data` messages sent before it, which lets the receiver detect truncation. */
  | { readonly word: 'close'; readonly seq: number; readonly reason: string };

export const channelLimits = {
  /**
   * Maximum content of one `data` message, a quarter of the message limit. Split larger content or attach it as a file.
   */
  contentBytesMax: 64 * 1024,
  /** Default flow-control window. Heuristic: four maximum-size messages. */
  windowBytes: 256 * 1024,
  /** Half a window must fit the largest content, or a writer could wait forever for credit. */
  windowBytesMin: 128 * 1024,
  /** Maximum window, which bounds the data that a node buffers per direction. */
  windowBytesMax: 1024 * 1024,
  /** Minimum charge per content item, so that the window also limits empty ones. */
  contentCostMin: 64,
  /** Sends that wait for credit at one end. */
  sendsWaitingMax: 1_024,
  /** How long the other end may take to answer `open`, ms. */
  openTimeoutMs: 10_000,
  /** How long a disconnected end may take to resume, in ms. Heuristic: enough for a laptop's network to restart. */
  resumeMs: 15_000,
  /** Size of one end's replay buffer, in bytes of signed messages. Heuristic: a full window plus signatures. */
  retainedBytesMax: 2 * 1024 * 1024,
  /** Maximum number of messages in a replay buffer. More credit-only messages are never in flight at once. */
  retainedMessagesMax: 4_096,
  /** Channels of one agent. */
  channelsPerAgentMax: 64,
  /** Channels through one node. */
  channelsPerNodeMax: 1_024,
} as const;

/** Returns the window cost of content: its UTF-8 size in bytes, with objects measured as canonical JSON. */
export function contentCost(content: ChannelContent): number {
  const text = typeof content === 'string' ? content : toCanonicalJson(content);
  return Math.max(channelLimits.contentCostMin, utf8(text).length);
}

export type ChannelEnvelope =
  EnvelopeOf<'channel_open'> | EnvelopeOf<'channel_data'> | EnvelopeOf<'channel_close'>;

export function isChannelEnvelope(envelope: Envelope): envelope is Extract<Envelope, ChannelEnvelope> {
  return isChannelType(envelope.type);
}

export function isChannelType(type: string): boolean {
  return type === 'channel_open' || type === 'channel_data' || type === 'channel_close';
}

export function readChannelMessage(envelope: ChannelEnvelope): ChannelMessage {
  switch (envelope.type) {
    case 'channel_open':
      return { word: 'open', windowBytes: envelope.windowBytes ?? 0 };
    case 'channel_data':
      return {
        word: 'data',
        seq: envelope.seq,
        content: envelope.data,
        creditBytes: envelope.creditBytes,
      };
    case 'channel_close':
      return { word: 'close', seq: envelope.seq ?? 0, reason: envelope.reason ?? 'closed' };
  }
}

/** Builds the envelope body for a channel message. */
export function writeChannelMessage(channel: string, said: ChannelMessage) {
  switch (said.word) {
    case 'open':
      return { type: 'channel_open', channel, windowBytes: said.windowBytes } as const;
    case 'data':
      return {
        type: 'channel_data',
        channel,
        seq: said.seq,
        ...(said.content === undefined ? {} : { data: said.content as string | Record<string, unknown> }),
        ...(said.creditBytes === undefined ? {} : { creditBytes: said.creditBytes }),
      } as const;
    case 'close':
      return { type: 'channel_close', channel, seq: said.seq, reason: said.reason } as const;
  }
}
