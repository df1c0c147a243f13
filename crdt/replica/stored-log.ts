/**
 * Reads a replica's stored frames, fork proofs and checkpoints offline, and replays them into the same state as the
 * live replica. Frames alone do not show which epochs are frozen or superseded.
 */

import type { Did } from '../../protocol/brand.ts';
import type { Store } from '../../protocol/ports.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import { Refused } from '../frames/byte-reader.ts';
import type { Checkpoint } from '../frames/checkpoint.ts';
import type { ForkProof } from '../frames/fork-proof.ts';
import { type Frame, frameName, type HashBytes } from '../frames/frame.ts';
import { ValuePool } from '../frames/value-pool.ts';
import { erasureBucket, textBucket } from '../texts/claim-texts.ts';
import { digestText, readSeal } from '../texts/seal.ts';
import type { ChainStore } from './chain-store.ts';
import { EpochLog } from './epoch-log.ts';
import {
  checkpointBucket,
  frameBucket,
  frameRowKey,
  proofBucket,
  readCheckpointRow,
  readProofRow,
  readRow,
  spaceRange,
} from './frame-rows.ts';
import { createReplica, type Replica } from './replica.ts';
import type { EntryChange, Membership, ReplicaEffect, ReplicaInput } from './replica-types.ts';

/** Rows read in one go. */
const rowsMax = 2_000;

export interface StoredLog {
  /** Each chain in order. */
  readonly frames: readonly Frame[];
  readonly proofs: readonly ForkProof[];
  readonly checkpoints: readonly Checkpoint[];
  /** The sealed texts, by the name of their seal. */
  readonly texts: ReadonlyMap<string, Uint8Array>;
  /** The ids of the erased claims. */
  readonly erased: ReadonlySet<string>;
  /** The bucket and key of each corrupt row. */
  readonly damaged: readonly string[];
}

export function readStoredLog(
  store: Pick<Store, 'scan'>,
  place: { readonly mesh: string; readonly space: string; readonly hash: HashBytes },
): StoredLog {
  const { mesh, space, hash } = place;
  const damaged: string[] = [];
  const readAll = <T>(bucket: string, read: (row: ReturnType<Store['scan']>[number]) => T | undefined) => {
    const found: T[] = [];
    const [first, end] = spaceRange(space);
    for (let from = first; ;) {
      const rows = store.scan(bucket, from, end, rowsMax);
      for (const row of rows) {
        const value = read(row);
        if (value === undefined) damaged.push(`${bucket} ${row.key}`);
        else found.push(value);
      }
      const last = rows.at(-1);
      if (last === undefined || rows.length < rowsMax) return found;
      from = `${last.key}\0`;
    }
  };
  return {
    frames: readAll(frameBucket, (row) => readRow(row, mesh, space, hash)),
    proofs: readAll(proofBucket, (row) => readProofRow(row, hash)),
    checkpoints: readAll(checkpointBucket, (row) => readCheckpointRow(row)),
    texts: new Map(
      readAll(textBucket, ({ key, value }) => {
        const name = key.slice(space.length + 1);
        const isWhole = typeof value !== 'string' && digestText(value, hash) === readSeal(name)?.digest;
        return isWhole ? ([name, value] as const) : undefined;
      }),
    ),
    erased: new Set(readAll(erasureBucket, ({ key }) => key.slice(space.length + 1))),
    damaged,
  };
}

interface EpochPlace extends Pick<Frame, 'mesh' | 'space' | 'epoch'> {
  readonly author: Did;
  readonly hash: HashBytes;
}

