/** How many connections a node keeps, and which one it closes at that limit. Real and simulated nodes share these rules. */

import { BoundedSet } from '../collections/bounded.ts';

export const connectionsMaxDefault = 300;
/** Heuristic: as many further connections as a node's dialer remembers peers. */
export const reservedConnectionsMax = 2_000;

/** A configured limit is exact. The default one grows by what `Transport.reserveConnections` asks for. */
export function planConnectionsMax(configured: number | undefined, reservedCount: number): number {
  return configured ?? connectionsMaxDefault + Math.min(reservedCount, reservedConnectionsMax);
}

/**
 * Prefers the oldest inbound connection, whose peer knows other nodes by now. A question to a large fleet fills the limit
 * with outbound ones, of which only an answered one may go. Both lists have the oldest first.
 */
export function chooseEvicted<Connection>(
  inbound: readonly Connection[],
  answered: readonly Connection[],
  isSpare: (connection: Connection) => boolean,
): Connection | undefined {
  return inbound.find(isSpare) ?? answered.find(isSpare) ?? inbound[0];
}

/** Heuristic: more than the machines from which a team asks, and half of the lowest limit. */
const callPartnersMax = 16;

/** The nodes whose calls or replies arrived last. Otherwise the DHT's passing connections would evict an asker's. */
export class CallPartners<Node> {
  readonly #nodes = new BoundedSet<Node>(callPartnersMax);

  add(node: Node): void {
    this.#nodes.delete(node);
    this.#nodes.add(node);
  }

  has(node: Node): boolean {
    return this.#nodes.has(node);
  }
}
