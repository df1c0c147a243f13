/** A broadcast in a mesh whose nodes are all connected, in virtual time. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { sleep } from '../../../client/connection/index.ts';
import { type Agent, ask, connectAgent, createAgentKey, serveModel } from '../../../client.ts';
import { PeerTransport } from '../../../sim/gossip/gossip-transport.ts';
import type { PeerWorld } from '../../../sim/peers/peer-world.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually } from '../../../testing/virtual-world.ts';

const textOf = (at: number) => `Answers questions about the stock of warehouse ${at}`;
const query = 'How much stock has warehouse 2?';

function withAgents<Result>(nodes: number, play: (agents: Agent[], world: PeerWorld) => Promise<Result>) {
  return runVirtually({ nodes, seed: 1, timeLimitMs: 600_000, connections: {} }, async ({ world }) => {
    for (const { index } of world.places) world.boot(index);
    const agents: Agent[] = [];
    for (const { index } of world.places) {
      const init = {
        name: `a${index}`,
        key: await createAgentKey(),
        capabilities: [{ text: textOf(index) }],
      };
      agents.push(await connectAgent({ ...init, nodes: [addressOfPlace(index)] }));
    }
    await sleep(30_000);

    // The first broadcast opens the missing connections, and the second their streams.
    for (const text of ['one', 'two']) {
      await agents[0]!.broadcast(text);
      await sleep(5_000);
    }
    return play(agents, world);
  });
}

test('a question among 32 nodes costs less than 150 kB', async () => {
  const countBytes = (questionCount: number) =>
    withAgents(32, async (agents, world) => {
      const models = [{ name: 'instant', call: async () => ({ text: 'Seven.', tokenCount: 2 }) }];
      for (const at of [1, 2, 3]) serveModel(agents[at]!, { can: textOf(at), models });

      const ended = sleep(40_000);
      await sleep(3_000);
      for (let at = 0; at < questionCount; at++) {
        expect((await ask(agents[0]!, { query: `${query} (${at})` })).end).toBe('complete');
      }
      await ended;
      return world.connections!.sentBytes.reduce((sum, bytes) => sum + bytes, 0);
    });

  // The same seed gives both runs the same background traffic.
  const bytes = ((await countBytes(6)) - (await countBytes(1))) / 5;
  console.log({ bytes });
  expect(bytes).toBeLessThan(150_000);
});

test('a node that misses the direct copy gets it by gossip, and nobody gets it twice', () => {
  // A simulated machine binds this method when it boots.
  const { send } = PeerTransport.prototype;
  const spy = vi.spyOn(PeerTransport.prototype, 'send');
  onTestFinished(() => spy.mockRestore());

  return withAgents(8, async ([sender, ...others]) => {
    let lostCount = 0;
    spy.mockImplementation(function (this: PeerTransport, to, bytes) {
      if (to === others[0]!.node && Buffer.from(bytes).includes(query)) lostCount++;
      else send.call(this, to, bytes);
    });
    const heard: string[] = [];
    for (const agent of others) agent.subscribe({ types: ['broadcast'] }, () => heard.push(agent.name));
    await sleep(100);

    await sender!.broadcast(query);
    await sleep(2_000);
    expect(lostCount).toBe(1);
    expect(heard.sort()).toEqual(others.map(({ name }) => name));
  });
});
