/** The company on simulated nodes, in virtual time. */
import { expect } from 'vitest';
import { connectAgent, createAgentKey } from '../../../client.ts';
import type { Access } from '../../../node/permissions/index.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import type { Did } from '../../../protocol/brand.ts';
import { guestPrefix } from '../../../protocol/privacy/index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { type FlowWorld, inFlowWorld, pass } from '../../harness/flow-mesh.ts';
import { createCompany, type Nodes, type PrivateWorld } from './private-world.ts';

export function onSimulatedNodes(seed: number, play: (world: PrivateWorld) => Promise<void>): Promise<void> {
  const company = createCompany();
  const { peers, parts } = company;
  /** These stand for the tokens: the access of each person, and of each agent by its name. */
  const tokens = new Map<string, Access>();
  const accesses = new Map<string, Access>();

  const makePeer: typeof createMeshPeer = (components, init) => {
    const place = Number(init.nodeName.slice(1));
    company.watchPorts(place, components);
    const peer = createMeshPeer(components, {
      ...init,
      trailMax: 100,
      operators: [parts[0]!.transport.self as Did],
    });
    peer.tokens.identifyByNode = async (agent) => {
      const host = peers.find((meshPeer) => meshPeer.local.get(agent) !== undefined);
      return host?.tokens.identities.ofAccess(host.local.get(agent)!.link?.access) ?? { agent, groups: [] };
    };
    const connect = peer.agents.connect.bind(peer.agents);
    peer.agents.connect = (agent, link, join) =>
      connect(agent, Object.assign(link, { access: accesses.get(agent.name) ?? link.access }), join);
    return company.watchAgents(place, peer);
  };

  function control({ world, kill, boot }: FlowWorld): Nodes {
    const random = world.random.split('histories');
    return {
      below: (count) => random.below(count),
      pass,
      settle: () => pass(500),
      async addPerson(name, limits) {
        const did = parts[0]!.keys.create();
        const openKey = () => ({ did, sign: (bytes: Uint8Array) => parts[0]!.keys.sign(did, bytes) });
        tokens.set(name, { name, may: [limits ? 'ask' : 'join'], openKey, ...(limits && { limits }) });
        peers[0]!.tokens.changeNames([
          { name, kind: 'person', keys: [{ did }], members: [], ...(limits && { limits }) },
        ]);
      },
      async attach(person, given, place, capability) {
        const access = tokens.get(person)!;
        const name = access.limits ? `${guestPrefix(person)}${given}` : given;
        accesses.set(name, access);
        const offered = capability && { capabilities: [{ text: '', ...capability }], threshold: 0 };
        const key = await createAgentKey();
        return connectAgent({ nodes: [addressOfPlace(place)], name, key, reconnectMs: Infinity, ...offered });
      },
      async setGroup(name, members) {
        peers[0]!.tokens.changeNames([{ name, kind: 'group', keys: [], members }]);
        await pass(3_000);
      },
      async restart(place) {
        kill(place);
        await pass(1_000);
        await boot(place);
        await pass(20_000);
      },
      async expectErased(isDeleted) {
        // Every node erases by itself what the folders no longer hold.
        await pass(400_000);
        const listLeft = () => company.listStored().filter(({ secret }) => isDeleted(secret));
        expect(
          listLeft().filter(({ bucket }) => bucket === 'entries'),
          `seed ${seed}`,
        ).toEqual([]);
        for (const peer of peers) peer.agents.erasePrivateJobs();
        expect(listLeft(), `seed ${seed}`).toEqual([]);
      },
    };
  }

  return inFlowWorld((world) => play({ ...company, ...control(world) }), {
    seed,
    nodeCount: 3,
    msMax: 3_600_000,
    makePeer,
  });
}
