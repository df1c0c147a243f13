import {
  createEd25519Keys,
  createLibp2pDirectory,
  createLibp2pTransport,
  createSecureRng,
  createSystemClock,
} from '../../../node/adapters/index.ts';
import { createSimDisk } from '../../../sim/shell/index.ts';
import {
  type DirectoryWorld,
  describeDirectoryContract,
  validateContractRecord,
} from './directory-contract.ts';
import { untilReal } from './world.ts';

let nextMesh = 0;

async function createLibp2pWorld(count: number): Promise<DirectoryWorld> {
  const meshId = `directory${nextMesh++}`;
  const clock = createSystemClock();
  const rng = createSecureRng();
  const store = createSimDisk().open();
  const keys = createEd25519Keys({ store, rng });
  const transports: Awaited<ReturnType<typeof createLibp2pTransport>>[] = [];
  const directories: ReturnType<typeof createLibp2pDirectory>[] = [];
  for (let i = 0; i < count; i++) {
    const transport = await createLibp2pTransport(
      { store: createSimDisk().open(), clock, rng },
      {
        seed: keys.exportSeed(keys.create()),
        meshId,
        topics: [],
        listen: [`/memory/${meshId}-${i}`],
        bootstrap: transports.flatMap((known) => known.addresses()),
      },
    );
    const components = { transport, clock, validateRecord: validateContractRecord };
    directories.push(createLibp2pDirectory(components, { meshId }));
    transport.start(() => undefined);
    await transport.listening();
    transports.push(transport);
  }
  await untilReal('every table of routes is full', () =>
    transports.every(({ libp2p }) => routesOf(libp2p.services.dht) >= count - 1),
  );
  return {
    nodes: transports.map((transport, index) => ({ node: transport.self, directory: directories[index]! })),
    nowMs: () => clock.nowMs(),
    until: untilReal,
    async close() {
      for (const directory of directories) directory.stop();
      await Promise.all(transports.map((transport) => transport.stop()));
      clock.stop();
    },
  };
}

function routesOf(dht: unknown): number {
  return (dht as { routingTable: { size: number } }).routingTable.size;
}

describeDirectoryContract('libp2p', createLibp2pWorld);
