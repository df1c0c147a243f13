/** The nodes of an earlier release, for a simulated mesh. */
import { importFromRelease, importPeer, type Release as Version } from '../../package/unpack-release.ts';
import type { Release } from './aging-mesh.ts';

export async function importRelease(version: Version): Promise<Release> {
  const { openViewFolder } = await importFromRelease<Release>(version, 'node/adapters/graph-view/index.ts');
  return { createMeshPeer: await importPeer(version), openViewFolder };
}
