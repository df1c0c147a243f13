/** The search for tools, and requests in plain words, among many agents. */
import { expect, test, vi } from 'vitest';
import { describeFoundTools, matchTools } from '../../../client/tools/index.ts';
import { callTool, searchTools } from '../../../client.ts';
import { both, inTravelMesh, list, taxi } from './travel.ts';

test('a search does not wait for a frozen agent whose tools it would not return', () =>
  inTravelMesh(async ({ mesh, typed, meters }) => {
    await mesh.startOn(0, ...meters(10));
    await mesh.startOn(1, typed('pool', 'pool_hours', 'Tells when the city opens its water park'));
    await mesh.freeze(1);
    const startMs = Date.now();

    expect(await searchTools(mesh.user.agent, 'read a water meter')).toHaveLength(5);
    expect(Date.now() - startMs).toBeLessThan(1_000);
  }));

test('a search passes over the tools that the caller may not use', () =>
  inTravelMesh(async ({ mesh, typed, taxis }) => {
    const closed = Array.from({ length: 60 }, (_, at) =>
      typed(`closed-${at}`, 'taxi', 'Books a taxi', { audience: ['nobody'] }),
    );
    await mesh.start(...closed, taxis());
    const found = await searchTools(mesh.user.agent, 'Books a taxi', { limit: 1 });
    expect(found.map(({ id }) => id)).toEqual(['taxis/taxi_booking']);
  }));

test('a search says what a skill returns, and a prompt shows each skill once', () =>
  inTravelMesh(async ({ mesh, typed, hotels }) => {
    const copies = Array.from({ length: 5 }, (_, at) =>
      typed(`atlas-${at}`, 'city_code', 'Looks up the code of a city'),
    );
    await mesh.start(...copies, hotels());

    const found = await searchTools(mesh.user.agent, 'the code of a city');
    expect(found.map(({ name }) => name)).toEqual(copies.map(() => 'city_code'));
    expect(found[0]!.outputSchema).toMatchObject({ properties: { result: { type: 'string' } } });

    const shown = await matchTools(mesh.user.agent, ['the code of a city']);
    expect(shown.map(({ name, alsoAt }) => [name, alsoAt.length])).toEqual([
      ['city_code', 4],
      ['hotel_search', 0],
    ]);
    expect(describeFoundTools(shown)).toContain('\nreturns: result');
  }));

test('searches and calls share one list of servers, which follows newcomers and leavers', () =>
  inTravelMesh(async ({ mesh, meters, taxis }) => {
    const { agent } = mesh.user;
    await mesh.start(...meters(5));
    const query = vi.spyOn(agent, 'query');
    for (let count = 0; count < 5; count++) {
      const [tool] = await searchTools(agent, 'read a water meter');
      await callTool(agent, tool!.id, { id: 'today' });
    }
    expect(query.mock.calls.filter(([what]) => what === 'machines')).toHaveLength(1);

    const [newcomer] = await mesh.start(taxis());
    expect((await searchTools(agent, 'book a taxi'))[0]!.id).toBe('taxis/taxi_booking');
    await newcomer.stop();
    await mesh.sleep(1_000);
    await expect(callTool(agent, 'taxis/taxi_booking', { id: '7:00' })).rejects.toMatchObject({
      code: 'AMP-2705',
    });
  }));

test.for(['gossip', 'dht'] as const)('with %s, a server that the list lacks is found and called', (index) =>
  inTravelMesh(
    async ({ mesh, names, atlas, taxis }) => {
      const { agent } = mesh.user;
      await mesh.start(atlas(), taxis());
      const read = agent.directory.read.bind(agent.directory);
      vi.spyOn(agent.directory, 'read').mockImplementation(async (key, ...rest) => {
        const value = await read(key, ...rest);
        return key === 'tool servers' && Array.isArray(value)
          ? value.filter(({ input }) => input.name === 'atlas')
          : value;
      });

      const [tool] = await searchTools(agent, 'book a taxi');
      await callTool(agent, tool!.id, { id: '7:00' });
      expect(names()).toEqual(['taxi_booking']);
    },
    { nodes: 4, index },
  ),
);

test('among 100 agents and with a slow LLM, each skill runs once', () =>
  inTravelMesh(async ({ mesh, script, ran, taxis, guide, meters, lead, ask }) => {
    await mesh.start(taxis(), guide(), ...meters(100));
    script.pause = () => mesh.sleep(10_000);
    await lead([list, taxi], { checkpoints: 'shared' });

    expect((await ask(both)).outcome).toBe('answered');
    expect(ran).toEqual([
      ['packing_list', 'Lisbon'],
      ['taxi_booking', '7:00'],
    ]);
  }));
