/** Maintenance of the knowledge graph's stored rows. */

import { frameBucket, newerFormatOf, readRow, writerBucket } from '../../crdt/replica/index.ts';
import { newerFormat } from '../../migrations/node/store-formats.ts';
import type { Keys, Store, StoredRow } from '../../protocol/ports.ts';
import type { SqliteStore } from '../adapters/sqlite-store.ts';

const pageRows = 2_000;
const asideBucket = 'frames-aside-1';

/**
 * Prepares the stored CRDT logs before a node starts. The data folder may be an undetectable older copy, so every
 * author must start a new epoch. Otherwise two frames could share a sequence number, which freezes the log as
 * equivocation and loses data that other nodes already have.
 * @throws AmpError AMP-2301 for frames of a newer release, which a replica would delete as corrupt.
 */
export function prepareMemory(store: SqliteStore): void {
  store.checkOnce('frame-formats', () => {
    for (const page of pagesOf(store, frameBucket)) {
      for (const format of page.map(newerFormatOf)) {
        if (format !== undefined) throw newerFormat(store.file, frameBucket, format);
      }
    }
  });
  deleteRows(store, writerBucket);
}

/**
 * Moves frames of other meshes to a separate bucket, and restores those of this mesh. Frames are bound to their mesh,
 * so after a start with a different mesh name or swarm key a replica would otherwise delete them as corrupt.
 */
export function sortFramesByMesh(store: Store, mesh: string, keys: Pick<Keys, 'hash'>): void {
  const isOfMesh = (row: StoredRow) =>
    readRow(row, mesh, row.key.split('/')[0]!, (bytes) => keys.hash(bytes)) !== undefined;
  function move(from: string, to: string, isMoved: (row: StoredRow) => boolean): void {
    for (const page of pagesOf(store, from)) {
      store.commit(
        page.filter(isMoved).flatMap(({ key, value }) => [
          { bucket: to, key, value },
          { bucket: from, key, value: null },
        ]),
      );
    }
  }
  // A normal start checks only one frame.
  if (!store.scan(frameBucket, '', '', 1).every(isOfMesh)) {
    move(frameBucket, asideBucket, (row) => !isOfMesh(row));
  }
  move(asideBucket, frameBucket, isOfMesh);
}

function deleteRows(store: Store, bucket: string): number {
  const writes = [];
  for (const page of pagesOf(store, bucket)) {
    writes.push(...page.map(({ key }) => ({ bucket, key, value: null })));
  }
  store.commit(writes);
  return writes.length;
}

function* pagesOf(store: Store, bucket: string): Generator<readonly StoredRow[]> {
  let page = store.scan(bucket, '', '', pageRows);
  for (; page.length > 0; page = store.scan(bucket, `${page.at(-1)!.key}\0`, '', pageRows)) yield page;
}
