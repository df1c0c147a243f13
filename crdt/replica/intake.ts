/**
 * Validates incoming frames: author, timestamp, chain position and write grammar. Early frames wait in a bounded
 * buffer.
 */

import type { NodeId } from '../../protocol/brand.ts';
import { limits } from '../../protocol/limits.ts';
import { Refused } from '../frames/byte-reader.ts';
import type { Frame } from '../frames/frame.ts';
import type { Slot } from '../frames/grammar-index.ts';
import { sealOf } from '../texts/seal.ts';
import { fetchChain } from './catch-up.ts';
import { applyCheckpoints } from './checkpoints.ts';
import { type ChainProblem, EpochLog } from './epoch-log.ts';
import { suspectFork } from './forks.ts';
import { persistFrame } from './frame-rows.ts';
import { park, unpark } from './parked-frames.ts';
import { type AuthorState, epochCostBytes, type ReplicaState } from './replica-state.ts';
import { touch } from './sync.ts';

/** Applies one verified frame, and then any buffered frames that were waiting for it. */
export function admitFrame(state: ReplicaState, frame: Frame, from: NodeId, isFetched = false): undefined {
  const author = judge(state, frame, from, isFetched);
  if (author !== undefined) drain(state, author, frame.epoch);
}

/** Validates and applies a frame. Returns the author's state if the frame was applied. */
function judge(state: ReplicaState, frame: Frame, from: NodeId, isFetched = false): AuthorState | undefined {
  const { settings } = state;
  if (frame.mesh !== settings.mesh || frame.space !== settings.space) return state.ignore('wrong-space');
  if (frame.at > state.latestMs + limits.clockSkewMs) return state.ignore('from-the-future');
  const standing = findWritePermission(state, frame);
  if (standing === 'no') return state.ignore('not-a-writer');
  if (standing === 'unknown') return park(state, frame, from, 'unknown-members');
  const log = state.log(frame.author, frame.epoch);
  if (log?.isSuperseded) return state.ignore('superseded');
  if (log?.isRebuilding) return state.ignore('rebuilding');
  if (log !== undefined && frame.seq > log.limit) {
    return state.ignore(log.frozenAt === undefined ? 'removed' : 'frozen');
  }
  const problem = (log ?? new EpochLog(frame.author, frame.epoch, frame.key)).findProblem(frame);
  if (problem !== undefined) return answerProblem(state, log, frame, from, problem);
  const author = state.author(frame.author);
  const cost = frame.update.length + (log === undefined ? epochCostBytes : 0);
  const isHistory =
    isFetched && frame.at + Math.min(0, state.aheadMs) <= state.joinedAtMs + limits.clockSkewMs;
  if (!state.spend(author, cost, isHistory)) return state.ignore('over-quota');
  return append(state, author, log, frame, isHistory ? 'historyAllowance' : 'allowance');
}

function findWritePermission(state: ReplicaState, frame: Frame): 'yes' | 'no' | 'unknown' {
  const { membership } = state.components;
  const writes = membership.mayWrite(frame.author, frame.members);
  if (writes !== 'yes' || frame.key === undefined) return writes;
  return membership.maySign(frame.author, frame.key, frame.at);
}

function answerProblem(
  state: ReplicaState,
  log: EpochLog | undefined,
  frame: Frame,
  from: NodeId,
  problem: ChainProblem,
): undefined {
  if (problem === 'gap') {
    park(state, frame, from, 'gap');
    fetchChain(state, from, frame.author, frame.epoch, frame.seq - 1);
    return;
  }
  if (problem === 'conflict' || problem === 'broken-chain') {
    return suspectFork(state, log!, frame, from, problem);
  }
  return state.ignore(problem);
}

function append(
  state: ReplicaState,
  author: AuthorState,
  known: EpochLog | undefined,
  frame: Frame,
  bucket?: 'allowance' | 'historyAllowance',
): AuthorState | undefined {
  const log = known ?? state.createLog(frame.author, frame.epoch, frame.key);
  if (known === undefined) {
    log.cutAt = state.components.membership.cutAt(frame.author, frame.epoch);
    if (frame.seq > log.limit) return state.ignore('removed');
  }
  const slots = log.append(frame, state.pool);
  if (slots instanceof Refused) return state.ignore(`grammar-${slots.reason}`);
  if (known === undefined) author.epochs.set(log.epoch, log);
  state.effects.push(persistFrame(frame, state.components.hash));

  // The sizes of sealed texts are known only now. A debt delays the author's next frames.
  const textBytes = reportStubs(state, author, slots);
  if (bucket !== undefined) author[author[bucket] >= textBytes ? bucket : 'allowance'] -= textBytes;

  state.lastAt = Math.max(state.lastAt, frame.at);
  touch(state, log);
  state.reportChanges(author, slots);
  applyCheckpoints(state, author, log.epoch);
  return author;
}

/** Returns the size of the stubs' texts. */
function reportStubs(state: ReplicaState, { author }: AuthorState, slots: readonly Slot[]): number {
  const stubs = slots.filter(({ value }) => sealOf(value) !== undefined);
  if (stubs.length === 0) return 0;

  state.effects.push({ type: 'stubs-added', entries: stubs.map((slot) => ({ ...slot, author })) });
  return stubs.reduce((sum, { value }) => sum + sealOf(value)!.bytes, 0);
}

/** Applies the buffered frames that now continue the chain. */
function drain(state: ReplicaState, author: AuthorState, epoch: string): undefined {
  for (;;) {
    const log = author.epochs.get(epoch);
    const next = log === undefined ? undefined : author.parked?.get(`${epoch}/${log.seq + 1}`);
    if (next === undefined) return;
    unpark(state, author, next.frame);
    if (judge(state, next.frame, next.from) === undefined) return;
  }
}

/** Retries every buffered frame after a membership or attachment change. */
export function retryParked(state: ReplicaState): undefined {
  for (const author of [...state.authors.values()]) {
    const waiting = [...(author.parked?.values() ?? [])].sort((a, b) => a.frame.seq - b.frame.seq);
    for (const { frame, from } of waiting) {
      if (!author.parked?.has(`${frame.epoch}/${frame.seq}`)) continue;
      unpark(state, author, frame);
      admitFrame(state, frame, from);
    }
  }
}

/** Applies a frame from a local writer, whose permissions were checked when the frame was created. */
export function admitOwnFrame(state: ReplicaState, frame: Frame): ChainProblem | 'refused' | undefined {
  const log = state.log(frame.author, frame.epoch) ?? state.addLog(frame.author, frame.epoch, frame.key);
  const problem = log.isSuperseded || frame.seq > log.limit ? 'refused' : log.findProblem(frame);
  if (problem !== undefined) return problem;
  return append(state, state.author(frame.author), log, frame) === undefined ? 'refused' : undefined;
}
