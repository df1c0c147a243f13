/** The commands that look after a node, against a running one. */
import { appendFileSync, readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { readBackupList, restoreBackup } from '../../../cli/backup/backup-folder.ts';
import { createNodeLog } from '../../../cli/terminal/log.ts';
import { type MessageId, openMemory } from '../../../client.ts';
import { migrateStore } from '../../../migrations/node/store-formats.ts';
import { publishLocalNode } from '../../../node/local/local-nodes.ts';
import { createSimDisk } from '../../../sim/shell/index.ts';
import { type NodesInProcess, nodesInProcess, until } from '../../harness/nodes.ts';
import { runCommand } from '../permissions/scene.ts';

let mesh: NodesInProcess;
beforeEach(() => {
  mesh = nodesInProcess();
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
});
afterEach(() => mesh.stop());

test('a backup of a running node brings back its identity, claims and files; a damaged one is refused', async () => {
  const node = await mesh.start();
  const { agentUrl, httpUrl, tokenFile } = node;
  publishLocalNode({
    name: 'n0',
    pid: process.pid,
    mesh: '',
    agentUrl,
    httpUrl,
    tokenFile,
    startedAtMs: 0,
    link: '',
  });
  const ann = await mesh.attach(0, 'ann');
  await openMemory(ann, 'commons').claim({ type: 'hypothesis', text: 'kept' });
  const file = await ann.blobs.put('a.txt', 'text/plain', Buffer.from('a file'));
  const backup = join(mesh.folder, 'backup');
  const data = join(mesh.folder, 'back');
  const other = join(mesh.folder, 'other');
  expect(await runCommand(node, 'backup', backup)).toMatchObject({ code: 0 });
  expect((await runCommand(node, 'backup', backup)).text).toContain('is not empty');
  await node.stop();
  await restoreBackup(backup, readBackupList(backup), data);
  expect(await mesh.restart(0, { data })).toMatchObject({ did: node.did, token: node.token });
  const ben = await mesh.attach(0, 'ben');
  expect(await openMemory(ben, 'commons').query()).toMatchObject([{ body: { text: 'kept' } }]);
  expect(await ben.blobs.get(file)).toHaveLength(6);
  appendFileSync(join(backup, 'blobs', file.sha256), '!');
  await expect(restoreBackup(backup, readBackupList(backup), other)).rejects.toThrow(/damaged/);
  expect(readdirSync(other)).toEqual([]);
});

test('compact frees disk space, removes old files and superseded history, and keeps live data', async () => {
  const node = await mesh.start({ keepFilesDays: 7 });
  const ann = await mesh.host(0, 'ann', []);
  const memory = openMemory(ann, 'commons');
  await memory.claim({ type: 'hypothesis', text: 'once' });
  for (let round = 0; round < 11; round++) {
    await Promise.all(
      Array.from({ length: 100 }, () =>
        memory.claim({ type: 'hypothesis', id: 'again', text: `round ${round}` }),
      ),
    );
  }
  const [old, fresh] = await Promise.all(
    ['old', 'fresh'].map((text) => ann.blobs.put(text, 'text/plain', Buffer.from(text))),
  );
  await ann.send({ type: 'question', to: ann.did, content: 'Seen?', attachments: [old!, fresh!] });
  utimesSync(join(mesh.folder, 'n0/blobs', old!.sha256), 1, 1);
  const compact = async (...flags: string[]) =>
    JSON.parse((await runCommand(node, 'compact', '--json', ...flags)).text);
  expect(await compact()).toMatchObject({ fileCount: 1, frameCount: 0 });
  expect(readdirSync(join(mesh.folder, 'n0/blobs'))).toEqual([fresh!.sha256]);
  const { bytesBefore, bytesAfter } = await compact('--history');
  expect(bytesAfter).toBeLessThan(bytesBefore / 2);
  await node.stop();
  const known = await openMemory(await mesh.attach(await mesh.restart(0), 'ben'), 'commons').query();
  expect(known.map(({ body }) => body.text).sort()).toEqual(['once', 'round 10']);
});

test('mail lists 10,000 dead letters in pages, and reports how many were evicted', async () => {
  const node = await mesh.start({ keepDeadLetters: 10_000 });
  for (let n = 0; n < 10_003; n++) {
    const mail = {
      id: `message-${n}` as MessageId,
      from: node.did,
      receiver: node.did,
      text: '{}',
      expiresAt: 0,
    };
    node.peer.delivery.step({ type: 'undeliverable', mail, reason: 'expired', atMs: 0 });
  }
  // Their one commit comes first.
  await new Promise(setImmediate);
  expect((await runCommand(node, 'mail', '--page', '50')).text).toMatch(
    /message-10002.*Page 50 of 50, 10000 messages.*dropped 3 older dead letters/s,
  );
});

test('forget frees the name of an absent agent only', async () => {
  const node = await mesh.start();
  const ann = await mesh.host(0, 'ann', [{ text: 'Tunes pianos' }]);
  expect((await runCommand(node, 'forget', 'ann')).text).toContain('is connected');
  ann.close();
  await until(() => node.peer.local.get(ann.did)?.link === undefined);
  await expect(mesh.host(0, 'ann', [], 'lost')).rejects.toThrow(/AMP-1205/);
  expect((await runCommand(node, 'forget', 'ann')).code).toBe(0);
  expect(node.peer.capabilities.capabilitiesOf(ann.did)).toEqual([]);
  expect((await mesh.host(0, 'ann', [], 'lost')).did).not.toBe(ann.did);
});

test('a reload applies an approval rule to a connected agent, and names the settings that need a restart', async () => {
  const node = await mesh.start({ onReload: async () => ({ gates: ['proposal'], port: 1, mdns: false }) });
  const ann = await mesh.attach(0, 'ann');
  await ann.propose('free', { to: ann.did });
  expect(node.peer.approvals.list()).toHaveLength(0);
  expect((await runCommand(node, 'config', 'reload')).text).toBe('Applied: gates.\nNeeds a restart: port.\n');
  await ann.propose('held', { to: ann.did });
  expect(node.peer.approvals.list()).toHaveLength(1);
});

test('a gate that a reload adds also stops unsigned calls', async () => {
  const node = await mesh.start({ onReload: async () => ({ gates: ['call'] }) });
  const ann = await mesh.attach(0, 'ann');
  const ben = await mesh.attach(0, 'ben');
  ben.calls.serve('echo', ({ value }) => value);
  const call = () =>
    ann.calls.call({ skill: 'echo', value: 1, timeoutMs: 30_000 }, { replicas: () => [{ did: ben.did }] });
  expect(await call()).toBe(1);
  await runCommand(node, 'config', 'reload');
  await expect(call()).rejects.toMatchObject({ facts: { kind: 'unsupported', outcome: 'not-started' } });
});

test('a migration runs once, and the release before it refuses the result', () => {
  const store = createSimDisk().open();
  store.commit([{ bucket: 'notes', key: 'a', value: 'one' }]);
  for (let start = 0; start < 2; start++) {
    migrateStore(store, 'file', { notes: [({ value }) => `${value}!`] });
  }
  expect(store.get('notes', 'a')).toBe('one!');
  expect(() => migrateStore(store, 'file')).toThrow(/"notes" in format 2/);
});

test('the log counts a flood of one kind instead of writing it', () => {
  const { isTTY } = process.stderr;
  process.stderr.isTTY = true;
  const log = createNodeLog('info', 'n');
  process.stderr.isTTY = isTTY;
  const write = vi.useFakeTimers().spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  for (let seq = 0; seq < 1_000; seq++) log.event({ kind: 'dead-letter', seq, atMs: 0, node: 'n' });
  vi.runAllTimers();
  expect(write).toHaveBeenCalledTimes(21);
  expect(write.mock.lastCall?.[0]).toContain('count: 980');
});
