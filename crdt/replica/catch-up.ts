/**
 * Fetches the frames that peers have and this replica lacks. Each peer has a window of requested frames, which grows
 * until its replies begin to queue. So the line stays busy, and other messages wait only briefly behind the pages.
 *
 * @see Shalunov et al., "Low Extra Delay Background Transport (LEDBAT)", RFC 6817
 */
import type { Did, NodeId } from '../../protocol/brand.ts';
import type { Frame } from '../frames/frame.ts';
import { logId } from './epoch-log.ts';
import type { Download, OpenRequest, ReplicaState } from './replica-state.ts';
import type { RangeRequest } from './replica-types.ts';

/** Ranges one request may name. */
export const rangesMax = 64;
const windowFrames = { min: 16, first: 64, max: 2_048 };
/** The delay that pages may add to the fastest reply seen. */
const queueingMs = 200;
/** A full page arrives within this time at 32 kbit/s. */
const timeoutMaxMs = 16_000;
/** Chains that wait for one peer. The next summary names those that did not fit. */
const backlogMax = 16_384;
/** The longest time for which a download suspends the comparison of summaries. */
const busyMaxMs = 30_000;

/** Fetches a chain from a peer up to `toSeq`, as soon as the peer's window has room. */
export function fetchChain(
  state: ReplicaState,
  from: NodeId,
  author: Did,
  epoch: string,
  toSeq: number,
): undefined {
  const id = logId(author, epoch);
  const download = state.downloads.get(from) ?? openDownload(state, from);
  const known = download.backlog.get(id);
  if (known === undefined && download.backlog.size >= backlogMax) return state.ignore('too-many-requests');

  const chain = { author, epoch, toSeq: Math.max(toSeq, known?.toSeq ?? -1) };
  dropOverdue(state, download);
  download.backlog.set(id, chain);
  requestNext(state, download, id);
}

function openDownload(state: ReplicaState, from: NodeId): Download {
  const download: Download = {
    from,
    backlog: new Map(),
    requests: new Map(),
    window: windowFrames.first,
    fastestMs: Number.POSITIVE_INFINITY,
    timeoutMs: state.settings.requestTimeoutMs,
    hasTimedOut: false,
    comparedAtMs: state.atMs,
    usedAtMs: state.atMs,
  };
  state.downloads.set(from, download);
  return download;
}

/** Requests the next frames of a chain, if it needs any. Returns false if the window is full. */
function requestNext(state: ReplicaState, download: Download, id: string): boolean {
  const { author, epoch, toSeq } = download.backlog.get(id)!;
  const log = state.log(author, epoch);
  const fromSeq = (log?.seq ?? -1) + 1;
  const missingCount = Math.min(toSeq, log?.limit ?? toSeq) - fromSeq + 1;
  if (missingCount <= 0 || log?.isSuperseded) {
    download.backlog.delete(id);
    return true;
  }

  if (download.requests.get(id)?.fromSeq === fromSeq || isAskedElsewhere(state, id, fromSeq)) return true;

  // Two requests share the window, so that one page travels while the next is requested.
  const share = download.backlog.size > 1 ? download.window / 2 : download.window;
  const count = Math.min(missingCount, Math.floor(share));
  if (download.requests.size >= rangesMax || countRequested(download) >= 0.75 * download.window) return false;

  download.requests.set(id, {
    fromSeq,
    count,
    sentAtMs: state.atMs,
    dueAtMs: state.atMs + download.timeoutMs,
  });
  download.usedAtMs = state.atMs;
  sendRequest(state, download.from, { author, epoch, fromSeq, toSeq: fromSeq + count - 1 });
  return true;
}

function countRequested({ requests }: Download): number {
  let count = 0;
  for (const request of requests.values()) count += request.count;
  return count;
}

