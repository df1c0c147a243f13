/**
 * Loads a replica from the store: fork proofs, checkpoints and writer markers first, then all frames in chain order. A
 * corrupt or out-of-sequence row ends its chain. The rest of that chain is deleted and fetched again from peers.
 * With a `ChainStore`, only the frames that it lacks are read.
 */

import type { Did } from '../../protocol/brand.ts';
import type { StoredRow } from '../../protocol/ports.ts';
import { Refused } from '../frames/byte-reader.ts';
import { applyCheckpoints, storeCheckpoint } from './checkpoints.ts';
import { EpochLog } from './epoch-log.ts';
import { shortenChain } from './forks.ts';
import {
  checkpointBucket,
  frameBucket,
  frameRowKey,
  parseRow,
  proofBucket,
  readCheckpointRow,
  readProofRow,
  readRow,
  readRowKey,
  spaceRange,
  writerBucket,
} from './frame-rows.ts';
import type { ReplicaState } from './replica-state.ts';
import { touch } from './sync.ts';

/** Rows read in one go. */
const bootRows = 2_000;
/** With an index on disk, the decoded rows are most of the memory that a start needs. */
const storedBootRows = 128;
const allRows = Number.MAX_SAFE_INTEGER;

/** Read the store, then call `ready`. */
export function loadAll(state: ReplicaState, ready: () => undefined): undefined {
  const range = spaceRange(state.settings.space);
  restoreChains(state);
  state.load(proofBucket, range, allRows, (proofs) => {
    for (const row of proofs) loadProof(state, row);
    state.load(checkpointBucket, range, allRows, (checkpoints) => {
      for (const row of checkpoints) loadCheckpoint(state, row);
      state.load(writerBucket, range, allRows, (markers) => {
        for (const row of markers) loadMarker(state, row);
        loadFrames(state, range, state.components.chains === undefined ? bootRows : 1, ready);
      });
    });
  });
}

function restoreChains(state: ReplicaState): undefined {
  const { chains, membership } = state.components;
  if (chains === undefined) return;

  for (const stored of chains.list()) {
    const { author, epoch, key, lastAt, isSuperseded } = stored.state!;
    const known = state.author(author);
    if (isSuperseded) {
      known.replaced ??= new Set();
      known.replaced.add(epoch);
      continue;
    }

    const log = new EpochLog(author, epoch, key, stored);
    log.cutAt = membership.cutAt(author, epoch);
    known.epochs.set(epoch, log);
    state.lastAt = Math.max(state.lastAt, lastAt);
  }

  for (const slot of chains.residentSlots()) state.reportChanges(state.author(slot.author), [slot]);
}

function loadFrames(
  state: ReplicaState,
  range: readonly [string, string],
  limit: number,
  ready: () => undefined,
): undefined {
  state.load(frameBucket, range, limit, (rows) => {
    for (const row of rows) {
      const next = skipIndexed(state, row);
      if (next !== undefined) return loadFrames(state, [next, range[1]], 1, ready);
      loadFrame(state, row);
    }

    if (rows.length >= limit) {
      return loadFrames(
        state,
        [`${rows.at(-1)!.key}\0`, range[1]],
        limit === bootRows ? limit : Math.min(storedBootRows, 8 * limit),
        ready,
      );
    }

    for (const author of state.authors.values()) {
      for (const epoch of [...(author.unapplied?.keys() ?? [])]) applyCheckpoints(state, author, epoch);
      for (const log of author.epochs.values()) shortenChain(state, log);
    }
    ready();
  });
}

/** For a row that is already indexed, returns the next key that may not be. */
function skipIndexed(state: ReplicaState, row: StoredRow): string | undefined {
  const { space } = state.settings;
  const { author, epoch, seq } = readRowKey(row.key);
  const log = state.log(author, epoch);
  if (log?.isSuperseded) return spaceRange(`${space}/${author}/${epoch}`)[1];
  if (log?.stored === undefined) return undefined;

  return seq <= log.seq ? frameRowKey(space, author, epoch, log.seq + 1) : undefined;
}

function loadFrame(state: ReplicaState, row: StoredRow): undefined {
  const { mesh, space } = state.settings;
  const { author, epoch } = readRowKey(row.key);
  const frame = readRow(row, mesh, space, state.components.hash);
  const known = state.log(author, epoch);
  const log = known ?? state.createLog(author, epoch, frame?.key);
  if (known?.seq === -1 && frame !== undefined && known.key !== frame.key) {
    return dropRow(state, row, 'other-key');
  }
  if (frame === undefined) return dropRow(state, row, 'torn-row');
  if (log.findProblem(frame) !== undefined || frame.seq > log.limit) {
    return dropRow(state, row, 'row-out-of-chain');
  }
  const slots = log.append(frame, state.pool);
  if (slots instanceof Refused) return dropRow(state, row, 'row-out-of-grammar');
  if (known === undefined) {
    log.cutAt = state.components.membership.cutAt(author, epoch);
    state.author(author).epochs.set(epoch, log);
  }
  state.lastAt = Math.max(state.lastAt, frame.at);
  touch(state, log);
  state.reportChanges(state.author(author), slots);
}

function dropRow(state: ReplicaState, row: StoredRow, reason: string): undefined {
  state.ignore(reason);
  state.effects.push({ type: 'persist', bucket: frameBucket, key: row.key, value: null });
}

function loadProof(state: ReplicaState, row: StoredRow): undefined {
  const proof = readProofRow(row, state.components.hash);
  if (proof === undefined) return state.ignore('torn-row');
  const { author, epoch, key, seq } = proof.left;
  const log = state.log(author, epoch) ?? state.addLog(author, epoch, key);
  log.frozenAt = seq - 1;
  state.addProof(proof);
  state.effects.push({ type: 'frozen', author, epoch, seq: seq - 1, proof });
  touch(state, log);
}

function loadCheckpoint(state: ReplicaState, row: StoredRow): undefined {
  const checkpoint = readCheckpointRow(row);
  if (checkpoint === undefined) return state.ignore('torn-row');
  storeCheckpoint(state.author(checkpoint.author), checkpoint);
}

function loadMarker(state: ReplicaState, row: StoredRow): undefined {
  const marker = parseRow(row) as { epoch: string; seq: number; head: string } | undefined;
  if (marker === undefined) return state.ignore('torn-row');
  state.markers.set(row.key.slice(state.settings.space.length + 1) as Did, marker);
}
