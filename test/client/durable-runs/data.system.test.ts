/** What the disks of real nodes hold of a key's data, in Raft and in NATS. */
import { createHash } from 'node:crypto';
import { globSync, readFileSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { QueueLink } from '../../../client/queue/index.ts';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { KeeperShown } from '../../../protocol/queue/task-record.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { runCommand } from '../../node/permissions/scene.ts';
import { listStores, openStore, type TestStore, untilRedundant } from '../../node/queues/stores.ts';
import { defineShop, order, orders } from './shop.ts';

const state = { name: 'diary', initial: { text: '', id: 2n ** 60n } };
const write = defineSkill({ name: 'write', description: 'Appends to a diary', state });
const writer = write.handle(async (text, self, work) => {
  work.state.text += await self.step('copy', () => text);
  if (text.endsWith('?')) await self.approval(text);
  return text;
});

/** It ends before a sweep would delete the files. */
const polling = { interval: 500, timeout: 40_000 };

/** A file may be deleted while the folder is read. */
function findText(folder: string, text: string): string[] {
  return globSync(join(folder, '**')).filter((path) => {
    try {
      return statSync(path).isFile() && readFileSync(path).includes(text);
    } catch (error) {
      if (fieldsOf(error).code === 'ENOENT') return false;
      throw error;
    }
  });
}

describe.each(await listStores())('in %s', (kind) => {
  const mesh = nodesInProcess();
  const run = (...words: string[]) => runCommand(mesh.nodes[0]!, ...words);
  const findOnNodes = (text: string) => findText(join(mesh.folder, 'n[0-2]'), text);
  let store: TestStore;
  let agent: RunningAgent;

  beforeAll(async () => {
    store = await openStore(kind, mesh.folder);
    for (let at = 0; at < 3; at++) await mesh.start({ workStore: store.workStore });

    const { agentUrl: url, agentToken: token } = mesh.nodes[0]!;
    const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
    const init = { connect, stateKey: await createAgentKey() };
    agent = (await startAgents([defineAgent({ name: 'writer', skills: [writer] })], init))[0]!;
    await untilRedundant(agent.agent, 3);
  });
  afterAll(async () => {
    await agent.stop(0);
    await mesh.stop();
    await store.stop();
  });

  test('replaced versions are freed', async () => {
    // The inputs and the first version travel inline, and the later versions as files.
    for (const count of [2_000, 5_000, 5_000, 5_000]) {
      await agent.call(write, 'SECRET-ada'.repeat(count), { key: 'ada' });
    }
    await expect.poll(() => globSync(join(mesh.folder, 'n[0-2]/blobs/*')), polling).toHaveLength(3);
  });

  test('maintenance frees the versions that release 0.6.0 has left, and no other file', async () => {
    const earlier = JSON.stringify({ value: { text: 'LEFT-OVER'.repeat(2_000) } });
    for (const text of [JSON.stringify(earlier), earlier]) {
      await agent.agent.blobs.put('a.json', 'application/json', Buffer.from(text));
    }
    for (const path of globSync(join(mesh.folder, 'n0/blobs/*'))) utimesSync(path, 1, 1);

    expect(await run('compact')).toMatchObject({ code: 0 });
    expect(findOnNodes('LEFT-OVER')).toEqual([
      expect.stringContaining(createHash('sha256').update(earlier).digest('hex')),
    ]);
  });

  test('the owner lists, shows and exports keys, and another agent cannot', async () => {
    await agent.call(write, 'KEPT', { key: 'bob/é' });
    expect((await run('queue', 'keys', 'diary', '--operator')).text).toMatch(/ada\W+170\d{3}\W+bob\/é/);
    expect((await run('queue', 'keys', 'diary', 'bob/é', '--operator')).text).toContain(
      '{"text":"KEPT","id":1152921504606846976}',
    );

    const lines = (await run('queue', 'export', 'diary', '--operator')).text.trim().split('\n');
    expect(lines.map((line) => JSON.parse(line).state.text.length)).toEqual([170_000, 4]);

    const link = new QueueLink(agent.agent, '@state.diary');
    for (const verb of ['keys', 'erase'] as const) {
      await expect(link.call(verb, { key: 'ada' })).rejects.toMatchObject({ code: 'AMP-1212' });
    }
  });

  test('`why` on another node shows a failed call, and `queue retry` continues it', async () => {
    const acts: string[] = [];
    const definition = defineShop(async (self, act) => {
      await self.approval('Restart?');
      await act('drain', { undo: () => act('undrain') });
      if (acts.length === 1) throw new Error('no remedy');
    }, acts);
    const { agentUrl: url, agentToken: token } = mesh.nodes[1]!;
    const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
    const [shop] = await startAgents([definition], {
      connect,
      stateKey: await createAgentKey(),
      version: '4',
    });

    const once = { key: 'inc-1', idempotencyKey: 'inc-1' };
    const id = await agent.submit(order, '', once);
    const asked = Promise.withResolvers<string>();
    const failed = agent
      .call(order, '', { ...once, onWaiting: ({ approvals }) => asked.resolve(approvals[0]!.id) })
      .catch(String);
    const approval = await asked.promise;
    expect((await run('queue', 'tasks', orders, '--operator')).text).toContain(
      'waits for a person: Restart?',
    );
    await run('approvals', 'approve', approval);
    await failed;

    expect((await run('queue', 'tasks', orders, '--state', 'failed', '--operator')).text).toContain(
      'failed: no remedy',
    );
    expect((await runCommand(mesh.nodes[2]!, 'why', id)).text).toMatch(
      /Restart\?\W+done\W+shop v4\W+approved by machine \S+\W+step\W+drain\W+undone/,
    );
    expect((await run('why', id)).text).toContain('A retry keeps the answers');
    expect((await run('queue', 'tasks', orders, '--state', 'failed')).text).toContain('Add --operator');
    expect(await run('queue', 'result', orders, id, '--operator')).toMatchObject({
      code: 1,
      text: expect.stringContaining('The call has failed'),
    });
    expect(await run('queue', 'retry', orders, id, '--operator')).toMatchObject({ code: 0 });
    await agent.call(order, '', once);
    expect(acts).toEqual(['drain', 'undrain', 'drain']);

    await run('queue', 'erase', 'order', 'inc-1', '--operator');
    expect((await run('why', id)).text).toContain('AMP-1403');
    await shop!.stop();
  });

  test('an erased key leaves no text on any disk, also of a keeper that was offline', async () => {
    await agent.submit(write, 'SECRET-ada?', { key: 'ada', idempotencyKey: 'once' });
    await until(async () => (await runCommand(mesh.nodes[2]!, 'approvals')).text.includes('SECRET-ada?'));
    expect((await run('approvals')).text).toContain('the key "ada"');
    await until(() => findText(join(mesh.folder, 'n2'), 'SECRET-ada').length > 0);
    await mesh.nodes[2]!.stop();
    const keepers = new QueueLink(agent.agent, undefined);
    await until(
      async () =>
        kind !== 'raft' ||
        (await keepers.call<KeeperShown>('keepers', {})).items.some(({ isHeard }) => !isHeard),
    );

    expect(await run('queue', 'erase', 'diary', 'ada', '--operator')).toMatchObject({
      code: 0,
      text: expect.stringContaining(kind === 'raft' ? 'n2 is offline' : 'NATS servers keep the text'),
    });
    expect(findText(join(mesh.folder, 'n2'), 'SECRET-ada')).not.toEqual([]);
    await mesh.restart(2);
    await expect.poll(() => findOnNodes('SECRET-ada'), polling).toEqual([]);
    expect((await run('queue', 'export', 'diary', '--operator')).text).toMatch(/^[^\n]*KEPT[^\n]*\n?$/);

    // NATS frees its own Raft logs and the blocks of its object store later.
    const stream = join(mesh.folder, 'nats/*/jetstream/*/streams/ampmesh-*');
    await expect.poll(() => findText(stream, 'SECRET-ada'), polling).toEqual([]);
  });
});
