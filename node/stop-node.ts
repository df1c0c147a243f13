/** Stops the parts of a node, in the order in which they depend on each other. */

import type { Server } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FallbackEmbedder } from './adapters/embedders/index.ts';
import type { Libp2pDirectory } from './adapters/libp2p-directory.ts';
import type { Libp2pTransport } from './adapters/libp2p-transport-types.ts';
import type { NatsWorkStore } from './adapters/nats/index.ts';
import type { SqliteStore } from './adapters/sqlite-store.ts';
import type { SystemClock } from './adapters/system-clock.ts';
import type { BlobExchange } from './blobs/blob-exchange.ts';
import type { BlobStore } from './blobs/blob-store.ts';
import type { ChannelService } from './channels/index.ts';
import type { Gateway } from './gateway/gateway.ts';
import type { ModelSharing } from './model-sharing/index.ts';
import type { NodeGraphHost } from './open-graph-host.ts';
import type { MeshPeer } from './runtime/mesh-peer.ts';

export interface NodeParts {
  readonly store: SqliteStore;
  readonly clock: SystemClock;
  readonly transport: Libp2pTransport;
  readonly directory: Libp2pDirectory;
  readonly peer: MeshPeer;
  readonly graphHost: NodeGraphHost;
  readonly blobs: BlobStore;
  readonly exchange: BlobExchange;
  readonly channels: ChannelService;
  readonly models: ModelSharing;
  readonly embedder: FallbackEmbedder;
  readonly workStore: NatsWorkStore | undefined;
}

/** How often, and for how long, a stopping node checks for open calls. It pauses first, since a call may be on its way. */
const drainMs = { pause: 100, max: 2_000 };

/** Longer calls are recovered by their callers after a restart. */
export async function finishCalls({ calls }: MeshPeer): Promise<void> {
  if (!calls.drainAll()) return;
  const endsAtMs = performance.now() + drainMs.max;
  do await sleep(drainMs.pause);
  while (!calls.isIdle && performance.now() < endsAtMs);
}

/** Limits the wait for confirmations. A peer that has failed may never report its own timeout. */
const retireMsMax = 3_000;

/** Waits until the neighbours confirm that an ephemeral node retires, because stopping the transport drops packets. */
async function retireIfEphemeral(peer: MeshPeer): Promise<void> {
  if (!peer.roster.entries.has(peer.self) || !peer.roster.own.isEphemeral) return;
  const { promise, resolve } = Promise.withResolvers<unknown>();
  const timer = setTimeout(resolve, retireMsMax);
  peer.roster.retire();
  peer.tokens.confirm(peer.peers(), {}, resolve);
  await promise;
  clearTimeout(timer);
}

export async function stopAll(parts: NodeParts, gateway: Gateway, servers: readonly Server[]): Promise<void> {
  await finishCalls(parts.peer);
  await gateway.stop();
  await Promise.all(servers.map(closeServer));
  await parts.models.handOver();
  await retireIfEphemeral(parts.peer);
  await stopParts(parts);
}

export async function stopParts({
  peer,
  graphHost,
  directory,
  transport,
  clock,
  store,
  channels,
  models,
  embedder,
  workStore,
}: NodeParts): Promise<void> {
  await models.stop();
  channels.stop();
  peer.stop();
  directory.stop();
  await workStore?.close();
  await embedder.stop();
  await transport.stop();
  clock.stop();
  graphHost.views.close();
  store.close();
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}
