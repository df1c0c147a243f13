/** Real nodes measure a step of a clock, and report a neighbour's faults. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Agent, findAgents, openMemory } from '../../../client.ts';
import { spawnNats } from '../../../node/local/spawn-nats.ts';
import type { NodeInit } from '../../../node/node-init.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { runCommand } from '../permissions/scene.ts';
import { listStores, untilBalanced, untilRedundant } from '../queues/stores.ts';

const hourMs = 3_600_000;
const hasNats = (await listStores()).includes('nats');

/** Starts three nodes whose clocks the test can put ahead. */
async function startMesh(hasWorkStore = false) {
  const mesh = nodesInProcess();
  const nats = hasWorkStore ? await spawnNats(join(mesh.folder, 'nats'), { serverCount: 1 }) : undefined;
  onTestFinished(() => mesh.stop().finally(() => nats?.stop()));

  const aheadMs = [0, 0, 0];
  for (const at of aheadMs.keys()) {
    const time: NodeInit['time'] = {
      wallMs: () => Date.now() + aheadMs[at]!,
      steadyMs: () => performance.now(),
    };
    await mesh.start({ time, ...(nats && { workStore: `${nats.url}/work` }) });
  }
  await until(() =>
    mesh.nodes.every(
      ({ transport }) => transport.links.neighbours().filter((neighbour) => neighbour.features).length === 2,
    ),
  );
  return { mesh, aheadMs };
}

