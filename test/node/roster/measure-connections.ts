/**
 * Prints the memory of a real node that has dialed many peers over TCP on loopback. The peers are bare libp2p nodes in a
 * second process, which accept and open the streams for direct messages and gossip.
 * Usage: node --expose-gc --max-semi-space-size=4 test/node/roster/measure-connections.ts 1000
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { identify } from '@libp2p/identify';
import { noise } from '@libp2p/noise';
import { ping } from '@libp2p/ping';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import { createLibp2p } from 'libp2p';
import { nodesInProcess } from '../../harness/nodes.ts';

const settleMs = 10_000;
const batchSize = 10;

async function startPeer(protocols: string[]): Promise<string> {
  const peer = await createLibp2p({
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux({ enableKeepAlive: false })],
    connectionMonitor: { enabled: false },
    services: { identify: identify({ runOnConnectionOpen: false }), ping: ping() },
  });
  await peer.handle(protocols, async (stream, connection) => {
    stream.addEventListener('message', () => undefined);
    await connection.newStream(stream.protocol);
  });
  return String(peer.getMultiaddrs()[0]);
}

async function measure(peerCount: number): Promise<void> {
  const mesh = nodesInProcess({ swarmKey: '' });
  const { transport } = await mesh.start({ index: 'dht' });
  const protocols = transport.libp2p.getProtocols().filter((protocol) => /\/direct\/|meshsub/.test(protocol));
  const peers = fork(import.meta.filename, { execArgv: [] });

  async function print(): Promise<void> {
    await sleep(settleMs);
    const before = process.cpuUsage();
    await sleep(settleMs);
    const { user, system } = process.cpuUsage(before);
    gc!();
    const { rss, heapUsed, external } = process.memoryUsage();
    const figures = {
      peerCount: transport.peers().length,
      streamCount: transport.libp2p.getConnections().flatMap(({ streams }) => streams).length,
      residentMiB: Math.round(rss / 2 ** 20),
      liveMiB: Math.round((heapUsed + external) / 2 ** 20),
      cpuPercent: Math.round((user + system) / settleMs) / 10,
    };
    process.stdout.write(`${JSON.stringify(figures)}\n`);
  }

  try {
    await print();
    transport.reserveConnections!(peerCount);
    for (
      let count = 0;
      transport.libp2p.getPeers().length < peerCount && count < 2 * peerCount;
      count += batchSize
    ) {
      peers.send(protocols);
      const [addresses] = await once(peers, 'message');
      // On a busy machine, a handshake can time out. The figures have the number of peers that are connected.
      await Promise.allSettled(addresses.map((address: string) => transport.dial(address)));
    }
    await print();
  } finally {
    peers.kill();
    await mesh.stop();
  }
}

if (process.send === undefined) await measure(Number(process.argv[2]));
else {
  process.on('disconnect', () => process.exit());
  process.on('message', async (protocols: string[]) => {
    process.send!(await Promise.all(Array.from({ length: batchSize }, () => startPeer(protocols))));
  });
}
