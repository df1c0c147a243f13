/** Estimates how a node's data divides into its parts, without reading the rows. */
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { textBucket } from '../../crdt/texts/index.ts';
import type { SqliteStore } from '../adapters/sqlite-store.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { DiskSample } from './disk-growth.ts';

/** A frame's signature, hashes and row key, and SQLite's share. */
const frameOverheadBytes = 300;
/** The keys of texts are hashes, so the first ones are a random sample. */
const sampledTexts = 100;

export function measureDisk(peer: MeshPeer, store: SqliteStore, data: string, fileBytes: number): DiskSample {
  const texts = store.scan(textBucket, 'commons/', '', sampledTexts);
  const textBytes =
    texts.reduce((sum, { key, value }) => sum + key.length + value.length, 0) / (texts.length || 1);

  let logBytes = 0;
  for (const { file, graph } of peer.graphUpkeep?.spaces ?? []) {
    if (file === undefined) continue;
    logBytes += Math.round(graph.view.nodes.size * textBytes);
    for (const { state } of file.view.chains.list()) {
      if (state !== undefined) logBytes += state.bytes + (state.seq + 1) * frameOverheadBytes;
    }
  }

  const views = globSync('graph/*.graph-view', { cwd: data });
  const viewBytes = views.reduce((sum, name) => sum + statSync(join(data, name)).size, 0);
  // The write-ahead log is left out, because it does not grow and belongs to no part.
  const history = Math.max(0, statSync(join(data, 'node.sqlite')).size - logBytes);
  return { atMs: peer.nowMs(), graph: logBytes + viewBytes, history, files: fileBytes };
}
