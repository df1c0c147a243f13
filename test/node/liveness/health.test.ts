import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent, type Self } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';
import { pause } from './scene.ts';
import { sicknesses, ways, weigh } from './sick-scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const four = [0, 1, 2, 3];
const findWinner = async (self: Self) =>
  (await self.formCoalition({ goal: 'Weigh', parts: { parcel: weigh.with('') } })).workers.parcel;

test('a broken worker spoils no task of a backlog and is named, while a bad task still dies', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const run = await ways.queue(
      mesh,
      four,
      (worker, input) =>
        worker === 0 || input === 'bad' ? sicknesses.fails() : pause(5_000).then(() => input),
      1,
    );
    const ends = Promise.allSettled(['bad', ...Array<string>(100).fill('good')].map(run));
    await mesh.sleep(20_000);

    expect((await mesh.user.agent.queue('parcels').stats()).avoided).toMatchObject([
      { name: 'worker0', machine: 'n1', reason: 'failing' },
    ]);
    expect((await ends).map(({ status }) => status)).toEqual(['rejected', ...Array(100).fill('fulfilled')]);
  }));

test('a task with `on` runs only on its machines, and one that no machine takes blocks no other', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const workers = await mesh.start(...[0, 1, 2].map((node) => defineAgent({ name: `n${node}` })));
    for (const { agent, name } of workers) agent.queue('files').serve(() => name);
    const queue = mesh.user.agent.queue('files');
    await queue.addAll(Array(100).fill(0), { on: 'absent', priority: 1 });

    const machines = ['n2', 'n2', 'n1', 'n2', 'n0', 'n2'];
    expect(await Promise.all(machines.map(async (on) => queue.result(await queue.add(0, { on }))))).toEqual(
      machines,
    );
    expect(await queue.stats()).toMatchObject({ waiting: 100 });
  }));

test.each(['call', 'call with a key'] as const)('inputs that fail everywhere delay no good %s', (way) =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const run = await ways[way](
      mesh,
      four,
      async (_, input) => (input === 'bad' ? sicknesses.fails() : input),
      undefined,
    );
    for (let count = 0; count < 30; count++) await expect(run('bad')).rejects.toThrow();

    const startedAt = Date.now();
    expect(await run('good')).toBe('good');
    expect(Date.now() - startedAt).toBeLessThan(500);
  }),
);

test('a hanging bidder is named, loses with a new requester on another node, and wins again once it has recovered', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    let isSick = true;
    const define = (name: string, bid: number) =>
      defineAgent({
        name,
        onBid: () => bid,
        skills: [weigh.handle(() => pause(isSick && name === 'top' ? 9e7 : 500).then(() => ''))],
      });
    await mesh.startOn(1, define('top', 0.7), define('other', 0.6));

    await Promise.all([0, 1].map(() => expect(findWinner(mesh.user)).rejects.toThrow('top started parcel')));
    const [newcomer] = await mesh.startOn(2, defineAgent({ name: 'newcomer' }));
    expect([await findWinner(mesh.user), await findWinner(newcomer)]).toEqual(['other', 'other']);

    isSick = false;
    await mesh.sleep(30_000);
    expect([await findWinner(mesh.user), await findWinner(mesh.user)]).toEqual(['top', 'top']);
  }));

test.each([
  [undefined, 'thorough'],
  [30_000, 'thorough'],
])('a slow top bidder with a promise of %s ms leaves the work to the %s one', (timeMs, winner) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const work = (ms: number) => [weigh.handle(() => pause(ms).then(() => ''))];
    await mesh.start(defineAgent({ name: 'quick', skills: work(500) }));
    await findWinner(mesh.user);
    await mesh.start(
      defineAgent({ name: 'thorough', skills: work(20_000), onBid: () => ({ confidence: 1, timeMs }) }),
    );

    expect([await findWinner(mesh.user), await findWinner(mesh.user)]).toEqual(['thorough', winner]);
  }),
);

test('`ask` soon stops choosing a lead whose model fails', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    let sick: number | undefined;
    const spoiled = new Set<number>();
    let question = 0;
    const run = await ways.ask(mesh, [0, 1], async (worker) => {
      sick ??= worker;
      if (worker !== sick) return 'weighed';
      spoiled.add(question);
      return sicknesses.fails();
    });
    await mesh.sleep(3_000);

    for (; question < 12; question++) await run(`parcel ${question}`);
    expect(spoiled.size).toBeLessThanOrEqual(2);
  }));
