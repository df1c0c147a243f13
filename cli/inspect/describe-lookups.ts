/** Describes the Kademlia lookups of a search, for `ampmesh discover --explain`. */
import type { BucketLookup } from '../../discovery/query.ts';
import { type Line, table } from '../terminal/screen.ts';

export function describeLookups(
  lookups: readonly BucketLookup[],
  nameOf: (node: string) => string,
): readonly Line[] {
  if (lookups.length === 0) {
    return [
      '',
      'The search finished no DHT lookup. In a mesh of up to 16 nodes, it asks each node directly.',
    ];
  }

  return lookups.flatMap(({ bucket, hops, holders }) => [
    '',
    `Lookup of the bucket ${bucket}, which is held by ${holders.map(nameOf).join(', ') || 'no node'}:`,
    table(
      ['hop', 'node', 'learned from', 'distance', 'reply'],
      hops.map(({ hop, node, from, distance, state }) => [
        String(hop),
        nameOf(node),
        from === undefined ? 'own routing table' : nameOf(from),
        distance.toPrecision(3),
        { answered: 'yes', failed: 'failed', asked: 'not awaited' }[state],
      ]),
    ),
  ]);
}
