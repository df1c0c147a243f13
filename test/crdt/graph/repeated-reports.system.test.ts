/** Repeated reports, erasures, and handlers with `runOnce`, also beside partitions and upgrades. */
import { expect, test } from 'vitest';
import { createAgentKey, defineAgent, type RunningAgent, startAgents } from '../../../index.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';

const named = (name: string) => defineAgent({ name });
const hosts = [...Array(12).keys()].map((at) => `host-${at}`).sort();

/** Reports the same value for a few minutes, and returns the ids. */
async function repeat(mesh: TestMesh, sensor: RunningAgent, value: string): Promise<string[]> {
  const ids: string[] = [];
  for (let count = 0; count < 4; count++) {
    ids.push(await sensor.graph.set('web', 'state', value));
    await mesh.sleep(70_000);
  }
  return ids;
}

test('a repeated report wakes no handler, and stays one claim', () =>
  testMesh(async (mesh) => {
    const events: string[] = [];
    const [sensor] = await mesh.start(
      named('sensor'),
      defineAgent({
        name: 'watcher',
        onClaim: () => void events.push('claim'),
        onBelief: { state: () => events.push('belief') },
      }),
    );

    expect(new Set(await repeat(mesh, sensor, 'up')).size).toBe(1);
    expect(events.toSorted()).toEqual(['belief', 'claim']);
    expect(await mesh.user.graph.query({ subject: 'web' })).toMatchObject([{ support: 0, dispute: 0 }]);
    expect(await mesh.user.graph.query({ status: 'retracted' })).toHaveLength(0);
  }));

test('a repeated report stays a fact, and becomes one only once', () =>
  testMesh(async (mesh) => {
    let factCount = 0;
    const [sensor] = await mesh.start(
      defineAgent({ name: 'sensor', onFact: () => factCount++ }),
      ...['ada', 'bo'].map((name) => defineAgent({ name, onClaim: () => 'support' })),
    );

    await repeat(mesh, sensor, 'up');
    expect(await mesh.user.graph.get('web', 'state')).toMatchObject({ value: 'up', status: 'fact' });
    expect(factCount).toBe(1);
  }));

test.each(['retract', 'erase'] as const)(
  '%s of a repeated report restores the value that it had ended',
  (end) =>
    testMesh(async (mesh) => {
      const [first, second] = await mesh.start(named('first'), named('second'));
      await first.graph.set('web', 'state', 'up');
      await mesh.sleep(2_000);

      const [id] = await repeat(mesh, second, 'down');
      await second.graph[end](id!);
      await mesh.sleep(3_000);
      expect(await mesh.user.graph.get('web', 'state')).toMatchObject({ value: 'up', rivals: [] });
    }),
);

test('a change beyond a partition leads if it came after the last repeat', () =>
  testMesh(async (mesh) => {
    const [first, second] = await mesh.start(named('first'), named('second'));
    await first.graph.set('web', 'state', 'up');
    await mesh.sleep(2_000);

    await mesh.split([0], [1, 2]);
    await repeat(mesh, first, 'up');
    await second.graph.set('web', 'state', 'down');
    await mesh.heal();
    await mesh.sleep(40_000);
    expect(await mesh.user.graph.get('web', 'state')).toMatchObject({
      value: 'down',
      status: 'hypothesis',
      rivals: [],
    });
  }));

test('a repeat does not outweigh the disputes of its report', () =>
  testMesh(async (mesh) => {
    const [sensor] = await mesh.start(
      named('sensor'),
      defineAgent({ name: 'critic', onClaim: () => 'dispute' }),
    );

    await repeat(mesh, sensor, 'up');
    expect(await mesh.user.graph.get('web', 'state')).toMatchObject({ status: 'contested', against: 1 });
  }));

test('repeats make no fact of a report, whichever replica writes them', () =>
  testMesh(async (mesh) => {
    const { replicas } = await mesh.deploy(named('sensor'));

    for (const replica of [...replicas, ...replicas]) {
      await replica.graph.set('web', 'state', 'up');
      await mesh.sleep(70_000);
    }
    expect(await mesh.user.graph.get('web', 'state')).toMatchObject({
      status: 'hypothesis',
      claim: { support: 0 },
    });
  }));

