/** Maintenance of the knowledge graph's stored rows. */

import {
  checkpointBucket,
  frameBucket,
  newerFormatOf,
  readCheckpointRow,
  readRow,
  spaceRange,
  writerBucket,
} from '../../crdt/replica/index.ts';
import { textBucket } from '../../crdt/texts/index.ts';
import type { SpaceId } from '../../protocol/brand.ts';
import type { Keys, Store, StoredRow } from '../../protocol/ports.ts';
import type { SqliteStore } from '../adapters/sqlite-store.ts';
import { newerFormat } from '../adapters/store-formats.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

const pageRows = 2_000;
/** Up to release 0.6.0, the vectors of claims were in the store. */
const vectorBucket = 'memory-vector';
const asideBucket = 'frames-aside-1';

/**
 * Prepares the stored CRDT logs before a node starts. The data folder may be an undetectable older copy, so every
 * author must start a new epoch. Otherwise two frames could share a sequence number, which freezes the log as
 * equivocation and loses data that other nodes already have.
 * @throws AmpError AMP-2301 for frames of a newer release, which a replica would delete as corrupt.
 */
export function prepareMemory(store: SqliteStore): void {
  store.checkOnce('frame-formats', () => {
    for (const page of pagesOf(store, frameBucket))
      for (const format of page.map(newerFormatOf))
        if (format !== undefined) throw newerFormat(store.file, frameBucket, format);
  });
  deleteRows(store, writerBucket);
  deleteRows(store, vectorBucket);
}

/**
 * Moves frames of other meshes to a separate bucket, and restores those of this mesh. Frames are bound to their mesh,
 * so after a start with a different mesh name or swarm key a replica would otherwise delete them as corrupt.
 */
export function sortFramesByMesh(store: Store, mesh: string, keys: Pick<Keys, 'hash'>): void {
  const isOfMesh = (row: StoredRow) =>
    readRow(row, mesh, row.key.split('/')[0]!, (bytes) => keys.hash(bytes)) !== undefined;
  function move(from: string, to: string, isMoved: (row: StoredRow) => boolean): void {
    for (const page of pagesOf(store, from))
      store.commit(
        page.filter(isMoved).flatMap(({ key, value }) => [
          { bucket: to, key, value },
          { bucket: from, key, value: null },
        ]),
      );
  }
  // A normal start checks only one frame.
  if (!store.scan(frameBucket, '', '', 1).every(isOfMesh))
    move(frameBucket, asideBucket, (row) => !isOfMesh(row));
  move(asideBucket, frameBucket, isOfMesh);
}

/** Deletes frames that a checkpoint has superseded, which only history queries read. Returns how many. */
export function dropReplacedFrames(store: Store, peer: MeshPeer): number {
  const spaces = new Set<SpaceId>();
  let count = 0;
  for (const row of [...pagesOf(store, checkpointBucket)].flat()) {
    const checkpoint = readCheckpointRow(row);
    const counting = checkpoint && peer.memory.space(checkpoint.space as SpaceId)?.replica.heads();
    if (checkpoint === undefined || counting === undefined) continue;
    const { space, author, supersedes } = checkpoint;
    spaces.add(space as SpaceId);
    for (const { epoch } of supersedes)
      if (!counting.some((head) => head.author === author && head.epoch === epoch))
        count += deleteRows(store, frameBucket, spaceRange(`${space}/${author}/${epoch}`));
  }

  if (count > 0) for (const space of spaces) dropReplacedTexts(store, peer, space);
  peer.memory.compactViews();
  return count;
}

/** Deletes the sealed texts that only superseded frames have named, and their history in the view. */
function dropReplacedTexts(store: Store, peer: MeshPeer, id: SpaceId): void {
  const space = peer.memory.space(id)!;
  space.file?.view.dropSuperseded();
  // The texts of another mesh's frames are in the same bucket.
  if (store.scan(asideBucket, ...spaceRange(id), 1).length > 0) return;

  const named = new Set<string>();
  for (const page of pagesOf(store, frameBucket, spaceRange(id)))
    for (const row of page) for (const { name } of space.sealsInRow(row)) named.add(`${id}/${name}`);

  for (const page of pagesOf(store, textBucket, spaceRange(id)))
    store.commit(
      page.filter(({ key }) => !named.has(key)).map(({ key }) => ({ bucket: textBucket, key, value: null })),
    );
}

function deleteRows(store: Store, bucket: string, range?: [string, string]): number {
  const writes = [];
  for (const page of pagesOf(store, bucket, range))
    writes.push(...page.map(({ key }) => ({ bucket, key, value: null })));
  store.commit(writes);
  return writes.length;
}

function* pagesOf(store: Store, bucket: string, [first, end] = ['', '']): Generator<readonly StoredRow[]> {
  let page = store.scan(bucket, first, end, pageRows);
  for (; page.length > 0; page = store.scan(bucket, `${page.at(-1)!.key}\0`, end, pageRows)) yield page;
}
