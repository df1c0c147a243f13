/** Creates a node's libp2p transport from its settings. */
import { createLibp2pTransport } from './adapters/libp2p-transport.ts';
import type {
  Libp2pTransport,
  Libp2pTransportComponents,
  Libp2pTransportInit,
} from './adapters/libp2p-transport-types.ts';
import { renewBinding } from './local/host-binding.ts';
import { type NodeInit, readSwarmKey } from './node-init.ts';
import { topicsOf } from './runtime/core/index.ts';
import { isBeaconPublication } from './runtime/discovery/index.ts';

type Wiring = Pick<
  Libp2pTransportInit,
  'seed' | 'meshId' | 'card' | 'mayConnect' | 'onNamed' | 'onInvitation' | 'onDuplicate' | 'metrics'
>;

export function openTransport(
  components: Libp2pTransportComponents,
  init: NodeInit,
  wiring: Wiring,
): Promise<Libp2pTransport> {
  const swarmKey = readSwarmKey(init.swarmKey);
  const topics = topicsOf(wiring.meshId);

  return createLibp2pTransport(components, {
    ...wiring,
    // A full disk may have kept the move out of the file.
    movedAtMs: renewBinding(init.data).movedAtMs,
    topics: topics.all,
    beaconTopic: topics.presence,
    isBeacon: isBeaconPublication,
    listen: init.listen,
    announce: init.announce,
    bootstrap: init.bootstrap,
    isClosed: swarmKey !== undefined,
    ...(swarmKey === undefined ? {} : { swarmKey }),
    isMdnsOn: init.mdns,
    isRelay: init.relay,
    stun: init.stun,
    stunPort: init.stunPort,
    connectionsMax: init.connectionsMax,
  });
}
