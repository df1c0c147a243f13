/** Beliefs after partitions and crashes. `python/tests/test_belief_faults.py` has the same cases. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type BeliefChange, defineAgent, type Self } from '../../../client.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';

/** The agents have reported `before`, and report `apart` on three sides of a partition, two minutes after each other. */
interface Case {
  readonly before: string;
  readonly apart: string;
  /** The value, its status, and the number of its rivals. */
  readonly get: string;
}

const cases: readonly Case[] = JSON.parse(
  readFileSync(new URL('repeat-cases.json', import.meta.url), 'utf8'),
);
const rooms = Array.from({ length: 12 }, (_, at) => `room${at}`);
const report = ({ user }: TestMesh, value: string) =>
  Promise.all(rooms.map((room) => user.graph.set(room, 'heat', value)));

test('a repeated report counts at its time, also against rivals that its node has not seen', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const agents = await mesh.start(...['a', 'b', 'c'].map((name) => defineAgent({ name })));
    async function play(steps: string, subject: string, pauseMs: number): Promise<void> {
      for (const step of steps.split('; ')) {
        const [name, verb, value] = step.split(' ');
        const { graph } = agents.find((agent) => agent.name === name)!;
        await mesh.sleep(pauseMs);
        if (verb === 'set') await graph.set(subject, 'state', value!);
        else await graph.claim('A claim', { subject, predicate: 'state', value });
      }
    }

    await Promise.all(cases.map(({ before }, at) => play(before, `case ${at}`, 2_000)));
    await mesh.sleep(3_000);
    await mesh.split([0], [1], [2]);
    await Promise.all(cases.map(({ apart }, at) => play(apart, `case ${at}`, 120_000)));
    await mesh.heal();
    await mesh.sleep(40_000);

    for (const { graph } of agents) {
      const found = cases.map(async (example, at) => {
        const belief = await graph.get(`case ${at}`, 'state');
        return { ...example, get: `${belief?.value} ${belief?.status} ${belief?.rivals.length}` };
      });
      expect(await Promise.all(found)).toEqual(cases);
    }
  }));

test('a gauge that repeats its value each second writes once a minute, and changes nothing else', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    let heardCount = 0;
    await mesh.start(defineAgent({ name: 'panel', onBelief: { state: () => void heardCount++ } }));
    const { graph } = mesh.user;
    const id = await graph.set('pump', 'state', 'on');
    const times = new Set<number | undefined>();

    for (let second = 0; second < 200; second++) {
      await mesh.sleep(1_000);
      expect(await graph.set('pump', 'state', 'on')).toBe(id);
      times.add((await graph.get('pump', 'state'))?.at);
    }
    expect([times.size, heardCount]).toEqual([4, 1]);
    expect(await graph.get('pump', 'state')).toMatchObject({ status: 'hypothesis', claim: { support: 0 } });
  }));

async function deployHeater(mesh: TestMesh) {
  const actions: { subject: string; value: unknown; did: string }[] = [];
  const heat = ({ subject, belief }: BeliefChange, { did }: Self) =>
    void actions.push({ subject, value: belief?.value, did });
  await mesh.deploy(defineAgent({ name: 'heater', runOnce: ['onBelief'], onBelief: { heat } }), {
    replicas: [1, 2],
  });
  await report(mesh, 'cold');
  await mesh.sleep(5_000);

  const listLast = () => rooms.map((room) => actions.findLast(({ subject }) => subject === room)?.value);
  return { actions, listLast };
}

test('with `runOnce` and no fault, each change runs one handler', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const { actions } = await deployHeater(mesh);
    await report(mesh, 'hot');
    await mesh.sleep(120_000);

    expect(actions).toHaveLength(2 * rooms.length);
    expect(new Set(actions.map(({ did }) => did)).size).toBe(2);
  }));

test.for(['crash', 'freeze'] as const)(
  'after a replica’s %s, the other one hears the changes of its subjects',
  (fault) =>
    testMesh({ nodes: 3 }, async (mesh) => {
      const { listLast } = await deployHeater(mesh);
      await Promise.all([mesh[fault](1), report(mesh, 'hot')]);
      await mesh.sleep(120_000);

      expect(listLast()).toEqual(rooms.map(() => 'hot'));
    }),
);

test('a replica that has acted on old values in a partition acts on the present ones after it', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const { actions, listLast } = await deployHeater(mesh);
    await mesh.split([0, 1], [2]);
    await report(mesh, 'hot');
    await mesh.sleep(120_000);
    expect(listLast()).toContain('cold');

    await mesh.heal();
    await mesh.sleep(120_000);
    expect(listLast()).toEqual(rooms.map(() => 'hot'));

    actions.length = 0;
    await report(mesh, 'warm');
    await mesh.sleep(10_000);
    expect(actions).toHaveLength(rooms.length);
  }));
