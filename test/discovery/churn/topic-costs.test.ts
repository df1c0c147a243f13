import { expect, test } from 'vitest';
import { connectAgent, createAgentKey, openTopic } from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { createCostMeter } from '../../apps/jobs/job-costs.ts';
import { inFlowWorld, pass } from '../../harness/flow-mesh.ts';

test('single messages on a topic share a commit every half second, and wait for none', () => {
  const { makePeer, measure } = createCostMeter();
  const join = async (place: number) =>
    openTopic(
      await connectAgent({ nodes: [addressOfPlace(place)], name: `a${place}`, key: await createAgentKey() }),
      'news',
    );

  async function play(): Promise<void> {
    const publisher = await join(0);
    let heardCount = 0;
    (await join(1)).subscribe(() => heardCount++);

    const count = 100;
    const { commits } = await measure(count, async () => {
      for (let at = 0; at < count; at++) {
        await publisher.publish(`message ${at}`);
        await pass(10);
      }
    });
    expect(heardCount).toBe(count);
    expect(commits).toBeLessThan(0.2);
  }
  return inFlowWorld(play, { nodeCount: 2, makePeer });
});
