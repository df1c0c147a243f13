/**
 * Handles equivocation: two frames by one author at the same chain position. Both are stored as a verifiable proof,
 * which is published once. Every replica freezes the epoch at the last frame that the branches share. Earlier entries
 * stay and are flagged as written by an equivocating author.
 */
import type { NodeId } from '../../protocol/brand.ts';
import { toCanonicalJson } from '../../protocol/signing/canonical.ts';
import { type ForkProof, proveFork, toForkProofRecord } from '../frames/fork-proof.ts';
import type { Frame } from '../frames/frame.ts';
import { type EpochLog, logId } from './epoch-log.ts';
import { frameBucket, frameRowKey, frameRowRange, proofBucket, readRow } from './frame-rows.ts';
import { dropParked } from './parked-frames.ts';
import { epochCostBytes, type ReplicaState } from './replica-state.ts';
import { requestRange, touch } from './sync.ts';

/** Number of frames requested at a time while searching for the point where two branches diverge. */
const searchFrames = 64;
/** Rows read in one go while an epoch is rebuilt. */
const rebuildRows = 512;

/**
 * Handles a frame that conflicts with the chain. It is either the fork point, or the sender is asked for earlier
 * frames.
 */
export function suspectFork(
  state: ReplicaState,
  log: EpochLog,
  frame: Frame,
  from: NodeId,
  problem: 'conflict' | 'broken-chain',
): undefined {
  const isRoot = problem === 'conflict' && (frame.seq === 0 || log.hasName(frame.seq - 1, frame.prev));
  if (isRoot) return proveWithOwn(state, log, frame);
  requestRange(state, from, log.author, log.epoch, Math.max(0, frame.seq - searchFrames), frame.seq - 1);
  state.ignore('fork-suspected');
}

function proveWithOwn(state: ReplicaState, log: EpochLog, frame: Frame): undefined {
  const { mesh, space } = state.settings;
  const range = frameRowRange(space, log.author, log.epoch, frame.seq, frame.seq);
  state.load(frameBucket, range, 1, (rows) => {
    const own = rows[0] === undefined ? undefined : readRow(rows[0], mesh, space, state.components.hash);
    const proof = own === undefined ? undefined : proveFork(own, frame);
    if (proof === undefined) state.ignore('fork-without-own-frame');
    else admitForkProof(state, proof, true);
  });
}

/** Freezes an epoch based on a local or received proof. `isNews` means that other replicas may not have it yet. */
export function admitForkProof(state: ReplicaState, proof: ForkProof, isNews: boolean): undefined {
  const { author, epoch, seq, key, mesh, space } = proof.left;
  if (mesh !== state.settings.mesh || space !== state.settings.space) return state.ignore('wrong-space');
  if (!state.components.membership.isKnown(author)) return state.ignore('unknown-author');
  let log = state.log(author, epoch);
  const known = state.authors.get(author)?.proofs?.get(epoch);
  if (known !== undefined && known.left.seq <= seq) return state.ignore('known-fork');
  if (log === undefined) {
    if (!state.spend(state.author(author), epochCostBytes)) return state.ignore('over-quota');
    log = state.addLog(author, epoch, key);
  }
  log.frozenAt = seq - 1;
  state.addProof(proof);
  const value = toCanonicalJson(toForkProofRecord(proof));
  state.effects.push({
    type: 'persist',
    bucket: proofBucket,
    key: `${space}/${logId(author, epoch)}`,
    value,
  });
  state.effects.push({ type: 'frozen', author, epoch, seq: seq - 1, proof });
  if (isNews) state.effects.push({ type: 'publish-proof', proof });
  dropParked(state, log);
  shortenChain(state, log);
  touch(state, log);
}

/** Truncates a chain to its last valid frame, and rebuilds its index from the store. */
export function shortenChain(state: ReplicaState, log: EpochLog): undefined {
  if (log.seq <= log.limit || log.isSuperseded) return;
  const { space } = state.settings;
  const { author, epoch, seq, limit } = log;
  for (let gone = limit + 1; gone <= seq; gone++) {
    state.effects.push({
      type: 'persist',
      bucket: frameBucket,
      key: frameRowKey(space, author, epoch, gone),
      value: null,
    });
  }
  const fresh = state.createLog(author, epoch, log.key);
  fresh.frozenAt = log.frozenAt;
  fresh.cutAt = log.cutAt;
  log.isRebuilding = true;
  rebuild(state, log, fresh);
}

function rebuild(state: ReplicaState, log: EpochLog, fresh: EpochLog): undefined {
  const { mesh, space } = state.settings;
  const { author, epoch } = log;
  if (fresh.seq >= fresh.limit) return replace(state, log, fresh);
  const to = Math.min(fresh.limit, fresh.seq + rebuildRows);
  state.load(frameBucket, frameRowRange(space, author, epoch, fresh.seq + 1, to), rebuildRows, (rows) => {
    let isBroken = rows.length === 0;
    for (const row of rows) {
      const frame = readRow(row, mesh, space, state.components.hash);
      isBroken ||= frame === undefined || fresh.findProblem(frame) !== undefined;
      if (!isBroken) fresh.append(frame!, state.pool);
    }
    if (isBroken) replace(state, log, fresh);
    else rebuild(state, log, fresh);
  });
}

function replace(state: ReplicaState, log: EpochLog, fresh: EpochLog): undefined {
  const author = state.author(log.author);
  if (author.epochs.get(log.epoch) !== log) return void fresh.stored?.delete();
  // A lower proof or an earlier cut may have come in meanwhile.
  fresh.frozenAt = log.frozenAt;
  fresh.cutAt = log.cutAt;
  author.epochs.set(log.epoch, fresh);
  touch(state, fresh);
  const emptied = [...log.index.entries()].map(
    (slot) => fresh.index.slot(slot.key) ?? { ...slot, value: undefined },
  );
  log.stored?.delete();
  state.reportChanges(author, emptied);
  shortenChain(state, fresh);
}
