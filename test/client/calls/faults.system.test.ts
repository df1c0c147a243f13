/** Calls under load between real processes, while replicas die and nodes stop or are upgraded. */
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import { findFreePorts } from '../../../node/local/free-ports.ts';
import { bin } from '../../harness/command.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { addressOf, startProgram } from './start-program.ts';

const order = z.object({ id: z.string() });
const contract = { input: order, output: order.extend({ by: z.string() }) };
const charge = defineSkill({ name: 'charge', description: 'Charges a card', ...contract });
const lookup = defineSkill({ name: 'lookup', description: 'Finds an order', ...contract, idempotent: true });

test('at 200 calls a second, a killed replica, a frozen one and a stopped node fail no idempotent call', async () => {
  const mesh = await nodesAsProcesses().startSome(3);
  onTestFinished(() => mesh.stop());
  const places = { killed: 1, frozen: 1, left: 2, last: 1 };
  const replicas = await Promise.all(
    Object.entries(places).map(([name, at]) => startProgram(name, mesh.nodes[at]!)),
  );
  const connect = async () => ({ nodes: [addressOf(mesh.nodes[0]!)], key: await createAgentKey() });
  const caller = (await startAgents([defineAgent({ name: 'caller' })], { connect }))[0]!;
  onTestFinished(() => caller.stop());
  const served = new Set<string>();
  await until(async () => served.add((await caller.call(lookup, { id: 'first' })).by).size === 4);

  const lookups: Promise<string>[] = [];
  const charges: Promise<string>[] = [];
  async function load(seconds: number): Promise<void> {
    for (let tick = 0; tick < 10 * seconds; tick++, await sleep(100)) {
      for (let at = 0; at < 20; at++) lookups.push(caller.call(lookup, { id: 'a' }).then(() => 'ok', String));
      for (let at = 0; at < 4; at++) {
        const charged = caller.call(charge, { id: String(charges.length) }, { timeoutMs: 15_000 });
        charges.push(
          charged.then(
            () => 'ok',
            (error) => error.facts.outcome,
          ),
        );
      }
    }
  }
  await load(1);
  replicas[0]!.child.kill('SIGKILL');
  await load(2);
  replicas[1]!.child.kill('SIGSTOP');
  await load(5);
  await Promise.all([mesh.nodes[2]!.stop(), load(4)]);
  replicas[1]!.child.kill('SIGCONT');

  expect(new Set(await Promise.all(lookups))).toEqual(new Set(['ok']));
  const ends = await Promise.all(charges);
  const runs = replicas.flatMap(({ list }) => list('ran'));
  expect(runs).toHaveLength(new Set(runs).size);
  expect(ends.filter((end, id) => end !== 'unknown' && (end === 'ok') !== runs.includes(String(id)))).toEqual(
    [],
  );
  expect(ends.filter((end) => end === 'ok').length).toBeGreaterThan(ends.length / 2);
});

test('agents of 0.13.0 and of this release call each other while both nodes are upgraded', async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const command = unpackRelease('0.13.0', join(mesh.folder, 'release'));
  const old = { client: join(dirname(command), '../client.ts') };
  const startOld = async () => mesh.start({ command, port: (await findFreePorts(1))[0]! });
  const near = await startOld();
  const far = await startOld();
  const workers = await Promise.all([startProgram('old-worker', far, old), startProgram('new-worker', far)]);
  const watcher = await mesh.attach(near, 'watcher');
  await until(async () =>
    (await watcher.discover('Charges a card'))[0]!.hits.some(({ node }) => node === far.did),
  );
  await until(async () => (await watcher.listAgents()).length === 3);
  const calling = { workers: ['old-worker', 'new-worker'] };
  const callers = await Promise.all([
    startProgram('old-caller', near, { ...old, ...calling }),
    startProgram('new-caller', near, calling),
  ]);

  async function untilAllPairsWork(): Promise<void> {
    const count = () =>
      callers.flatMap(({ list }) =>
        calling.workers.map((to) => list('ok').filter((id) => id.includes(to)).length),
      );
    const before = count();
    await until(() => count().every((now, at) => now >= before[at]! + 10) || listFailures().length > 0);
  }
  const listFailures = () => callers.flatMap(({ list }) => list('failed'));
  await untilAllPairsWork();
  for (const at of [0, 1]) {
    await mesh.nodes[at]!.stop();
    await mesh.restart(at, { command: bin, port: Number(new URL(mesh.nodes[at]!.httpUrl).port) });
    await untilAllPairsWork();
  }
  await Promise.all(callers.map(({ child }) => child.stdin.end() && once(child, 'close')));
  expect(listFailures()).toEqual([]);
  const sorted = (programs: typeof callers, word: string) =>
    programs.flatMap(({ list }) => list(word)).sort();
  expect(sorted(workers, 'ran')).toEqual(sorted(callers, 'ok'));
}, 400_000);
