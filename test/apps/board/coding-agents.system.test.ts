/** Coding agents and assistants as members of `ask` jobs and workflows, on two nodes. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { type Agent, type AskInit, ask, requestTask, runFlow } from '../../../client.ts';
import { followJob } from '../../../server/job-timeline.ts';
import { ampmesh, fromRoot, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { startMcpClient } from './mcp-client.ts';
import { cloneRepository, commitFiles, createRepository, runGit } from './repositories.ts';

const { mesh, launch, envFor, atEnd } = useIntegrationMesh();
const repository = createRepository(mesh.folder, { 'old.txt': 'old\n' });
const start = runGit(repository, 'rev-parse', 'HEAD');
const workers: ReturnType<typeof launch>[] = [];
let asker: Agent;

const askCoder = (query: string, init: Partial<AskInit> = {}) =>
  ask(asker, { query: `Change the code: ${query}`, firstOfferMs: 30_000, ...init });
const countTasks = () =>
  workers
    .map(({ said }) => said.stdout + said.stderr)
    .join('')
    .split('works on:').length - 1;

beforeAll(async () => {
  await mesh.startSome(2);
  asker = await mesh.attach(1, 'asker');
  const standIn = `"${process.execPath}" "${fromRoot('test/server/integrations/stand-in-coder.ts')}"`;
  for (const clone of [cloneRepository(repository), cloneRepository(repository)]) {
    workers.push(
      launch([...ampmesh, 'agent', 'run', '--acp', standIn, '--repo', clone, '--can', 'Changes the code']),
    );
    await untilAble(asker, `${clone.split('/').at(-1)}-coder-0`);
  }
});

test('one of two coding agents does the work, on the commit of the requester', async () => {
  const { end, contributions } = await askCoder('write a.txt', { baseCommit: start, offerWindowMs: 2_000 });
  expect([end, countTasks()]).toEqual(['complete', 1]);
  expect(contributions).toMatchObject([{ content: { base: start } }]);
});

test('a clone that lacks the commit of the requester says so and does nothing', async () => {
  const baseCommit = commitFiles(cloneRepository(repository), 'Newer', { 'new.txt': '' });
  await expect(askCoder('write a.txt', { baseCommit, firstOfferMs: 3_000 })).rejects.toThrow(
    /lacks the requester's commit/,
  );
  expect(countTasks()).toBe(1);
});

test('a question is no result, and each follow-up starts from the earlier change', async () => {
  const out = mkdtempSync(join(mesh.folder, 'out-'));
  const run = (...args: string[]) => launch([...ampmesh, 'ask', ...args, '--out', out]).ended;
  expect(await run('Change the code: ask about the currency')).toMatchObject({
    code: 6,
    stdout: expect.stringContaining('Which currency'),
  });
  expect(await run('--continue', 'Euro; write euro.txt')).toMatchObject({ code: 0 });
  expect(await run('--continue', 'Now write yen.txt')).toMatchObject({ code: 0 });
  const clone = cloneRepository(repository);
  runGit(clone, 'apply', join(out, 'change.patch'));
  expect(readFileSync(join(clone, 'yen.txt'), 'utf8')).toContain('euro.txt');
});

test('a change that no patch can hold is kept, and is not called done', async () => {
  const out = mkdtempSync(join(mesh.folder, 'out-'));
  const { code, stdout } = await launch([
    ...ampmesh,
    'ask',
    'Change the code: write big.txt with Git LFS',
    '--out',
    out,
  ]).ended;
  expect([code, stdout]).toEqual([6, expect.stringContaining('Git LFS file big.txt')]);
  expect(readFileSync(join(/kept in (.+?) on /.exec(stdout)![1]!, 'big.txt'), 'utf8')).toContain('old.txt');
});

test('a later workflow step starts from the changes of the earlier steps', async () => {
  const step = (name: string, after: string[] = []) => ({
    after,
    ask: `write ${name}.txt`,
    who: 'Changes the code',
  });
  const report = await runFlow(asker, {
    steps: {
      one: step('one'),
      two: step('two', ['one']),
      other: step('other', ['one']),
      three: step('three', ['two', 'other']),
    },
  });
  const clone = cloneRepository(repository);
  writeFileSync(join(mesh.folder, 'last.patch'), await asker.blobs.get(report.steps.at(-1)!.files[0]!));
  runGit(clone, 'apply', join(mesh.folder, 'last.patch'));
  expect(readFileSync(join(clone, 'three.txt'), 'utf8')).toMatch(/one.txt\nother.txt\ntwo.txt/);
});

test("a permission question shows in the timeline and at the requester's node, where only a denial counts", async () => {
  const lines: string[] = [];
  const own = mesh.nodes[0]!.peer.approvals;
  const requesters = mesh.nodes[1]!.peer.approvals;
  const asked = askCoder('delete old.txt, and again delete old.txt', {
    onSpace: (space) => atEnd(followJob({ space, say: (who, what) => void lines.push(`${who} ${what}`) })),
  });
  await until(
    () =>
      lines.some((line) => /coder-0 waits for a person.*delete old.txt/.test(line)) &&
      requesters.list().length === 1,
  );
  requesters.answer(requesters.list()[0]!.id, { verdict: 'deny' });
  await until(() => requesters.list().length === 2 && own.list().length === 2);
  requesters.answer(requesters.list()[0]!.id, { verdict: 'approve' });
  // Messages from one node arrive in order, so the approval has arrived when a later one is answered.
  await asker.send({ type: 'question', to: own.list()[0]!.from, content: 'Hello?' });
  await new Promise<void>((resolve) => asker.on('message', ({ type }) => type === 'answer' && resolve()));
  own.answer(own.list()[0]!.id, { verdict: 'deny' });
  expect(JSON.stringify((await asked).contributions)).not.toContain('deleted file');
});

test('reported usage counts against the budget, and an error shows its details', async () => {
  expect(await askCoder('use 3 calls, write a.txt', { budget: { tokens: 5_000 } })).toMatchObject({
    end: 'complete',
    spent: { tokens: 3_003 },
  });
  expect(await askCoder('use 9 calls, write a.txt', { budget: { tokens: 2_500 } })).toMatchObject({
    end: 'budget',
    contributions: [],
  });
  expect((await askCoder('use a wrong key')).unmet[0]!.reason).toContain(
    'Internal error: 401 Incorrect API key',
  );
});

test("an assistant's interim reply keeps the task open, also over a restart", async () => {
  const folder = mkdtempSync(join(mesh.folder, 'anna-'));
  const first = await startMcpClient(folder, envFor(mesh.nodes[1]!));
  const did = /did:\w+:\w+/.exec(await first.call('find_agents'))![0] as Agent['did'];
  const notices: string[] = [];
  const asked = requestTask(asker, did, 'Count the stock', {
    onNotice: (text) => notices.push(text),
    deadlineMs: 100_000,
  });
  const id = /reply_to ([\da-f-]+)/.exec(await first.call('read_inbox', { wait: 600 }))![1];
  await first.call('send_message', { reply_to: id, text: 'On it…', status: 'working' });
  await until(() => notices.includes('On it…'));
  await first.client.close();
  const second = await startMcpClient(folder, envFor(mesh.nodes[1]!));
  atEnd(() => second.client.close());
  expect(await second.call('read_inbox')).toContain('Count the stock');
  await second.call('send_message', { reply_to: id, text: '42' });
  expect((await asked).content).toBe('42');
});
