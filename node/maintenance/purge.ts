/** `ampmesh purge`: erases ended private jobs, and rewrites the node's databases so that no free page keeps their text. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { compactStore } from '../adapters/sqlite-store.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

export interface Purged {
  readonly erasedCount: number;
  /** Private jobs that still run, and were left alone. */
  readonly runningCount: number;
}

/** @throws AmpError AMP-1301 if a database cannot be rewritten */
export function purgeNode(peer: MeshPeer, data: string): Purged {
  const purged = peer.agents.erasePrivateJobs();
  for (const name of globSync('*.sqlite', { cwd: data })) {
    if (!name.startsWith('snapshot-')) compactStore(join(data, name));
  }
  peer.memory.compactViews();
  return purged;
}