test('a repeat at another node is no second supporter', () =>
  testMesh({ nodes: 4 }, async (mesh) => {
    const [sensor] = await mesh.startOn(1, named('sensor'));
    await mesh.startOn(3, defineAgent({ name: 'checker', onClaim: () => 'support' }));
    await sensor.graph.set('web', 'state', 'up');
    await mesh.sleep(2_000);

    await mesh.kill(1);
    await repeat(mesh, sensor, 'up');
    expect(await mesh.user.graph.get('web', 'state')).toMatchObject({
      status: 'hypothesis',
      claim: { support: 1 },
    });
  }));

test('a text that was erased can be reported again, and outlasts a restart', () =>
  testMesh(async (mesh) => {
    const [sensor] = await mesh.startOn(1, named('sensor'));
    await sensor.graph.erase(await sensor.graph.set('web', 'state', 'up'));
    await sensor.graph.set('web', 'state', 'up');
    await mesh.sleep(2_000);

    await mesh.crash(1);
    await mesh.restart(1);
    expect((await mesh.user.graph.get('web', 'state'))?.value).toBe('up');
  }));

async function deployPager(mesh: TestMesh) {
  const pages: { subject: string; replica: string }[] = [];
  const pager = defineAgent({
    name: 'pager',
    runOnce: ['onBelief'],
    onBelief: { state: ({ subject }, self) => pages.push({ subject, replica: self.did }) },
  });
  const deployment = await mesh.deploy(pager, { replicas: [1, 2] });

  for (const host of hosts) await mesh.user.graph.set(host, 'state', 'down');
  await mesh.until(() => pages.length === hosts.length);
  return { pages, pager, deployment };
}

test.each([
  ['another machine crashes', (mesh: TestMesh) => mesh.crash(3)],
  [
    'a replica’s machine stalls for three seconds',
    (mesh: TestMesh) => mesh.freeze(2).then(() => mesh.thaw(2)),
  ],
  [
    'the replicas are cut off for three seconds',
    (mesh: TestMesh) => mesh.cut([1], [2]).then(() => mesh.heal()),
  ],
])('a handler with runOnce does not run again if %s', (_, disturb) =>
  testMesh({ nodes: 4 }, async (mesh) => {
    const { pages } = await deployPager(mesh);

    await disturb(mesh);
    await mesh.sleep(60_000);
    expect(pages.map(({ subject }) => subject).sort()).toEqual(hosts);
  }),
);

test.each([
  ['a stall', (mesh: TestMesh) => mesh.freeze(2).then(() => mesh.thaw(2))],
  ['a restart of a machine', (mesh: TestMesh) => mesh.crash(2).then(() => mesh.restart(2))],
])('a handler with runOnce runs once for a change soon after %s', (_, disturb) =>
  testMesh(async (mesh) => {
    const { pages } = await deployPager(mesh);
    await disturb(mesh);
    await mesh.sleep(15_000);

    pages.length = 0;
    for (const host of hosts) await mesh.user.graph.set(host, 'state', 'up');
    await mesh.sleep(90_000);
    expect(pages.map(({ subject }) => subject).sort()).toEqual(hosts);
  }),
);

test('an upgrade runs a handler with runOnce at most once for each subject', () =>
  testMesh(async (mesh) => {
    const { pages, pager, deployment } = await deployPager(mesh);

    pages.length = 0;
    await deployment.upgrade(pager);
    await mesh.sleep(90_000);
    expect(new Set(pages.map(({ subject }) => subject)).size).toBe(pages.length);
  }));

test('a replica that survives a crash does not handle its own subjects again', () =>
  testMesh(async (mesh) => {
    const { pages, deployment } = await deployPager(mesh);
    const { did } = deployment.replicas[0]!;
    const own = pages.filter(({ replica }) => replica === did).map(({ subject }) => subject);

    await mesh.crash(2);
    await mesh.sleep(60_000);
    expect(pages.map(({ subject }) => subject).filter((subject) => own.includes(subject))).toEqual(own);
  }));

test('an environment can return to the common graph once its agents have stopped', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const connect = async () => ({ nodes: mesh.addresses, key: await createAgentKey() });
    const init = { connect, environment: 'staging', onWarning: () => undefined };
    await mesh.user.graph.set('web', 'state', 'up');

    const [draft] = await startAgents([named('draft')], { ...init, graph: 'own' });
    await draft!.graph.set('web', 'state', 'down');
    await draft!.stop();
    await mesh.sleep(5_000);

    const [reader] = await startAgents([named('reader')], { ...init, graph: 'common' });
    expect((await reader!.graph.get('web', 'state'))?.value).toBe('up');
    await reader!.stop();
  }));
