/** The runbooks for restore and lost quorum, with real processes and commands. */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import { bin } from '../../harness/command.ts';
import { type NodesAsProcesses, nodesAsProcesses, until } from '../../harness/nodes.ts';

let mesh: NodesAsProcesses;
beforeEach(() => {
  mesh = nodesAsProcesses();
});
afterEach(() => mesh.stop());

const dataOf = (index: number) => join(mesh.folder, mesh.nodes[index]!.name);

/** Runs a command as the user who started node `index`. */
function ampmesh(
  index: number,
  ...args: readonly string[]
): Promise<{ code: unknown; out: string; err: string }> {
  const env = {
    ...process.env,
    AMPMESH_HOME: join(dataOf(index), 'home'),
    AMPMESH_NODE: mesh.nodes[index]!.httpUrl,
  };
  return new Promise((resolve) =>
    execFile(process.execPath, [bin, ...args], { env }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, out, err }),
    ),
  );
}

async function startKeepers(count: number): Promise<void> {
  await mesh.startSome(count);
  await until(
    async () => JSON.parse((await ampmesh(0, 'queue', 'keepers', '--json')).out).keepers?.length === 3,
  );
}

async function waitingAt(index: number): Promise<number> {
  return JSON.parse((await ampmesh(index, 'queue', 'list', '--json')).out).waiting;
}

test('a task that was confirmed after a backup survives the restore of that backup', async () => {
  await startKeepers(3);
  const backup = join(mesh.folder, 'backup');
  const restored = join(mesh.folder, 'restored');
  await ampmesh(0, 'queue', 'add', 'q', 'old');
  expect(await ampmesh(0, 'backup', backup)).toMatchObject({ code: 0 });
  await mesh.nodes[1]!.kill();
  expect(await ampmesh(0, 'queue', 'add', 'q', 'new')).toMatchObject({ code: 0 });
  await Promise.all([mesh.nodes[0]!.kill(), mesh.nodes[2]!.kill()]);
  expect(await ampmesh(0, 'restore', backup, '--data', restored)).toMatchObject({ code: 0 });
  rmSync(dataOf(0), { recursive: true });
  renameSync(restored, dataOf(0));
  await mesh.restart(0);
  await mesh.restart(1);
  expect((await ampmesh(0, 'doctor')).out).toContain('restored from a backup');
  expect((await ampmesh(0, 'queue', 'list')).err).toContain('AMP-2001');
  await mesh.restart(2);
  await until(async () => (await waitingAt(0)) === 2);
  await until(
    async () => JSON.parse((await ampmesh(0, 'status', '--json')).out).toleratedLosses.queues === 1,
  );
});

test('a server keeps its queues after two other keepers shut down', async () => {
  await startKeepers(3);
  await ampmesh(0, 'queue', 'add', 'q', 'a');
  await Promise.all([mesh.nodes[1]!.stop(), mesh.nodes[2]!.stop()]);
  expect(await ampmesh(0, 'queue', 'add', 'q', 'b')).toMatchObject({ code: 0 });
  expect(await waitingAt(0)).toBe(2);
});

test('recovery is refused without a copy, and shows what it keeps on a keeper', async () => {
  await startKeepers(3);
  await mesh.start({ flags: ['--never-keeper'] });
  await ampmesh(3, 'queue', 'add', 'q', 'a');
  const preview = async () => (await ampmesh(0, 'queue', 'keepers', '--recover', '--dry-run')).out;
  await until(async () => (await preview()).includes('Unfinished tasks: 1 in q.'));
  await Promise.all([mesh.nodes[1]!.kill(), mesh.nodes[2]!.kill()]);
  expect((await ampmesh(3, 'queue', 'keepers', '--recover')).err).toContain('AMP-2011');
  expect(await ampmesh(0, 'queue', 'keepers', '--recover')).toMatchObject({ code: 0 });
  expect(await waitingAt(3)).toBe(1);
});

test('a backup has a snapshot of every database, and the agents on request', async () => {
  const node = await mesh.start();
  // The first request opens the database of the MCP and A2A servers. Its tables are then in the write-ahead log only.
  await fetch(`${node.httpUrl}/.well-known/agent-card.json`, {
    headers: { authorization: `Bearer ${node.token}` },
  });
  const agentFile = join(dataOf(0), 'home/agents/writer-0/agent.db');
  const agent = openSqliteStore({ file: agentFile });
  agent.commit([{ bucket: 'memory', key: 'a', value: 'remembered' }]);
  const backup = join(mesh.folder, 'backup');
  expect(await ampmesh(0, 'backup', backup, '--agents')).toMatchObject({ code: 0 });
  agent.close();
  expect(
    readdirSync(backup)
      .filter((name) => name.includes('sqlite'))
      .sort(),
  ).toEqual(['doors.sqlite', 'node.sqlite']);
  rmSync(join(agentFile, '..'), { recursive: true });
  expect(await ampmesh(0, 'restore', backup, '--data', join(mesh.folder, 'restored'))).toMatchObject({
    code: 0,
  });
  expect(existsSync(agentFile)).toBe(true);
  const restored = openSqliteStore({ file: agentFile });
  expect(restored.get('memory', 'a')).toBe('remembered');
  restored.close();
});
