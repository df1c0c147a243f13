/** Every node erases the jobs of a private folder that its owner has removed. */
import { expect, test } from 'vitest';
import { connectAgent, connectSpace, createAgentKey } from '../../../client.ts';
import { removeAgent } from '../../../node/maintenance/expire-agents.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { epochTag } from '../../../protocol/privacy/index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { inFlowWorld, pass } from '../../harness/flow-mesh.ts';

/** After this long without an entry, a job counts as ended. */
const abandonedMs = 300_000;

test.each([
  { claim: 'stay while it is only stopped', isRemoved: false, wasOffline: false },
  { claim: 'are erased when it is removed', isRemoved: true, wasOffline: false },
  { claim: 'are erased by a node that was offline at its removal', isRemoved: true, wasOffline: true },
])('the jobs of a private folder $claim', ({ isRemoved, wasOffline }) =>
  inFlowWorld(
    async ({ world, owner: asker, kill, boot }) => {
      const epoch = Date.now();
      const folder = await connectAgent({
        nodes: [addressOfPlace(1)],
        name: 'payroll',
        key: await createAgentKey(),
        capabilities: [
          { ...documentsCapability, tags: [...documentsCapability.tags, `${epochTag}${epoch}`] },
        ],
      });
      await pass(1_000);
      const policy = { privateOwners: [{ agent: folder.did, epoch }] };
      const { space } = await connectSpace(asker, [folder.did], {
        acceptMs: 100,
        goal: 'Ida earns 100.',
        policy,
      });
      await pass(abandonedMs);
      folder.close();
      await pass(1_000);

      if (wasOffline) kill(0);
      const peer = world.places[1]!.peer!;
      if (isRemoved) removeAgent(peer, peer.local.get(folder.did)!);
      await pass(60_000);
      if (wasOffline) await boot(0);
      await pass(70_000);

      expect(world.places[0]!.peer!.spaces.machine.isErased(space.id as SpaceId)).toBe(isRemoved);
    },
    { nodeCount: 3 },
  ),
);
