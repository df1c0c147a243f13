/** The machines that a new node can ask while the issuer of its invitation is away. */
import type { Clock, Store } from '../../../protocol/ports.ts';
import { toPeerId } from '../../adapters/node-id.ts';
import { createKnownPeers, isLoopback, isRelayed, withoutName } from '../../adapters/peers/index.ts';
import type { MeshPeer } from '../../runtime/mesh-peer.ts';

/** The fallback addresses must fit into a link, and into one frame of the invitation protocol. */
const machinesMax = 4;
const addressesEach = 2;

interface FallbackComponents {
  readonly peer: MeshPeer;
  readonly store: Store;
  readonly clock: Clock;
}

/** Addresses of other operator nodes. With `trusted`, also of members that can name later operators. */
export function listFallbacks(components: FallbackComponents, among: 'operators' | 'trusted'): string[] {
  const { operators, admissions, identities } = components.peer.tokens;
  const known = createKnownPeers(components).list();
  const trusted = known.filter(
    ({ node }) => among === 'trusted' && admissions.admits(node) && identities.mayMachine(node, 'administer'),
  );

  return [...new Set([...known.filter(({ node }) => operators.has(node)), ...trusted])]
    .slice(0, machinesMax)
    .flatMap(({ node, addresses }) => {
      const direct = addresses.filter((address) => !isRelayed(address));
      const usable = direct.every(isLoopback) ? direct : direct.filter((address) => !isLoopback(address));
      return usable.slice(0, addressesEach).map((address) => `${withoutName(address)}/p2p/${toPeerId(node)}`);
    });
}