/** Lets the file system report no free block for this folder. */
function fillDisk(folder: string): void {
  const { statfsSync } = fs;
  const spy = vi.spyOn(fs, 'statfsSync').mockImplementation((path) => {
    const sizes = statfsSync(path);
    return path === folder ? Object.assign(sizes, { bfree: 0, bavail: 0 }) : sizes;
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
}

test.each([
  { log: 'the keepers', hasWorkStore: false, partitions: 0 },
  ...(hasNats
    ? [
        { log: 'a log in NATS', hasWorkStore: true, partitions: 0 },
        { log: 'a partition', hasWorkStore: true, partitions: 3 },
      ]
    : []),
])(
  'tasks keep their deadlines while the leader of $log steps an hour ahead',
  async ({ hasWorkStore, partitions }) => {
    const { mesh, aheadMs } = await startMesh(hasWorkStore);
    await untilRedundant(await mesh.attach(0, 'first'), 3);
    const leader = mesh.nodes.findIndex(({ peer }) => peer.keeping.made?.machine.service !== undefined);
    // Each node leads a partition, so this takes one that does not lead the shared log.
    const wrong = (leader + Math.sign(partitions)) % 3;
    const queue = (await mesh.attach((wrong + 1) % 3, 'user')).queue('chores');
    if (partitions > 0) {
      await queue.configure({ partitions });
      await untilBalanced(queue, 3);
    }

    const values = Array.from({ length: 30 }, (_, at) => at);
    const ids = await Promise.all(values.map((value) => queue.add(value, { deadlineMs: hourMs / 2 })));
    aheadMs[wrong] = hourMs;
    await until(() =>
      mesh.nodes[(wrong + 1) % 3]!.transport.links.problems().some(({ kind }) => kind === 'clock'),
    );

    const worker = queue.serve(({ value }) => value, { concurrency: 10 });
    onTestFinished(() => worker.stop());
    expect(await Promise.all(ids.map((id) => queue.result(id)))).toEqual(values);
  },
);

test('a command that fails on a slow machine names its clock', async () => {
  const { mesh, aheadMs } = await startMesh();
  const call = (...flags: string[]) => runCommand(mesh.nodes[0]!, 'tools', 'call', 'mailer/send', ...flags);
  const clock = "The clock of this machine is 10 minutes behind its neighbours'.";
  expect((await call()).text).not.toContain('clock');

  aheadMs.fill(600_000, 1);
  await until(async () => (await call()).text.includes(clock));
  expect((await call('--json')).text.replaceAll(/\s/g, '')).toContain(
    `"clock":"${clock.replaceAll(' ', '')}"`,
  );
});

test.each([600_000, -48 * hourMs])(
  'an agent that has joined before its clock was measured %i ms ahead gets a key for the agreed time',
  async (aheadMs) => {
    const mesh = nodesInProcess();
    onTestFinished(() => mesh.stop());
    await mesh.start({ time: { wallMs: () => Date.now() + aheadMs, steadyMs: () => performance.now() } });
    const writer = await mesh.attach(0, 'writer');
    await mesh.startSome(2);
    const register = openMemory(await mesh.attach(1, 'reader'), 'commons').register('mode');
    await register.set('auto');

    await until(() => {
      const { at, expiresAt } = mesh.nodes[0]!.peer.local.get(writer.did)!.attachment;
      return at < Date.now() + 60_000 && expiresAt > Date.now();
    });
    await openMemory(writer, 'commons').register('mode').set('manual');
    await until(async () => (await register.get()) === 'manual');
  },
);

test('a node that restarts under a slow clock dates no value before it has met its neighbours', async () => {
  const { mesh, aheadMs } = await startMesh();
  const openRegister = (agent: Agent) => openMemory(agent, 'commons').register('mode');
  const first = await mesh.host(0, 'panel', []);
  await openRegister(await mesh.attach(1, 'user')).set('auto');
  await until(async () => (await openRegister(first).get()) === 'auto');
  first.close();
  for (const node of mesh.nodes) await node.stop();

  aheadMs[0] = -600_000;
  await mesh.restart(0);
  const writing = openRegister(await mesh.host(0, 'other', [])).set('manual');
  await mesh.restart(1);
  await mesh.restart(2);
  await writing;
  const register = openRegister(await mesh.attach(2, 'reader'));
  await until(async () => (await register.get()) === 'manual');
});

test('a record that was made too long on a wrong clock is replaced once the clock is right', async () => {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  let aheadMs = -48 * hourMs;
  await mesh.start({ time: { wallMs: () => Date.now() + aheadMs, steadyMs: () => performance.now() } });
  await mesh.startSome(2);
  const { did } = await mesh.attach(0, 'writer');
  const readLifetimeMs = () => {
    const { at, expiresAt } = mesh.nodes[0]!.peer.local.get(did)!.attachment;
    return expiresAt - at;
  };
  await until(() => readLifetimeMs() > 24 * hourMs);

  aheadMs = 0;
  await until(() => readLifetimeMs() === 24 * hourMs);
});

test('a skill that was announced on a wrong clock is found once the clock is right', async () => {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  // With this offset the attachment is too long for the other nodes, and the skill's record outlasts the correction.
  let aheadMs = -23.5 * hourMs;
  await mesh.start({ time: { wallMs: () => Date.now() + aheadMs, steadyMs: () => performance.now() } });
  await mesh.startSome(2);
  const { peer, transport } = mesh.nodes[0]!;
  await until(() => transport.peers().filter((node) => transport.clockAheadMs?.(node)).length === 2);
  const worker = await mesh.attach(0, 'worker', [{ text: 'Measures soil moisture' }]);
  const { at, expiresAt } = peer.local.get(worker.did)!.attachment;
  expect(expiresAt - at).toBeGreaterThan(24 * hourMs);

  aheadMs = 0;
  const asker = await mesh.attach(1, 'asker');
  await expect.poll(() => findAgents(asker, 'measures soil moisture')).toMatchObject([{ name: 'worker' }]);
});

test('`doctor` names a clock that is 25 s off, and the full disk of another machine', async () => {
  const { mesh, aheadMs } = await startMesh();
  const doctor = () => runCommand(mesh.nodes[0]!, 'doctor');
  aheadMs[1] = 25_000;
  expect(await doctor()).toMatchObject({
    code: 0,
    text: expect.stringMatching(/clock of "n1" .* is 2\d seconds ahead/),
  });

  fillDisk(join(mesh.folder, 'n2'));
  await until(async () => /disk of "n2" .* is full/.test((await doctor()).text));
  expect((await doctor()).code).toBe(1);
});
