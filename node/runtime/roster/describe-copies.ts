/** Names the machines that have a copied key, for answers and for `ampmesh doctor`. */
import type { NodeId } from '../../../protocol/brand.ts';
import { foldNames, nameMachines } from '../../../protocol/machines/index.ts';
import type { RosterService } from './roster-service.ts';

/** One clause for each node whose key was copied. */
export function describeCopies(roster: RosterService): { readonly node: NodeId; readonly text: string }[] {
  return [...Map.groupBy(roster.copies.list(), ({ node }) => node as NodeId)].map(([node, copies]) => {
    const original = nameMachines(new Map([[node, roster.nameOf(node)]])).get(node);
    const names = foldNames(copies.map(({ name }) => name));
    const verb = copies.length === 1 ? 'has' : 'have';
    return {
      node,
      text: `${names} ${verb} a copy of the key of ${original} (…${node.slice(-8)}), and cannot answer`,
    };
  });
}
