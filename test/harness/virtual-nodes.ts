/** Simulated nodes with the real client, for tests of leases and deadlines. A busy machine cannot make these expire. */
import { type Agent, type CapabilityAnnouncement, connectAgent, createAgentKey } from '../../client.ts';
import { addressOfPlace } from '../../sim/programs/virtual-network.ts';
import { inFlowWorld } from './flow-mesh.ts';
import { until } from './nodes.ts';

/** Attaches an agent to the node with this number, and resolves when all nodes know it. */
export type Attach = (
  node: number,
  name: string,
  capabilities?: readonly CapabilityAnnouncement[],
) => Promise<Agent>;

/** Runs `play` in virtual time. Wait with `until`, because `expect.poll` uses real timers. */
export function onVirtualNodes(nodeCount: number, play: (attach: Attach) => Promise<void>): Promise<void> {
  return inFlowWorld(
    ({ world }) =>
      play(async (node, name, capabilities = []) => {
        const key = await createAgentKey();
        const agent = await connectAgent({ nodes: [addressOfPlace(node)], name, key, capabilities });

        await until(() => world.places.every(({ peer }) => peer!.nodeOf(agent.did) !== undefined));
        return agent;
      }),
    { nodeCount },
  );
}
