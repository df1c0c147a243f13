/** The runbook "Lost operator", with real processes and commands. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { findFreePorts } from '../../../node/local/free-ports.ts';
import { bin } from '../../harness/command.ts';
import { until } from '../../harness/nodes.ts';

const root = mkdtempSync(join(tmpdir(), 'ampmesh-lost-operator-'));
const children = new Map<string, ChildProcess>();
afterAll(() => {
  for (const child of children.values()) child.kill('SIGKILL');
  rmSync(root, { recursive: true, force: true, maxRetries: 3 });
});

/** Each machine is a folder with its own home. */
function placeOf(machine: string) {
  const cwd = join(root, machine);
  mkdirSync(cwd, { recursive: true });
  return { cwd, env: { ...process.env, HOME: cwd, AMPMESH_HOME: join(cwd, 'home') } };
}

function run(
  machine: string,
  ...args: readonly string[]
): Promise<{ code: unknown; out: string; err: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [bin, ...args], placeOf(machine), (error, out, err) =>
      resolve({ code: error?.code ?? 0, out, err }),
    ),
  );
}

async function start(machine: string, ...args: readonly string[]): Promise<void> {
  const child = spawn(process.execPath, [bin, 'node', '--port', '0', ...args], placeOf(machine));
  children.set(machine, child);
  let log = '';
  child.stderr.on('data', (text) => (log += text));
  await until(() => log.includes('"ready"') || child.exitCode !== null);
  expect(log).toContain('"ready"');
}

const joinMesh = (machine: string, name: string, link: string) =>
  start(machine, '--join', link, '--name', name, '--listen', '/ip4/127.0.0.1/tcp/0');
const statusOf = async (machine: string) => JSON.parse((await run(machine, 'status', '--json')).out);

test('after the first node is destroyed, another one revokes a token and invites a replacement', async () => {
  const port = String((await findFreePorts(1))[0]);
  const made = JSON.parse(
    (await run('a', 'init', '--mesh', 'lab', '--name', 'alpha', '--closed', '--port', port, '--json')).out,
  );
  await start('a', '--config', 'ampmesh.yaml');
  await Promise.all([joinMesh('b', 'beta', made.link), joinMesh('c', 'gamma', made.link)]);
  await until(async () => (await statusOf('b')).peerCount === 2);
  const create = async (name: string) =>
    JSON.parse(
      (await run('a', 'token', 'create', '--name', name, '--may', 'ask', '--until', '1h', '--json')).out,
    ).token;
  const leaked = await create('leaked');
  const kept = await create('kept');
  const works = async (machine: string, token: string) =>
    (await run(machine, 'agents', '--token', token)).code === 0;
  await until(() => works('c', kept));
  children.get('a')!.kill('SIGKILL');

  expect((await run('b', 'mesh', 'remove', 'alpha')).err).toContain('AMP-1220');
  expect((await run('b', 'token', 'create', '--name', 'own', '--may', 'ask', '--until', '1h')).err).toContain(
    'only on this node',
  );
  const otherKey = JSON.parse((await run('other', 'init', '--json')).out).recoveryKey;
  expect((await run('b', 'mesh', 'operators', 'recover', otherKey)).err).toContain('AMP-1603');
  expect(await run('b', 'mesh', 'operators', 'recover', made.recoveryKey)).toMatchObject({ code: 0 });
  expect(await run('b', 'mesh', 'operators', 'remove', 'alpha', '--keep-tokens')).toMatchObject({ code: 0 });
  expect(await run('b', 'mesh', 'remove', 'alpha')).toMatchObject({ code: 0 });
  expect((await run('b', 'token', 'revoke', 'leaked')).code).toBe(0);
  expect([await works('c', leaked), await works('c', kept)]).toEqual([false, true]);

  await joinMesh('d', 'alpha', (await run('b', 'link')).out.trim());
  const { did } = await statusOf('d');
  await until(async () => (await run('b', 'mesh', 'members')).out.includes('asks to join'));
  expect((await run('b', 'mesh', 'invite', 'alpha')).err).toContain(did.slice(-8));
  expect(await run('b', 'mesh', 'invite', did.slice(-8))).toMatchObject({ code: 0 });
  // The newcomer follows the chain of operators from the recovery key.
  await until(() => works('d', kept));
  expect(await works('d', leaked)).toBe(false);
  expect((await statusOf('b')).toleratedLosses.administration).toBe(0);
  await run('b', 'mesh', 'operators', 'add', 'gamma');
  expect((await statusOf('b')).toleratedLosses.administration).toBe(1);
});
