/** Erasing a claim reaches the histories of the calls that have read it. */
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, openMemory, startAgents } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { findFilesWith, runCommand } from './real-disks.ts';

const mesh = nodesInProcess();
afterAll(() => mesh.stop());

const look = defineSkill({ name: 'look', description: 'Reads claims', state: { name: 'desk' } });
const desk = defineAgent({
  name: 'desk',
  skills: [
    look.handle(async (order, self) => {
      if (order === 'other') {
        // With these, the steps fill several pages.
        await Promise.all(
          Array.from({ length: 600 }, (_, at) => self.step(`count ${at}`, () => 'unrelated')),
        );
        return 'done';
      }
      const texts = (await self.graph.query()).map(({ text }) => text);
      if (order === 'fail') throw new Error(`Refused: ${texts}`);
      if (order === 'quote') return String(texts);
      await self.approval(`Report that ${texts}?`);
      return `${texts.length} found`;
    }),
  ],
});

test('ended calls lose the text, a running one is named, and other calls keep their steps', async () => {
  const node = await mesh.start();
  const run = (...words: string[]) => runCommand(join(mesh.folder, 'home'), node, ...words);
  const connect = async () => ({
    nodes: [{ url: node.agentUrl, token: node.agentToken }],
    key: await createAgentKey(),
  });
  const agent = (await startAgents([desk], { connect, stateKey: await createAgentKey() }))[0]!;
  const once = (key: string) => ({ key, idempotencyKey: key });
  const secret = 'zebra4411';
  const memory = openMemory(await mesh.attach(node, 'ann'), 'commons');
  const entity = await memory.claim({ type: 'fact', text: `Tom has ${secret}` });

  const other = await agent.submit(look, 'other', once('A'));
  for (const key of ['A', 'B']) await agent.call(look, 'other', once(key));
  expect(await agent.call(look, 'quote', once('q'))).toContain(secret);
  await expect(agent.call(look, 'fail', once('f'))).rejects.toThrow(secret);
  const asked = Promise.withResolvers<string>();
  const running = await agent.submit(look, secret, once('w'));
  const counted = agent.call(look, secret, {
    ...once('w'),
    onWaiting: ({ approvals }) => asked.resolve(approvals[0]!.id),
  });
  const approval = await asked.promise;

  const early = agent.agent.askNode({ type: 'queue', do: 'redact', with: { space: 'commons', entity } });
  await expect(early).rejects.toMatchObject({ code: 'AMP-1706' });
  const first = await run('graph', 'erase', entity, '--json');
  expect([first.code, JSON.parse(first.out).runningCalls]).toEqual([1, [running]]);
  await expect(agent.call(look, 'quote', once('q'))).rejects.toThrow('erased');

  await run('approvals', 'approve', approval);
  expect(await counted).toBe('1 found');
  expect((await run('graph', 'erase', entity)).code).toBe(0);
  expect(await agent.call(look, secret, once('w'))).toBe('1 found');
  expect((await run('why', running)).out).toMatch(/graph\.query.*erased.*approved/is);
  expect((await run('why', other)).out).toContain('unrelated');
  await expect.poll(() => findFilesWith(secret, mesh.folder), { interval: 500, timeout: 60_000 }).toEqual([]);
  await agent.stop();
});

test('no file holds an erased value that durable runs have set, read and returned', async () => {
  const own = nodesInProcess();
  onTestFinished(() => own.stop());
  const node = await own.start();
  const marker = 'okapi7733';
  const ids: string[] = [];

  const vault = defineAgent({
    name: 'vault',
    skills: [
      look.handle(async (order, self) => {
        if (order === 'set') {
          ids.push(await self.graph.set('door', 'code', { word: marker }, { text: 'A code' }));
        }
        const belief = order === 'set' ? undefined : await self.graph.get('door', 'code');
        if (order === 'count') return `${belief!.agents.length} found`;
        return order === 'set' ? marker : String(fieldsOf(belief!.value).word);
      }),
    ],
  });
  const connect = async () => ({
    nodes: [{ url: node.agentUrl, token: node.agentToken }],
    key: await createAgentKey(),
  });
  const agent = (await startAgents([vault], { connect, stateKey: await createAgentKey() }))[0]!;
  const call = (order: string) => agent.call(look, order, { key: order, idempotencyKey: order });

  expect([await call('set'), await call('get'), await call('count')]).toEqual([marker, marker, '1 found']);
  expect(findFilesWith(marker, own.folder)).not.toEqual([]);

  expect((await runCommand(join(own.folder, 'home'), node, 'graph', 'erase', ids[0]!)).code).toBe(0);
  await expect(call('get')).rejects.toThrow('erased');
  expect(await call('count')).toBe('1 found');
  await expect.poll(() => findFilesWith(marker, own.folder), { interval: 500, timeout: 60_000 }).toEqual([]);
  await agent.stop();
});
