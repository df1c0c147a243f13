/**
 * Anti-entropy between replicas. They compare {author, epoch, seq, head hash}, never untrusted Yjs state vectors. An
 * equal seq with a different hash reveals a fork. Missing ranges are transferred in size-limited pages.
 */

import type { Did, NodeId } from '../../protocol/brand.ts';
import { compareText, toHex, utf8 } from '../../protocol/bytes.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import type { StoredRow } from '../../protocol/ports.ts';
import type { Frame } from '../frames/frame.ts';
import { encodeRun } from '../frames/frame-run.ts';
import { sealsIn } from '../texts/seal.ts';
import { fetchChain, rangesMax, sendRequest, skipsComparison, sweepDownloads } from './catch-up.ts';
import { type EpochLog, logId } from './epoch-log.ts';
import { frameBucket, frameRowRange, readRow } from './frame-rows.ts';
import { type ReplicaState, wantedMax } from './replica-state.ts';
import type { Head, RangeRequest, ReplicaSummary } from './replica-types.ts';

export const summaryTimer = 'replica-summary';
/** The backoff stops growing after this many unchanged rounds. */
const quietRoundsMax = 16;
/** Chains are bucketed by the first byte of a hash of author and epoch. */
export const bucketCount = 256;
/** With at most this many chains, a differing root digest is answered with all heads instead of bucket digests. */
const fewLogs = 32;
/** Heads in one message: about 14 kB. */
export const headsMax = 64;
/** A peer's report of more frames counts for this long. Heuristic: several anti-entropy rounds. */
const offerLifeMs = 15_000;
/** Rows read for one page. */
const pageRowsMax = 512;
/** Checkpoints sent in reply to one head. */
const pageCheckpointsMax = 64;

/** Invalidates the digests that cover a changed chain, and schedules a summary soon. */
export function touch(state: ReplicaState, log: EpochLog): undefined {
  state.digests[bucketOf(state, log)] = undefined;
  state.rootDigest = undefined;
  scheduleSummary(state);
}

function bucketOf(state: ReplicaState, log: EpochLog): number {
  log.bucket ??= state.components.hash(utf8(logId(log.author, log.epoch)))[0]!;
  return log.bucket;
}

function isTold(log: EpochLog): boolean {
  return !log.isSuperseded && !log.isRebuilding && (log.seq >= 0 || log.frozenAt !== undefined);
}

function headOf(log: EpochLog): Head {
  const { author, epoch, seq } = log;
  const head = { author, epoch, seq, hash: seq < 0 ? '' : log.head };
  return log.frozenAt === undefined ? head : { ...head, isFrozen: true };
}

/** Heads by bucket, each in an order that is the same everywhere. A bucket without any is absent. */
function headsByBucket(state: ReplicaState): Buckets {
  const buckets = new Map<number, Head[]>();
  for (const author of state.authors.values()) {
    for (const log of author.epochs.values()) {
      if (!isTold(log)) continue;
      const bucket = bucketOf(state, log);
      const heads = buckets.get(bucket);
      if (heads === undefined) buckets.set(bucket, [headOf(log)]);
      else heads.push(headOf(log));
    }
  }
  for (const heads of buckets.values()) {
    if (heads.length > 1) {
      heads.sort((a, b) => compareText(a.author, b.author) || compareText(a.epoch, b.epoch));
    }
  }
  return buckets;
}

type Buckets = ReadonlyMap<number, readonly Head[]>;

const noHeads: readonly Head[] = [];

function digestsOf(state: ReplicaState, buckets: Buckets): string[] {
  for (let i = 0; i < bucketCount; i++) bucketDigestOf(state, buckets, i);
  return state.digests as string[];
}

function bucketDigestOf(state: ReplicaState, buckets: Buckets, bucket: number): string {
  const known = state.digests[bucket];
  if (known !== undefined) return known;
  const heads = buckets.get(bucket);
  const digest = heads === undefined ? digestOfNothing(state) : digestOf(state, JSON.stringify(heads));
  state.digests[bucket] = digest;
  return digest;
}

function digestOfNothing(state: ReplicaState): string {
  state.emptyDigest ??= digestOf(state, JSON.stringify(noHeads));
  return state.emptyDigest;
}

function digestOf(state: ReplicaState, text: string): string {
  return toHex(state.components.hash(utf8(text))).slice(0, 32);
}

/**
 * Returns the root digest. It covers only the non-empty buckets with their indexes, since most are empty in a small
 * space.
 */
function rootDigestOf(state: ReplicaState): string {
  if (state.rootDigest !== undefined) return state.rootDigest;
  const buckets = headsByBucket(state);
  const filled = [...buckets.keys()].sort((a, b) => a - b);
  const digests = filled.map((bucket) => `${bucket} ${bucketDigestOf(state, buckets, bucket)}`);
  state.rootDigest = digestOf(state, digests.join('\n'));
  return state.rootDigest;
}

