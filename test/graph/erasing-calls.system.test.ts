/** Erasing a claim reaches the histories of the calls that have read it. */
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, openMemory, startAgents } from '../../client/index.ts';
import { nodesInProcess } from '../harness/nodes.ts';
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
