/** Measures how fast received frames become queryable, compared with raw Yjs and with signature verification alone. */
import { verify } from 'node:crypto';
import * as Y from 'yjs';
import { medianOf } from '../../../analysis/statistics.ts';
import { rootName } from '../../../crdt/frames/index.ts';
import { createGraph, type Frame, type GraphView, queryGraph, sealFrame } from '../../../crdt/index.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import { spread } from '../report.ts';
import { benchClaimOf, hash, isContradiction, newReplica, type Signed } from './graph-workload.ts';

/**
 * Runs the full path of each frame: hash, verify, validate against chain and grammar, build the storage row, and update
 * the graph. It then queries one claim of the frame and all claims with the same subject and predicate. At the end it
 * lists all conflicts.
 *
 * The normal path opens no Yjs document. With `documents`, it also applies every update to one document per author, as
 * a node does on demand for editors, exports and audits.
 */
export function runOurs(
  frames: readonly Signed[],
  claimsPerFrame: number,
  documents?: Map<string, Y.Doc>,
): number {
  const replica = newReplica();
  const graph = createGraph();
  const startedAt = performance.now();
  for (let i = 0; i < frames.length; i++) {
    const { frame, writer } = frames[i]!;
    const sealed = sealFrame(frame, frame.sig, hash);
    if (!verify(null, sealed.signedBytes, writer.publicKey, sealed.sig))
      throw new Error('a frame does not verify');
    const input = { type: 'frame-received', atMs: frame.at, from: frame.author } as const;
    for (const effect of replica.step({ ...input, frame: sealed as Verified<Frame> })) {
      if (effect.type === 'view-changed')
        graph.step({ type: 'entries-changed', atMs: frame.at, changes: effect.changes });
      if (effect.type === 'ignored') throw new Error(effect.reason);
    }
    if (documents !== undefined) applyTo(documents, sealed);
    checkAnswers(graph.view, frame, (i + 1) * claimsPerFrame - 1);
  }
  checkConflicts(graph.view, frames.length * claimsPerFrame);
  return performance.now() - startedAt;
}

/** Checks the query results for claim `n`, the last of its frame, and for its subject. */
function checkAnswers(view: GraphView, frame: Frame, n: number): void {
  const { key, value } = benchClaimOf(n);
  const found = view.find(`${frame.author}/${key.slice(2)}`);
  const conflictCount = isContradiction(n) ? 1 : 0;
  if (found?.status !== 'hypothesis' || found.conflicts.length !== conflictCount)
    throw new Error(`the view does not answer for claim ${n}`);
  const said = queryGraph(view, { subject: String(value.subject), predicate: String(value.predicate) });
  if (said.length !== 1 + conflictCount) throw new Error(`the view does not know all of ${value.subject}`);
}

function checkConflicts(view: GraphView, claimCount: number): void {
  let expected = 0;
  for (let n = 0; n < claimCount; n++) if (isContradiction(n)) expected += 1;
  const open = view.listConflicts().filter((conflict) => conflict.status === 'open').length;
  if (open !== expected) throw new Error(`${open} of ${expected} conflicts are listed`);
}

/**
 * The baseline: applies the same updates to one Yjs document per author, with one SHA-256 and one signature check each.
 */
export function runFloor(frames: readonly Signed[]): number {
  const documents = new Map<string, Y.Doc>();
  const startedAt = performance.now();
  for (const { frame, writer } of frames) {
    hash(frame.signedBytes);
    if (!verify(null, frame.signedBytes, writer.publicKey, frame.sig))
      throw new Error('a frame does not verify');
    applyTo(documents, frame);
  }
  return performance.now() - startedAt;
}

function applyTo(documents: Map<string, Y.Doc>, frame: Frame): void {
  let doc = documents.get(frame.author);
  if (doc === undefined) {
    doc = new Y.Doc();
    doc.getMap(rootName);
    documents.set(frame.author, doc);
  }
  Y.applyUpdate(doc, frame.update);
}

export function runBareVerification(frames: readonly Signed[]): number {
  const startedAt = performance.now();
  for (const { frame, writer } of frames) verify(null, frame.signedBytes, writer.publicKey, frame.sig);
  return performance.now() - startedAt;
}

export interface RateComparison {
  /** Per second, the median of all pairs. */
  readonly ours: number;
  readonly theirs: number;
  readonly ratio: number;
  readonly ratioSpread: number;
}

/** `count` per second of both sides, and the ratio, over interleaved pairs after one that warms up. */
export function compareRates(
  pairCount: number,
  count: number,
  sides: { readonly ours: () => number; readonly theirs: () => number },
): RateComparison {
  const rates: { ours: number[]; theirs: number[]; ratio: number[] } = { ours: [], theirs: [], ratio: [] };
  for (let i = 0; i <= pairCount; i++) {
    // Alternate which side runs first.
    let [a, b] = [0, 0];
    if (i % 2 === 0) {
      a = sides.ours();
      b = sides.theirs();
    } else {
      b = sides.theirs();
      a = sides.ours();
    }
    if (i === 0) continue;
    rates.ours.push((count / a) * 1_000);
    rates.theirs.push((count / b) * 1_000);
    rates.ratio.push(b / a);
  }
  return {
    ours: medianOf(rates.ours),
    theirs: medianOf(rates.theirs),
    ratio: medianOf(rates.ratio),
    ratioSpread: spread(rates.ratio),
  };
}
