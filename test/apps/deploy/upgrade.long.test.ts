/** A running service of 0.13.0 with a deployment and state is upgraded in place under calls, beside a host that stays at 0.13.0. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { defineAgent, defineSkill, startAgents } from '../../../client.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { listOwnReplicas } from './scene.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-upgrade-'));
const runsFile = join(folder, 'runs');
const skills = {
  count: {
    name: 'count',
    description: 'Counts its calls',
    state: { name: 'counter', initial: { count: 0 } },
  },
  send: { name: 'send', description: 'Sends a parcel' },
};

const writeShop = (version: number) => `// Version ${version}
import { appendFileSync } from 'node:fs';
import { defineAgent, defineSkill } from 'ampmesh/client';
const record = (id) => appendFileSync(${JSON.stringify(runsFile)}, id + '\\n');
export const shop = defineAgent({ name: 'shop', skills: [
  defineSkill(${JSON.stringify(skills.count)}).handle((id, _, work) => (record(id), String(++work.state.count))),
  defineSkill(${JSON.stringify(skills.send)}).handle((id, self) => (record(id), self.sleep(100).then(() => 'sent'))),
] });
`;

function build(source: string, name: string): string {
  const place = join(folder, name);
  const script = `const { buildCommand, copyAssets } = await import('./scripts/build-command.ts');
    await buildCommand(process.argv[1]); copyAssets(process.argv[1]);`;
  mkdirSync(place);
  symlinkSync(resolve(source, 'node_modules'), join(place, 'node_modules'));
  execFileSync(process.execPath, ['--input-type=module', '-e', script, place], { cwd: source });
  return place;
}

test('no call fails or runs twice', async () => {
  const stays = new ServiceMachine(join(folder, 'stays'));
  const moves = new ServiceMachine(join(folder, 'moves'));
  onTestFinished(async () => {
    await Promise.all([stays, moves].map((machine) => machine.try('down')));
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });

  unpackRelease('0.13.0', join(folder, 'source'));
  const released = build(join(folder, 'source'), 'released');
  const current = build('.', 'current');
  const installed = join(folder, 'installed');
  cpSync(released, installed, { recursive: true });
  stays.command = join(released, 'cli/ampmesh.js');
  moves.command = join(installed, 'cli/ampmesh.js');

  await stays.run('up', '--name', 'stays', ...(await ownPortFlags()));
  await moves.run(
    'up',
    (await stays.run('invite', '--trusted')).trim(),
    '--name',
    'moves',
    ...(await ownPortFlags()),
  );
  const link = (await moves.run('deploy', 'invite')).trim();
  for (const machine of [stays, moves]) await machine.run('deploy', 'allow', link);

  async function deploy(version: number): Promise<void> {
    moves.write('shop/shop.ts', writeShop(version));
    moves.write('shop/words.yaml', 'can: Counts the words of a text\nrun: [wc, -w]\n');
    await moves.run('deploy', 'shop', '--replicas', 'all', '--trial', '2s');
    for (const machine of [stays, moves]) {
      await expect.poll(() => listOwnReplicas(machine)).toEqual([`shop ${version} running`]);
    }
  }
  await deploy(1);
  moves.write('served/tuner.yaml', 'can: Tunes pianos\nrun: [echo, The piano is tuned.]\n');
  await moves.run('add', 'agent', 'serve', 'served');

  const url = `${(await stays.status()).service!.node.httpUrl!.replace('http', 'ws')}/amp/mesh`;
  const token = readFileSync(join(stays.home, '.ampmesh/node/agent-token'), 'utf8').trim();
  const [caller] = await startAgents([defineAgent({ name: 'caller' })], { nodes: [{ url, token }] });
  const counted: Promise<string>[] = [];
  const sent: Promise<string>[] = [];
  const load = setInterval(() => {
    counted.push(
      caller!.call(defineSkill(skills.count), `count ${counted.length}`, { key: 'one' }).catch(String),
    );
    for (const _ of [1, 2, 3]) {
      sent.push(caller!.call(defineSkill(skills.send), `send ${sent.length}`).catch(String));
    }
  }, 300);
  onTestFinished(() => {
    clearInterval(load);
    return caller!.stop();
  });

  // The old service and the old autoscaler now start the new programs.
  rmSync(installed, { recursive: true });
  renameSync(current, installed);
  await deploy(2);
  expect(await moves.run('ask', 'Tune my piano')).toContain('The piano is tuned.');

  await moves.run('down');
  await moves.run('up', '--detach');
  await expect.poll(() => listOwnReplicas(moves)).toEqual(['shop 2 running']);
  await deploy(3);

  clearInterval(load);
  expect(new Set(await Promise.all(sent))).toEqual(new Set(['sent']));
  expect((await Promise.all(counted)).sort()).toEqual(counted.map((_, at) => String(at + 1)).sort());
  expect(readFileSync(runsFile, 'utf8').trim().split('\n')).toHaveLength(sent.length + counted.length);
  console.log(`${sent.length} plain calls and ${counted.length} calls with a key ran once each.`);
}, 900_000);
