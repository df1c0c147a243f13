import { expect, test } from 'vitest';
import { connectAgent, createAgentKey, findAgents } from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { attach, inWorld, namesOf, range, sleep, soil } from './world.ts';

test.each([
  { index: 'gossip', nodes: 2, visitors: 205, stopped: 8, live: 3 },
  { index: 'gossip', nodes: 2, visitors: 0, stopped: 300, live: 3 },
  { index: 'dht', nodes: 12, visitors: 0, stopped: 40, live: 1 },
  { index: 'dht', nodes: 12, visitors: 0, stopped: 0, live: 20 },
  { index: 'dht', nodes: 20, visitors: 0, stopped: 45, live: 45 },
] as const)(
  '$index, $nodes nodes: $live agents are found after $visitors visitors and $stopped stops',
  (row) =>
    inWorld(row.index, row.nodes, async () => {
      const user = await attach(0, 'user');
      for (const at of range(row.visitors)) (await attach(1, `script${at}`)).close();
      for (const _ of range(row.stopped)) (await attach(1, 'stopped', soil)).close();
      const live = await Promise.all(range(row.live).map((at) => attach(1, `live${at}`, soil)));
      await sleep(25_000);

      expect(namesOf(await findAgents(user, soil))).toEqual(namesOf(live));
      expect(namesOf((await user.listAgents()).filter(({ isOnline }) => isOnline))).not.toContain('stopped');
    }),
);

test('an agent whose records were withdrawn is found when it returns', () =>
  inWorld('gossip', 2, async () => {
    const user = await attach(0, 'user');
    const init = {
      nodes: [addressOfPlace(1)],
      name: 'early',
      key: await createAgentKey(),
      capabilities: [{ text: soil }],
    };
    (await connectAgent(init)).close();
    for (const _ of range(160)) (await attach(1, 'stopped', soil)).close();
    await sleep(5_000);
    expect(await user.listAgents([init.key.did])).toMatchObject([{ isOnline: false, capabilities: [] }]);

    await connectAgent(init);
    await sleep(5_000);
    expect(namesOf(await findAgents(user, soil))).toEqual(['early']);
  }));

test('a search of the DHT says that it is cut', () =>
  inWorld('dht', 2, async () => {
    const user = await attach(0, 'user');
    for (const at of range(130)) await attach(1, `live${at}`, soil);
    await sleep(5_000);

    expect(await user.query('discover', soil, { brief: true })).toMatchObject({ complete: false });
    expect((await findAgents(user, soil)).isCut).toBe(true);
  }));

test('hits on nodes that are no neighbours have their names, and stay found', () =>
  inWorld('dht', 70, async () => {
    const user = await attach(0, 'user');
    await sleep(10_000);
    const live = await Promise.all(range(20).map((at) => attach(1 + 3 * at, `live${at}`, soil)));

    for (const _ of range(2)) {
      await sleep(6_000);
      expect(namesOf(await findAgents(user, soil))).toEqual(namesOf(live));
    }
  }));
