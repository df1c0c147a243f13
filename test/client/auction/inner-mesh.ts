/** Simulated nodes whose settings a test can choose, and whose commits and packets it can see. */
import { type AgentDefinition, createAgentKey, defineAgent, startAgents } from '../../../client.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { presentEvent } from '../../../node/runtime/present-event.ts';
import { createDescriber, formatEntry } from '../../../protocol/timeline/index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually, type VirtualWorld } from '../../../testing/virtual-world.ts';

type Settings = Partial<Parameters<typeof createMeshPeer>[1]>;

interface Meter {
  commitCount: number;
  /** The packets that the node has sent, as text. */
  sent: string;
}

async function openMesh({ world, runOn }: VirtualWorld, meters: readonly Meter[]) {
  for (const { index } of world.places) world.boot(index);
  const peers = world.places.map(({ peer }) => peer!);

  async function start(node: number, definition: AgentDefinition) {
    const connect = async () => ({ key: await createAgentKey(), nodes: [addressOfPlace(node)] });
    const [running] = await runOn(node, () =>
      startAgents([definition], { connect, onWarning: () => undefined }),
    );
    await running!.sleep(3_000);
    return running!;
  }
  const user = await start(0, defineAgent({ name: 'user' }));

  async function readSteps() {
    await user.sleep(1_000);
    const steps = peers[0]!.events.since(0, 1_000).filter(({ kind }) => kind === 'work');
    const shown = steps.map((event) => presentEvent(peers[0]!, event));
    return { lastId: String(steps.at(-1)!.space), lines: shown.flatMap(createDescriber()).map(formatEntry) };
  }
  return { world, user, start, readSteps, meters };
}

/** `settings` has one entry for each node. `user` is on the first. */
export function onInnerMesh(
  settings: readonly Settings[],
  play: (mesh: Awaited<ReturnType<typeof openMesh>>) => Promise<void>,
) {
  const meters: Meter[] = [];

  const createPeer: typeof createMeshPeer = (ports, init) => {
    const { store, transport } = ports;
    const commit = store.commit.bind(store);
    const send = transport.send.bind(transport);
    const meter = { commitCount: 0, sent: '' };

    store.commit = (writes) => {
      if (writes.some(({ bucket }) => bucket !== 'discovery/beacon')) meter.commitCount += 1;
      commit(writes);
    };
    transport.send = (to, bytes) => {
      meter.sent += new TextDecoder().decode(bytes);
      return send(to, bytes);
    };
    return createMeshPeer(ports, { ...init, ...settings[meters.push(meter) - 1] });
  };

  const init = { nodes: settings.length, seed: 1, timeLimitMs: 3_600_000, peers: { createPeer } };
  return runVirtually(init, async (virtual) => play(await openMesh(virtual, meters)));
}
