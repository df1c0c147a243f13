/** Programs of the last release, in `released/`, still run; `npm run types` compiles them. Never change them to pass. */
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { ask } from '../../client.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';
import './released/names.ts';

const cwd = join(import.meta.dirname, 'released');
const mesh = nodesInProcess();
afterAll(() => mesh.stop());

test('a program with its own node assigns work in four ways and uses a shared counter', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['four-ways.ts', join(mesh.folder, 'own')], {
    cwd,
    timeout: 170_000,
  });
  expect(stdout).toBe('by task\nby contract\nby team\nhanded\n3\n');
});

test('the agent of the released README does its part of a job', async () => {
  const { agentUrl, token } = await mesh.start();
  const agent = spawn(process.execPath, ['word-counter.ts', agentUrl, token], { cwd, stdio: 'inherit' });
  onTestFinished(() => void agent.kill());
  const asker = await mesh.attach(0, 'asker');
  await until(async () => (await asker.discover('count words'))[0]?.hits.length === 1);
  const file = await asker.blobs.put('a.txt', 'text/plain', new TextEncoder().encode('one two three'));
  const { contributions } = await ask(asker, { query: 'Count the words in this text file', files: [file] });
  expect(contributions).toMatchObject([{ content: { words: 3 } }]);
});