/** A request excludes other peers for half its timeout. Otherwise a peer that never delivers could be the only one asked. */
function isAskedElsewhere(state: ReplicaState, id: string, fromSeq: number): boolean {
  let firstAtMs = Number.POSITIVE_INFINITY;
  for (const { requests, timeoutMs } of state.downloads.values()) {
    const request = requests.get(id);
    if (request?.fromSeq === fromSeq && request.dueAtMs > state.atMs) {
      firstAtMs = Math.min(firstAtMs, request.sentAtMs + timeoutMs / 2);
    }
  }
  return Number.isFinite(firstAtMs) && state.atMs < firstAtMs;
}

/** Sends a range request, in one message with the previous ones if possible. */
export function sendRequest(state: ReplicaState, to: NodeId, range: RangeRequest): undefined {
  const last = state.effects.at(-1);
  if (last?.type === 'request-range' && last.to === to && last.ranges.length < rangesMax) {
    state.effects[state.effects.length - 1] = { ...last, ranges: [...last.ranges, range] };
  } else {
    state.effects.push({ type: 'request-range', to, ranges: [range] });
  }
}

/** Continues a download after the frames of a page have been applied. A repeated page starts no request. */
export function continueDownload(state: ReplicaState, frames: readonly Frame[], from: NodeId): undefined {
  const download = state.downloads.get(from);
  if (download === undefined) return;

  const { author, epoch, seq } = frames[0]!;
  const id = logId(author, epoch);
  const request = download.requests.get(id);
  if (request?.fromSeq !== seq) {
    // The page was late, and not lost.
    if (download.hasTimedOut) download.timeoutMs = Math.min(timeoutMaxMs, 2 * download.timeoutMs);
    download.hasTimedOut = false;
    return;
  }

  adaptWindow(state, download, request);
  download.requests.delete(id);

  // Refused frames are not requested again before the next summary.
  const isApplied = (state.log(author, epoch)?.seq ?? -1) >= frames.at(-1)!.seq;
  if (!isApplied) download.backlog.delete(id);

  for (const other of download.requests.values()) {
    other.dueAtMs = Math.min(other.sentAtMs + timeoutMaxMs, state.atMs + download.timeoutMs);
  }
  for (const next of download.backlog.keys()) if (!requestNext(state, download, next)) break;
}

function adaptWindow(state: ReplicaState, download: Download, request: OpenRequest): undefined {
  const tookMs = state.atMs - request.sentAtMs;
  download.fastestMs = Math.min(download.fastestMs, tookMs);

  const timeoutMs = Math.max(state.settings.requestTimeoutMs, 3 * tookMs, 0.9 * download.timeoutMs);
  download.timeoutMs = Math.min(timeoutMaxMs, timeoutMs);

  const headroom = Math.max(-1, 1 - (tookMs - download.fastestMs) / queueingMs);
  const isLimiting = 2 * countRequested(download) >= download.window;
  if (headroom > 0 && !isLimiting) return;

  const window = download.window + (headroom * request.count) / 2;
  download.window = Math.max(windowFrames.min, Math.min(windowFrames.max, window));
}

function dropOverdue(state: ReplicaState, download: Download): undefined {
  for (const [id, { dueAtMs }] of download.requests) {
    if (dueAtMs > state.atMs) continue;
    download.requests.delete(id);
    download.backlog.delete(id);
    download.hasTimedOut = true;
  }
}

/** Drops timed-out requests and idle downloads. The next summary from any peer starts them again. */
export function sweepDownloads(state: ReplicaState): undefined {
  for (const download of state.downloads.values()) {
    dropOverdue(state, download);
    if (state.atMs - download.usedAtMs > timeoutMaxMs) state.downloads.delete(download.from);
  }
}

/**
 * Whether to skip a comparison of summaries, because a download from `from`, or from any peer, has many chains left.
 * Each comparison would list them all again.
 */
export function skipsComparison(state: ReplicaState, from?: NodeId): boolean {
  for (const download of state.downloads.values()) {
    const isBusy = download.backlog.size > rangesMax && download.requests.size > 0;
    if (!isBusy || (from !== undefined && from !== download.from)) continue;
    if (state.atMs - download.comparedAtMs < busyMaxMs) return true;
    download.comparedAtMs = state.atMs;
  }
  return false;
}