/**
 * Starts an anti-entropy round. The interval backs off exponentially while all replicas agree.
 * @see Levis et al. 2004, "Trickle: A Self-Regulating Algorithm for Code Propagation and Maintenance"
 */
export function sendSummary(state: ReplicaState): undefined {
  dropStaleRequests(state);
  // Rounds that are already backed off keep their full fan-out.
  const heardCount = state.quietRounds === 0 ? state.heardCount : 0;
  if (!skipsComparison(state)) {
    state.effects.push({ type: 'send-summary', summary: summarize(state), heardCount });
  }
  state.heardCount = 0;
  const { summaryIntervalMs, summaryIntervalMaxMs } = state.settings;
  setSummaryTimer(state, Math.min(summaryIntervalMaxMs, summaryIntervalMs * 2 ** state.quietRounds));
  state.quietRounds = Math.min(state.quietRounds + 1, quietRoundsMax);
}

/** Resets the backoff after a change, so that a summary is sent within one interval. */
function scheduleSummary(state: ReplicaState): undefined {
  state.quietRounds = 0;
  const { summaryIntervalMs } = state.settings;
  // A replica sends no summary until it has read all its stored frames.
  if (state.isReady && state.summaryDueAtMs > state.atMs + summaryIntervalMs) {
    setSummaryTimer(state, summaryIntervalMs);
  }
}

function setSummaryTimer(state: ReplicaState, inMs: number): undefined {
  state.summaryDueAtMs = state.atMs + inMs;
  state.effects.push({ type: 'set-timer', timer: summaryTimer, dueAtMs: state.summaryDueAtMs });
}

/** Returns the root summary that opens a round. Its digest is recomputed only after a chain has changed. */
export function summarize(state: ReplicaState): ReplicaSummary {
  return { kind: 'root', space: state.settings.space, digest: rootDigestOf(state) };
}

export function compareSummary(state: ReplicaState, summary: ReplicaSummary, from: NodeId): undefined {
  const { space } = state.settings;
  if (summary.space !== space) return state.ignore('wrong-space');
  if (summary.kind === 'root') {
    state.heardCount += 1;
    if (summary.digest === rootDigestOf(state)) return state.ignore('in-step');
    scheduleSummary(state);
    if (skipsComparison(state, from)) return state.ignore('catching-up');
  }
  const buckets = headsByBucket(state);
  if (summary.kind === 'heads') return compareHeads(state, summary, from, buckets);
  if (summary.kind === 'root') {
    state.effects.push({ type: 'send-summary', to: from, summary: answerRoot(state, buckets) });
    return;
  }
  const digests = digestsOf(state, buckets);
  const differing = digests.flatMap((digest, i) => (digest === summary.digests[i] ? [] : [i]));
  if (differing.length === 0) return state.ignore('in-step');
  for (const message of packHeads(summary.space, buckets, differing)) {
    state.effects.push({ type: 'send-summary', to: from, summary: message });
  }
}

/** Heads when there are few, digests of all buckets otherwise. */
function answerRoot(state: ReplicaState, buckets: Buckets): ReplicaSummary {
  const { space } = state.settings;
  let count = 0;
  for (const heads of buckets.values()) count += heads.length;
  if (count > fewLogs) return { kind: 'buckets', space, digests: [...digestsOf(state, buckets)] };
  const filled = [...buckets.keys()].sort((a, b) => a - b);
  const heads = filled.flatMap((bucket) => buckets.get(bucket)!);
  return { kind: 'heads', space, buckets: 'all', heads, isReply: false };
}

/** Packs whole buckets into messages. An oversized bucket is split into messages that do not claim to be complete. */
function packHeads(space: string, buckets: Buckets, wanted: readonly number[]): ReplicaSummary[] {
  const messages: ReplicaSummary[] = [];
  let named: number[] = [];
  let heads: Head[] = [];
  const flush = () => {
    if (named.length > 0) messages.push({ kind: 'heads', space, buckets: named, heads, isReply: false });
    named = [];
    heads = [];
  };
  for (const bucket of wanted) {
    const own = buckets.get(bucket) ?? noHeads;
    if (heads.length + own.length > headsMax) flush();
    if (own.length <= headsMax) {
      named.push(bucket);
      heads.push(...own);
      continue;
    }
    for (let at = 0; at < own.length; at += headsMax) {
      messages.push({
        kind: 'heads',
        space,
        buckets: [],
        heads: own.slice(at, at + headsMax),
        isReply: false,
      });
    }
  }
  flush();
  return messages;
}

type HeadsSummary = Extract<ReplicaSummary, { kind: 'heads' }>;

