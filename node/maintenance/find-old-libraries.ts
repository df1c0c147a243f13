import { oldestRelease, releaseFeature } from '../../protocol/connections/releases.ts';
import type { Problem } from '../adapters/peers/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

/** Names the connected agents that seem to use an unsupported client library. */
export function findOldLibraries(peer: MeshPeer): readonly Problem[] {
  const agents = [...peer.local.listOnline()].filter(({ link }) => link?.hasOldLibrary);
  const names = new Set(agents.map(({ name }) => name));
  if (names.size === 0) return [];

  const what = `These agents seem to use a client library before ${oldestRelease}, which can silently lose features: ${[...names].join(', ')}.`;
  const todo = `Upgrade ampmesh in their projects. An agent without a library can add "${releaseFeature}" to the features of its join.`;
  return [{ kind: 'library', level: 'note', what, todo }];
}
