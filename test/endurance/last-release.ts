/** The nodes of release 0.10.0, for a simulated mesh. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unpackRelease } from '../package/unpack-release.ts';
import type { Release } from './aging-mesh.ts';

export async function importLastRelease(): Promise<Release> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-release-'));
  unpackRelease('0.10.0', join(folder, 'release'));
  const root = realpathSync(join(folder, 'release'));
  rmSync(folder, { recursive: true });

  const { createMeshPeer } = await import(join(root, 'node/runtime/mesh-peer.ts'));
  const { openViewFolder } = await import(join(root, 'node/adapters/graph-view/index.ts'));
  return { createMeshPeer, openViewFolder };
}