function compareHeads(state: ReplicaState, summary: HeadsSummary, from: NodeId, buckets: Buckets): undefined {
  const before = state.effects.length;
  const answer: Head[] = [];
  const named = new Set<string>();
  for (const head of summary.heads) {
    named.add(logId(head.author, head.epoch));
    compareHead(state, head, from, answer);
  }
  const complete = summary.buckets === 'all' ? buckets.keys() : new Set(summary.buckets);
  for (const bucket of complete) {
    for (const head of buckets.get(bucket) ?? noHeads) {
      if (!named.has(logId(head.author, head.epoch))) reportMissingChain(state, head, from, answer);
    }
  }
  if (!summary.isReply) {
    for (let at = 0; at < answer.length; at += headsMax) {
      const heads = answer.slice(at, at + headsMax);
      const reply: ReplicaSummary = {
        kind: 'heads',
        space: summary.space,
        buckets: [],
        heads,
        isReply: true,
      };
      state.effects.push({ type: 'send-summary', to: from, summary: reply });
    }
  }
  if (state.effects.length === before) state.ignore('in-step');
}

/** Reports a chain that the peer lacks. For an entirely invalid chain, only its fork proof is sent. */
function reportMissingChain(state: ReplicaState, head: Head, to: NodeId, answer: Head[]): undefined {
  const proof = state.author(head.author).proofs?.get(head.epoch);
  if (proof !== undefined && head.seq < 0) state.effects.push({ type: 'publish-proof', proof, to });
  else answer.push(head);
}

/**
 * Compares one chain's head. Requests the frames that the peer has in addition, and reports the frames that the
 * peer lacks.
 */
function compareHead(state: ReplicaState, head: Head, from: NodeId, answer: Head[]): undefined {
  const { author, epoch, seq } = head;
  const log = state.log(author, epoch);
  if (log === undefined) {
    if (!state.components.membership.isKnown(author)) return;
    // The chain is frozen before its first frame. Replying with an unfrozen head makes the peer send the proof.
    if (head.isFrozen && seq < 0) answer.push({ author, epoch, seq, hash: '' });
    noteOffer(state, head);
    return fetchChain(state, from, author, epoch, seq);
  }
  if (log.isRebuilding) return;
  if (log.isSuperseded) return sendCheckpoints(state, log, from);
  log.offeredSeq = Math.max(log.offeredSeq, seq);
  const proof = state.author(author).proofs?.get(epoch);
  if (proof !== undefined && (seq > log.limit || head.isFrozen === undefined)) {
    state.effects.push({ type: 'publish-proof', proof, to: from });
    return;
  }
  if (head.isFrozen && (log.frozenAt === undefined || log.seq > seq)) answer.push(headOf(log));
  if (seq > log.seq) {
    noteOffer(state, head);
    return fetchChain(state, from, author, epoch, seq);
  }
  if (seq >= 0 && !log.hasName(seq, head.hash)) {
    answer.push(headOf(log));
    return requestRange(state, from, author, epoch, Math.max(0, seq - 63), seq);
  }
  if (seq < log.seq) answer.push(headOf(log));
}

function noteOffer(state: ReplicaState, { author, epoch, seq }: Head): undefined {
  const id = logId(author, epoch);
  const known = state.offered.get(id);
  const mayKeep = known === undefined ? state.offered.size < wantedMax : seq >= known.seq;
  if (mayKeep) {
    state.offered.set(id, { author, epoch, seq, atMs: state.atMs });
  }
}

/** Counts the frames that peers have reported and this replica lacks. The reports are unsigned, so this is only a hint. */
export function countMissing(state: ReplicaState): number {
  let count = 0;
  for (const { author, epoch, seq } of state.offered.values()) {
    const log = state.log(author, epoch);
    if (log?.isSuperseded !== true) count += Math.max(0, Math.min(seq, log?.limit ?? seq) - (log?.seq ?? -1));
  }
  return count;
}

/**
 * A peer that has missed several compactions needs every checkpoint up to an epoch that is still served. The peer
 * names the same head until it has all these checkpoints, and gets the next page each time.
 */
function sendCheckpoints(state: ReplicaState, log: EpochLog, to: NodeId): undefined {
  const { checkpoints } = state.author(log.author);
  const cursors = state.checkpointCursors;
  const name = `${to} ${logId(log.author, log.epoch)}`;
  const sent = new Set(
    state.effects.flatMap((effect) => (effect.type === 'send-checkpoint' ? effect.checkpoint : [])),
  );

  let epoch = cursors.get(name) ?? log.epoch;
  cursors.delete(name);
  for (let count = 0; count < pageCheckpointsMax; count++) {
    const checkpoint = checkpoints?.get(epoch);
    if (checkpoint === undefined) return;

    const isFollowUp = epoch !== log.epoch;
    if (!isFollowUp || !sent.has(checkpoint)) {
      state.effects.push({ type: 'send-checkpoint', checkpoint, to, isFollowUp });
    }
    epoch = checkpoint.next.epoch;
  }

  cursors.set(name, epoch);
  evictOldest(cursors, wantedMax);
}

