/** Simulated nodes with a choice of index, and the word vectors of a real node. */
import { type Agent, connectAgent, createAgentKey, findAgents } from '../../../client.ts';
import { openWordVectors } from '../../../node/adapters/embedders/index.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually, type VirtualWorldInit } from '../../../testing/virtual-world.ts';

export type Index = 'gossip' | 'dht';

export const soil = 'Measures soil moisture';
export const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
export const range = (count: number) => [...Array(count).keys()];
export const namesOf = (agents: readonly { readonly name: string }[]) =>
  agents.map(({ name }) => name).sort();

export async function attach(node: number, name: string, ...skills: string[]): Promise<Agent> {
  const capabilities = skills.map((text) => ({ text }));
  return connectAgent({ nodes: [addressOfPlace(node)], name, key: await createAgentKey(), capabilities });
}

export function inWorld<Value>(
  index: Index,
  nodes: number,
  play: () => Promise<Value>,
  seed = 1,
): Promise<Value> {
  const vectors = openWordVectors();
  const init: VirtualWorldInit = {
    nodes,
    seed,
    timeLimitMs: 1e9,
    peers: { createPeer: (ports, peer) => createMeshPeer({ ...ports, vectors }, peer) },
    ...(index === 'dht' && { index }),
  };
  return runVirtually(init, async ({ world }) => {
    for (const node of range(nodes)) world.boot(node);
    await sleep(5_000);
    return play();
  });
}

/** Starts, stops and replaces agents at random. Returns each search beside a scan of the living agents. */
export function churn(index: Index, nodes: number, agentCount: number, seed: number) {
  const random = createRandom(seed);
  const below = (count: number) => Math.floor(random() * count);
  const skills = [soil, 'Translates legal contracts'];

  async function play() {
    const user = await attach(0, 'user');
    const living: { agent: Agent; name: string; skill: string | undefined }[] = [];
    const searches = [];

    for (const at of range(agentCount)) {
      const stopped = living.splice(below(living.length), below(living.length > 60 ? 6 : 2));
      for (const { agent } of stopped) agent.close();

      const name = stopped[0]?.name ?? `agent${at}`;
      const skill = random() < 0.2 ? undefined : skills[below(skills.length)];
      const node = random() < 0.8 ? 1 : below(nodes);
      living.push({ agent: await attach(node, name, ...(skill ? [skill] : [])), name, skill });
      if (at % 100 !== 99) continue;

      await sleep(25_000);
      for (const wanted of skills) {
        const found = await findAgents(user, wanted);
        const scanned = living.filter((record) => record.skill === wanted).map(({ agent }) => agent.did);
        searches.push({
          found: found.map(({ did }) => did).sort(),
          isCut: found.isCut,
          scanned: scanned.sort(),
        });
      }
    }
    return searches;
  }
  return inWorld(index, nodes, play, seed);
}
