/**
 * Buffers ("parks") frames that wait for a predecessor or a membership record. Overflow is dropped and fetched again
 * later.
 */

import type { NodeId } from '../../protocol/brand.ts';
import type { Frame } from '../frames/frame.ts';
import { type EpochLog, logId } from './epoch-log.ts';
import type { AuthorState, ReplicaState } from './replica-state.ts';

/**
 * Buffers a frame that arrived early. If the buffer is full the frame is dropped, and anti-entropy fetches it again.
 */
export function park(state: ReplicaState, frame: Frame, from: NodeId, reason: string): undefined {
  if (!state.components.membership.isKnown(frame.author)) return state.ignore('unknown-author');
  const author = state.author(frame.author);
  const key = `${frame.epoch}/${frame.seq}`;
  const bytes = frame.update.length;
  author.parked ??= new Map();
  const isFull =
    author.parked.size >= parkedFramesMax ||
    author.parkedBytes + bytes > parkedBytesMax ||
    state.parkedBytes + bytes > parkedTotalBytesMax;
  if (isFull || author.parked.has(key)) return state.ignore(`${reason}-dropped`);
  author.parked.set(key, { frame, from });
  author.parkedBytes += bytes;
  state.parkedBytes += bytes;
  return state.ignore(reason);
}

export function unpark(state: ReplicaState, author: AuthorState, frame: Frame): undefined {
  author.parked?.delete(`${frame.epoch}/${frame.seq}`);
  if (author.parked?.size === 0) author.parked = undefined;
  author.parkedBytes -= frame.update.length;
  state.parkedBytes -= frame.update.length;
}

/** Drops the buffered frames beyond the end of a truncated chain. */
export function dropParked(state: ReplicaState, log: EpochLog): undefined {
  const author = state.author(log.author);
  for (const { frame } of [...(author.parked?.values() ?? [])]) {
    if (logId(frame.author, frame.epoch) === logId(log.author, log.epoch) && frame.seq > log.limit) {
      unpark(state, author, frame);
    }
  }
}

/** Per-author limits on buffered frames. */
export const parkedFramesMax = 64;

export const parkedBytesMax = 256 * 1024;

/** The limit for all authors together. */
export const parkedTotalBytesMax = 8 * 1024 * 1024;
