/** Chooses the name that a serve-only machine keeps. */
import type { NodeId } from '../../protocol/brand.ts';
import { limits } from '../../protocol/limits.ts';
import { nameMachines, parseSelector } from '../../protocol/machines/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

const idChars = 8;

/** A name that would already select another member, by its name or a label, gets the end of the machine's DID. */
export function nameServer(
  { self, roster }: MeshPeer,
  members: readonly NodeId[],
  node: string,
  wanted: string,
): string {
  const toPlain = (name = '') => nameMachines(new Map([[node, name]])).get(node)!;
  const { matches } = parseSelector(toPlain(wanted));
  const isTaken = [self, ...members]
    .filter((other) => other !== node && roster.entries.get(other)?.body.isRetired !== true)
    .map((other) => roster.describe(other))
    .some(({ name, labels }) => matches({ name: toPlain(name), labels }));
  if (!isTaken) return wanted;

  return `${wanted.slice(0, limits.nameLengthMax - idChars - 1).toWellFormed()}-${node.slice(-idChars)}`;
}
