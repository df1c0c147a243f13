/**
 * The replay buffer of one direction of a channel. After reconnecting, an end reports the next sequence number that it
 * expects and receives the rest. Messages that it has consumed are dropped.
 */
import { type ChannelMessage, channelLimits, contentCost } from './channel-messages.ts';

export interface ReplayBuffer<Carried> {
  /** Buffers a message whose size is `bytes`. `open` is skipped, since a resuming end has already received it. */
  keep(said: ChannelMessage, carried: Carried, bytes: number): void;
  /** Drops buffered messages, given the total content bytes that the other end has consumed. */
  consumed(contentBytes: number): void;
  /** Returns the messages from `seq` on, oldest first, or `undefined` if one of them was already dropped. */
  from(seq: number): readonly Carried[] | undefined;
  readonly bytes: number;
  /** Whether adding a message of this size would evict the oldest. */
  isFull(bytes: number): boolean;
  /** Drops all buffered messages. */
  clear(): void;
}

export function createReplayBuffer<Carried>(
  bytesMax: number = channelLimits.retainedBytesMax,
): ReplayBuffer<Carried> {
  const kept: {
    readonly seq: number;
    readonly carried: Carried;
    readonly bytes: number;
    /** Cumulative content bytes up to and including this message, or `undefined` if it has no content. */
    readonly endBytes: number | undefined;
  }[] = [];
  let contentBytes = 0;
  let bytesKept = 0;
  let keptFrom = 0;

  function letGo(): void {
    const { seq, bytes } = kept.shift()!;
    keptFrom = seq + 1;
    bytesKept -= bytes;
  }

  return {
    keep(said, carried, bytes) {
      if (said.word === 'open') return;
      const content = said.word === 'data' ? said.content : undefined;
      if (content !== undefined) contentBytes += contentCost(content);
      kept.push({
        seq: said.seq,
        carried,
        bytes,
        endBytes: content === undefined ? undefined : contentBytes,
      });
      bytesKept += bytes;
      while (bytesKept > bytesMax || kept.length > channelLimits.retainedMessagesMax) letGo();
    },
    consumed(consumedBytes) {
      const last = kept.findLastIndex(
        (entry) => entry.endBytes !== undefined && entry.endBytes <= consumedBytes,
      );
      for (let at = 0; at <= last; at += 1) letGo();
    },
    from(seq) {
      return seq < keptFrom
        ? undefined
        : kept.filter((entry) => entry.seq >= seq).map((entry) => entry.carried);
    },
    get bytes() {
      return bytesKept;
    },
    isFull: (bytes) => bytesKept + bytes > bytesMax || kept.length >= channelLimits.retainedMessagesMax,
    clear() {
      while (kept.length > 0) letGo();
    },
  };
}
