/** The nodes of the mesh as this one knows them, without asking them. */
import type { Observability } from '../../node/observability/index.ts';
import { hasRight, type Viewer } from '../../node/permissions/index.ts';
import type { MeshPeer } from '../../node/runtime/mesh-peer.ts';
import type { Did, NodeId } from '../../protocol/brand.ts';
import type { ShownNode } from './browser/api-types.ts';

export function listNodes(observability: Observability, viewer: Viewer): readonly ShownNode[] {
  const { peer, nodeNames } = observability;
  const up = new Set<string>([peer.self, ...peer.peers(), ...peer.capabilities.index.nodesUp()]);
  const known = new Set([...up, ...nodeNames.keys(), ...peer.attachments().map(({ node }) => node)]);
  return [...known]
    .filter((did) => did === peer.self || peer.tokens.admissions.admits(did))
    .map((did) => ({
      did,
      name: nameOfNode(observability, viewer, did),
      isHere: did === peer.self,
      isUp: up.has(did) && peer.verdictOf(did as NodeId) !== 'lost',
      ...(peer.verdictOf(did as NodeId) === 'suspect' && { isSuspect: true }),
    }))
    .sort((a, b) => Number(b.isHere) - Number(a.isHere) || a.name.localeCompare(b.name));
}

/** Only viewers with the permission `watch` see the names of other machines. */
export function nameOfNode(
  { peer, nodeNames, mesh }: Observability,
  { access }: Viewer,
  node: string,
): string {
  const isTold = node === peer.self || hasRight(access, 'watch');
  const knownName = isTold ? (nodeNames.get(node) ?? mesh.nameOf(node)) : undefined;
  return knownName ?? `…${node.slice(-8)}`;
}

/** 0 to 1; `undefined` while the agent is away. */
export function loadOfAgent(peer: MeshPeer, agent: string, node: string): number | undefined {
  const load = peer.capabilities.index.loadOf(agent, node, peer.nowMs());
  if (node !== peer.self) return load;
  return peer.local.get(agent as Did)?.link === undefined ? undefined : (load ?? 0);
}
