/** Completes a stored event for a reader: it adds names and the text of a claim, and removes what has been erased. */

import type { Did, SpaceId } from '../../protocol/brand.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import { stepTextMax } from '../../protocol/timeline/index.ts';
import { type Access, hasRight } from '../permissions/index.ts';
import { blankTexts, type MeshEvent } from './core/index.ts';
import type { MeshPeer } from './mesh-peer.ts';

/** The reader must be allowed to see the event. @param access omitted for a reader that may see everything */
export function presentEvent(peer: MeshPeer, event: MeshEvent, access?: Access): MeshEvent {
  const mayWatch = access === undefined || hasRight(access, 'watch');
  const agents = listDids(
    event.name === undefined && event.agent,
    event.asker,
    event.missing,
    event.added,
    event.postedFor,
  );
  const names = [
    ...(access?.limits === undefined ? agents : []).map((did) => [did, peer.nameOfAgent(did as Did)]),
    ...(mayWatch ? listDids(event.peer, event.peers) : []).map((did) => [did, peer.nameOfNode(did)]),
  ].filter(([, name]) => name !== undefined);
  const named = names.length === 0 ? event : { names: Object.fromEntries(names), ...event };

  const space = event.space as SpaceId | undefined;
  if (space === undefined) return named;
  if (peer.spaces.machine.isErased(space)) return blankTexts(named, '(erased)');
  if (event.kind !== 'claim') return named;
  if (peer.isPrivate(space)) return { ...named, text: '(private)' };

  // An agent may attest a claim that the scopes of its space hide from it.
  const isOwn = event.stance === undefined;
  if (!isOwn && access !== undefined && !hasRight(access, 'operate')) return named;
  const text = peer.memory.storedSpace(space)?.graph.view.nodes.get(String(event.entity))?.body.text;
  return text ? { ...named, text: cutText(text, stepTextMax) } : named;
}

function listDids(...fields: readonly unknown[]): readonly string[] {
  return fields.flat().filter((did) => typeof did === 'string');
}
