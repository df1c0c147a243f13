/**
 * Validates one direction of a channel: messages must be in sequence and within the credit that the other end granted.
 * Nodes run it on the traffic they relay, so an agent that ignores flow control cannot flood another's connection.
 */
import { type ChannelMessage, channelLimits, contentCost } from './channel-messages.ts';

/** Why a channel message is rejected. The values are stable identifiers. */
export type ChannelFault =
  | 'not-open'
  | 'opened-twice'
  | 'out-of-order'
  | 'over-window'
  | 'too-large'
  | 'too-much-credit'
  | 'cut-short';

export interface ChannelGuard {
  /** Validates and applies a message from this end. Returns the fault, if any, in which case the state is unchanged. */
  check(said: ChannelMessage): ChannelFault | undefined;
  /** Total credit in bytes that this end has granted to the other. */
  readonly grantedBytes: number;
  /** Sets the total credit that the other end has granted to this one. */
  allow(bytes: number): void;
  readonly isOpen: boolean;
  /** The sequence number expected in this end's next message. */
  readonly nextSeq: number;
  /** Bytes of this end's content that the other end has reported as consumed. */
  readonly consumedBytes: number;
}

/** Creates the validator for one end. Use `checkPair` to connect two of them. */
export function createChannelGuard(): ChannelGuard {
  let isOpen = false;
  let nextSeq = 0;
  let sentBytes = 0;
  let allowedBytes = 0;
  let grantedBytes = 0;
  let firstAllowedBytes: number | undefined;

  function check(said: ChannelMessage): ChannelFault | undefined {
    if (said.word === 'open') return open(said.windowBytes);
    if (said.word === 'close') return said.seq === nextSeq ? undefined : 'cut-short';
    if (!isOpen) return 'not-open';
    if (said.seq !== nextSeq) return 'out-of-order';
    const cost = said.content === undefined ? 0 : contentCost(said.content);
    if (cost > channelLimits.contentBytesMax) return 'too-large';
    if (sentBytes + cost > allowedBytes) return 'over-window';
    const creditBytes = said.creditBytes ?? 0;
    if (creditBytes > channelLimits.windowBytesMax) return 'too-much-credit';
    nextSeq += 1;
    sentBytes += cost;
    grantedBytes += creditBytes;
    return undefined;
  }

  function open(windowBytes: number): ChannelFault | undefined {
    if (isOpen) return 'opened-twice';
    if (windowBytes > channelLimits.windowBytesMax) return 'too-much-credit';
    isOpen = true;
    grantedBytes = windowBytes;
    return undefined;
  }

  return {
    check,
    allow(bytes) {
      allowedBytes = bytes;
      if (bytes > 0) firstAllowedBytes ??= bytes;
    },
    get grantedBytes() {
      return grantedBytes;
    },
    get isOpen() {
      return isOpen;
    },
    get nextSeq() {
      return nextSeq;
    },
    get consumedBytes() {
      return allowedBytes - (firstAllowedBytes ?? 0);
    },
  };
}

/** Validates a message from one end and applies the credit it grants to the other end. */
export function checkPair(
  from: ChannelGuard,
  to: ChannelGuard,
  said: ChannelMessage,
): ChannelFault | undefined {
  const fault = from.check(said);
  if (fault === undefined) to.allow(from.grantedBytes);
  return fault;
}