/** Yields every write of one stored epoch, up to its first damaged row. */
export function* readEpoch(
  store: Pick<Store, 'scan'>,
  { mesh, space, author, epoch, hash }: EpochPlace,
): Generator<EntryChange> {
  const log = new EpochLog(author, epoch, undefined);
  const pool = new ValuePool();
  const [, end] = spaceRange(`${space}/${author}/${epoch}`);

  for (;;) {
    const rows = store.scan(frameBucket, frameRowKey(space, author, epoch, log.seq + 1), end, rowsMax);
    if (rows.length === 0) return;

    for (const row of rows) {
      const frame = readRow(row, mesh, space, hash);
      const slots = frame?.seq === log.seq + 1 ? log.append(frame, pool) : undefined;
      if (slots === undefined || slots instanceof Refused) return;
      for (const { key, value, mark } of slots) yield { author, key, value: value ?? undefined, mark };
    }
  }
}

/** Whether the log has all that was indexed. After a restore from a backup, for example, it may not. */
export function isIndexOfLog(
  chains: ChainStore,
  store: Pick<Store, 'get' | 'scan'>,
  { mesh, space, hash }: { readonly mesh: string; readonly space: string; readonly hash: HashBytes },
): boolean {
  const superseded = new Set(
    store
      .scan(checkpointBucket, ...spaceRange(space), Number.MAX_SAFE_INTEGER)
      .flatMap((row) => readCheckpointRow(row) ?? [])
      .flatMap(({ author, supersedes }) => supersedes.map(({ epoch }) => `${author}/${epoch}`)),
  );

  return chains.list().every(({ state }) => {
    const { author, epoch, seq, head, isSuperseded } = state!;
    if (isSuperseded) return superseded.has(`${author}/${epoch}`);

    const key = frameRowKey(space, author, epoch, seq);
    const frame = readRow({ key, value: store.get(frameBucket, key) ?? '' }, mesh, space, hash);
    return frame !== undefined && frameName(frame) === head;
  });
}

export interface ReplaySource {
  readonly mesh: string;
  readonly space: string;
  readonly hash: HashBytes;
  /**
   * The frames, with each chain in order. They come from local storage, so their signatures were verified on receipt.
   */
  readonly frames: Iterable<Frame>;
  /** Fork proofs, which truncate and flag the epochs of equivocating authors. */
  readonly proofs?: Iterable<ForkProof>;
  /** Checkpoints, which invalidate superseded epochs. */
  readonly checkpoints?: Iterable<Checkpoint>;
  /** The cut-offs of removed members. Default: none. */
  readonly membership?: Membership;
}

/** The default membership for replay. Every stored frame was admitted once, so only later cut-offs matter. */
const everyoneWrote: Membership = {
  mayWrite: () => 'yes',
  isKnown: () => true,
  cutAt: () => undefined,
  maySign: () => 'yes',
};

export type ReplayEffect = Extract<ReplicaEffect, { readonly type: 'view-changed' | 'frozen' }>;

/** Feed a log to a fresh replica: proofs, then frames in the order given, then checkpoints. */
export function replayLog(source: ReplaySource, tell: (effect: ReplayEffect) => void): Replica {
  const { mesh, space, hash, membership = everyoneWrote } = source;
  const init = { mesh, space, authorBurstBytes: Number.MAX_SAFE_INTEGER };
  const replica = createReplica({ hash, membership }, init);
  const give = (input: ReplicaInput) => {
    for (const effect of replica.step(input)) {
      if (effect.type === 'view-changed' || effect.type === 'frozen') tell(effect);
    }
  };
  for (const proof of source.proofs ?? []) {
    const { at, author } = proof.left;
    give({ type: 'proof-received', atMs: at, from: author, proof: proof as Verified<ForkProof> });
  }
  for (const frame of source.frames) {
    give({
      type: 'frame-received',
      atMs: frame.at,
      from: frame.author,
      frame: frame as Verified<Frame>,
    });
  }
  for (const checkpoint of source.checkpoints ?? []) {
    const { at, author } = checkpoint;
    give({
      type: 'checkpoint-received',
      atMs: at,
      from: author,
      checkpoint: checkpoint as Verified<Checkpoint>,
    });
  }
  return replica;
}