/** Requests frames in search of a fork, unless that request is pending. After half its timeout, other peers may be asked too. */
export function requestRange(
  state: ReplicaState,
  to: NodeId,
  author: Did,
  epoch: string,
  fromSeq: number,
  toSeq: number,
): undefined {
  if (toSeq < fromSeq) return;
  const id = logId(author, epoch);
  const open = state.wanted.get(id);
  const { requestTimeoutMs } = state.settings;
  const isOpen = open !== undefined && open.dueAtMs > state.atMs && open.fromSeq === fromSeq;
  // Ask another peer once half the timeout has passed. A peer that always offers first but never delivers
  // would otherwise be the only one asked.
  if (isOpen && (open.from === to || open.dueAtMs - state.atMs > requestTimeoutMs / 2)) return;
  if (open === undefined && state.wanted.size >= wantedMax) return state.ignore('too-many-requests');
  if (!isOpen) state.wanted.set(id, { from: to, fromSeq, dueAtMs: state.atMs + requestTimeoutMs });
  sendRequest(state, to, { author, epoch, fromSeq, toSeq });
}

/** Answer a peer's request: one page for each range. */
export function serveRanges(state: ReplicaState, ranges: readonly RangeRequest[], to: NodeId): undefined {
  let served = 0;
  for (const range of ranges.slice(0, rangesMax)) {
    const log = state.log(range.author, range.epoch);
    const toSeq = Math.min(range.toSeq, log?.seq ?? -1);
    const isValidRange = range.fromSeq >= 0 && range.fromSeq <= toSeq;
    if (log === undefined || log.isSuperseded || log.isRebuilding || !isValidRange) continue;
    served += 1;
    const rows = frameRowRange(state.settings.space, range.author, range.epoch, range.fromSeq, toSeq);
    state.load(frameBucket, rows, pageRowsMax, (found) => sendPage(state, log, found, toSeq, to));
  }
  if (served === 0) state.ignore('nothing-to-send');
}

function sendPage(
  state: ReplicaState,
  log: EpochLog,
  rows: readonly StoredRow[],
  toSeq: number,
  to: NodeId,
): undefined {
  const { mesh, space, pageBytesMax } = state.settings;
  const frames: Frame[] = [];
  let bytes = 64;
  for (const row of rows) {
    const frame = readRow(row, mesh, space, state.components.hash);
    bytes += row.value.length;
    for (const seal of frame === undefined ? [] : sealsIn(frame)) bytes += seal.bytes;
    if (frames.length > 0 && bytes > pageBytesMax) break;

    const isNext = frame !== undefined && (frames.length === 0 || frame.seq === frames.at(-1)!.seq + 1);
    // Stop at a corrupt row. This replica repairs it when it next loads its store.
    if (!isNext) {
      state.components.chains?.distrust();
      break;
    }
    frames.push(frame);
  }
  if (frames.length === 0) return state.ignore('nothing-to-send');
  const page = { space, author: log.author, epoch: log.epoch, run: encodeRun(frames) };
  state.effects.push({ type: 'send-page', to, page: { ...page, hasMore: frames.at(-1)!.seq < toSeq } });
}

/** Requests the next page of a search for a fork. */
export function continueRange(
  state: ReplicaState,
  frames: readonly Frame[],
  hasMore: boolean,
  from: NodeId,
): undefined {
  const last = frames.at(-1)!;
  const id = logId(last.author, last.epoch);
  if (state.wanted.get(id)?.fromSeq !== frames[0]!.seq) return;

  state.wanted.delete(id);
  const log = state.log(last.author, last.epoch);
  if (!hasMore || log === undefined || log.seq < last.seq || last.seq >= log.limit) return;
  requestRange(state, from, last.author, last.epoch, last.seq + 1, Math.min(last.seq + 4_096, log.limit));
}

/** Drops timed-out requests. The next summary from any peer triggers them again. */
function dropStaleRequests(state: ReplicaState): undefined {
  for (const [id, wanted] of [...state.wanted]) if (wanted.dueAtMs <= state.atMs) state.wanted.delete(id);
  sweepDownloads(state);

  // A long download gets no new reports.
  if ([...state.downloads.values()].some(({ requests }) => requests.size > 0)) return;
  for (const [id, { atMs }] of state.offered) if (atMs + offerLifeMs <= state.atMs) state.offered.delete(id);
}
