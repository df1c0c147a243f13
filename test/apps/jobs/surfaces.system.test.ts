/** One team from agent files on three real nodes, used through the command line, the web UI, MCP and A2A. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openMemory } from '../../../client.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { until } from '../../harness/nodes.ts';
import type { ToolPrompt } from '../../harness/plausible-model.ts';
import { isLong } from '../../tiers.ts';
import { hasChromium, inspectView, launchBrowser } from '../../web/browser.ts';
import { linkOf } from '../../web/scene.ts';
import { asOperator, openWorkshop, type Workshop } from '../llm/workshop.ts';
import { office, replyAsOffice } from './office.ts';

let shop: Workshop;
let stopRunner: () => Promise<void>;
const question = 'How many vacation days do I get?';

function reply({ system, text: prompt }: ToolPrompt) {
  let kind: 'plan' | 'ballot' | 'text' = 'text';
  if (prompt.includes('{"plan"')) kind = 'plan';
  else if (prompt.includes('{"choice"')) kind = 'ballot';

  const isAboutLeave = prompt.includes('Book my leave');
  const plan = prompt.includes('In May')
    ? { action: 'answer' }
    : { action: 'ask', question: 'For which month?' };
  const aboutLeave = kind === 'plan' ? { plan } : 'Booked for May.';
  const said = !isAboutLeave ? replyAsOffice({ kind, system, prompt }) : aboutLeave;
  return { text: typeof said === 'string' ? said : JSON.stringify(said) };
}

beforeAll(async () => {
  shop = await openWorkshop([{ openIntegrations }, {}, {}], { scripts: { office: reply } });
  stopRunner = runDetachedWork(shop.mesh.nodes[0]!);
  for (const [at, [name, role]] of Object.entries(office).entries()) {
    await shop.start(
      name,
      { ...role, model: shop.model('office'), ...(name === 'law' && { watch: 'commons' }) },
      { nodes: [shop.mesh.nodes[at % 3]!] },
    );
  }
});
afterAll(() => stopRunner().then(() => shop.stop()));

const ampmesh = (...args: string[]) => shop.ampmesh(args, { node: 0 }).ended;

test('--json shows bids, coalition, claims, conflict, certificate and traces, and `why` leads to a source', async () => {
  await ampmesh('ask', 'What do work contracts say about vacation days?');
  const { stdout, stderr, exitCode } = await ampmesh(
    'ask',
    'How many vacation days do work contracts give?',
    '--json',
    '--fresh',
  );
  const { team, answer } = JSON.parse(stdout);
  expect(exitCode, stderr).toBe(0);
  expect([team.bids, team.coalition, team.claims, team.conflicts].map((list) => list.length)).toEqual([
    4, 3, 3, 1,
  ]);
  expect(answer).toMatch(/^You get 30 vacation days.*\[Certificate\]\(certificate.json\)$/s);
  expect(await ampmesh('certificate', 'verify', 'ampmesh-out/certificate.json')).toMatchObject({
    exitCode: 0,
  });
  expect((await ampmesh('why', 'get 30 vacation days')).stdout).toMatch(
    /handbook-0, claim did:.*2025 handbook grants/s,
  );
});

test('a question to the user has its own exit code, and --continue replies', async () => {
  expect(await ampmesh('ask', 'Book my leave')).toMatchObject({ exitCode: 6, stdout: 'For which month?\n' });
  expect(await ampmesh('ask', 'In May', '--continue')).toMatchObject({
    exitCode: 0,
    stdout: 'Booked for May.\n',
  });
});

test('an assistant continues a job through MCP', async () => {
  const { httpUrl, agentToken } = shop.mesh.nodes[0]!;
  const client = new Client({ name: 'assistant', version: '1' });
  const requestInit = { headers: { authorization: `Bearer ${agentToken}` } };
  await client.connect(
    new StreamableHTTPClientTransport(new URL('/mcp?name=anna', httpUrl), { requestInit }),
  );
  onTestFinished(() => client.close());
  const ask = async (given: Record<string, unknown>) =>
    JSON.stringify((await client.callTool({ name: 'ask', arguments: given })).content);
  const first = await ask({ question: 'Book my leave' });
  expect(first).toMatch(/needs your input.*For which month/);
  expect(await ask({ question: 'In May', continue: /Job ([\da-f-]{36})/.exec(first)![1] })).toContain(
    'Booked for May.',
  );
});

test('an A2A task waits for input, and takes the reply', async () => {
  const send = async (text: string, more = {}) => {
    const message = { messageId: text, role: 'ROLE_USER', parts: [{ text }], ...more };
    return (await (await asOperator(shop.mesh.nodes[0]!, '/a2a/message:send', { message })).json()).task;
  };
  const { id: taskId, status } = await send('Book my leave');
  expect(status).toMatchObject({
    state: 'TASK_STATE_INPUT_REQUIRED',
    message: { parts: [{ text: 'For which month?' }] },
  });
  expect(await send('In May', { taskId })).toMatchObject({
    status: { state: 'TASK_STATE_COMPLETED' },
    artifacts: [{ parts: [{ text: 'Booked for May.' }] }],
  });
});

test.runIf(hasChromium)('the web UI shows how the answer was reached, and takes a reply', async () => {
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(60_000);
  const region = (name: string) => page.getByRole('region', { name, exact: true });
  async function ask(text: string, end: string): Promise<void> {
    await page.goto(`${shop.mesh.nodes[0]!.httpUrl}/#/jobs`);
    await page.getByLabel('Your question').fill(text);
    await page.getByRole('button', { name: 'Ask', exact: true }).click();
    await region('The answer').getByText(end).waitFor();
  }
  await page.goto(`${await linkOf(shop.mesh.nodes[0]!)}&page=chat`);
  await page.locator('textarea:focus').waitFor();
  await page.keyboard.type(`${question}\n`);
  await page.getByText('How was this answered?').click();
  expect(await page.getByRole('dialog').textContent()).toMatch(
    /sources disagreed.*The vote.*30 days\s*Chosen/,
  );
  expect(await inspectView(page, 'chat-vote', { checksPhone: true })).toEqual([]);
  await page.keyboard.press('Escape');
  await ask(question, 'You get 30');
  const graph = region('From the question to the answer');
  const stages = await graph.locator('.stages > li > h3').allInnerTexts();
  expect(stages).toEqual(['Question and facts', 'Work', 'Conflict', 'Vote', 'Answer']);
  expect(await graph.textContent()).toMatch(/Conflict30 days.*20 days.*Vote30 daysChosen/s);
  expect(await inspectView(page, 'team')).toEqual([]);
  await ask('Book my leave', 'For which month?');
  await page.getByLabel('Your reply or follow-up').fill('In May');
  await page.getByRole('button', { name: 'Reply' }).click();
  await region('The answer').getByText('Booked for May.').waitFor();
});

test('a group decides by BFT consensus, and a person leaves a trace', async () => {
  const asked = [
    'Vacation since 2025?',
    '--option',
    '20 days',
    '--option',
    '30 days',
    '--who',
    'knows work contracts and employment law',
  ];
  const { stdout } = await ampmesh(
    'decisions',
    'ask',
    ...asked,
    '--byzantine',
    '--ballot-seconds',
    '60',
    '--certificate',
    'bft.json',
  );
  expect(stdout).toBe('30 days (by ballot)\n');
  expect(JSON.parse(readFileSync(join(shop.folder, 'bft.json'), 'utf8')).certificate).toBe('agreement');
  expect((await ampmesh('traces', 'leave', 'shop/till', '--amount', '2', '--half-life', '7d')).stdout).toBe(
    'shop/till attention: 2.000\n',
  );
});

test('an agent that watches the commons answers a question there unasked', async () => {
  const commons = openMemory(shop.asker, 'commons');
  const to = await commons.claim({ type: 'question', text: 'What does employment law grant?' });
  const answers = () => commons.query({ relation: { kind: 'answers', to } });
  await until(async () => (await answers()).length > 0);
  expect(await answers()).toMatchObject([{ body: { evidence: ['law-0'] } }]);
});

test('`model: auto` takes a model from the configured addresses, or says how to get one', async () => {
  shop.write('auto', { model: 'auto' });
  const run = (urls: string) =>
    shop.ampmesh(['agent', 'run', 'auto.yaml'], { node: 0, env: { AMPMESH_MODEL_URLS: urls } });
  expect((await run('').ended).stderr).toContain('ollama pull');
  const running = run(shop.server.url);
  await running.joined('auto-0');
  await running.kill();
});

test('eval compares strategies, and replays them without the model', async () => {
  const cases = [{ ask: question, expect: ['30'], facts: [office.handbook.instructions] }];
  writeFileSync(join(shop.folder, 'cases.yaml'), JSON.stringify(cases));
  const evaluate = async (...flags: string[]) => {
    const args = [
      'cases.yaml',
      '--url',
      shop.server.url,
      '--model',
      'plausible',
      '--strategy',
      'one,facts,team:2,vote:3',
      '--json',
    ];
    const { stdout, stderr } = await ampmesh('eval', ...args, ...flags);
    expect(stdout, stderr).not.toBe('');
    return JSON.parse(stdout).strategies.map(({ right, calls, tokens }: Record<string, number>) => ({
      right,
      calls,
      tokens,
    }));
  };
  const recorded = await evaluate('--record', 'calls.jsonl');
  expect(recorded).toMatchObject([
    { right: 0, calls: 1 },
    { right: 1, calls: 1 },
    { calls: 2 },
    { calls: 3 },
  ]);
  const { length } = shop.server.calls;
  expect(await evaluate('--replay', 'calls.jsonl')).toEqual(recorded);
  expect(shop.server.calls).toHaveLength(length);
});

test.runIf(isLong)('the company demo starts beside a running node when no local LLM is found', async () => {
  const beside = { node: 0, env: { AMPMESH_MODEL_URLS: '' } };
  const { stdout, stderr, exitCode } = await shop.ampmesh(['demo', 'company', '--once'], beside).ended;
  expect(exitCode, stderr).toBe(0);
  expect(stdout).toMatch(/No LLM was found.*reports to Garrick Hulme/s);
});

test.runIf(isLong)('the demo votes with a local model, and cites passages without one', async () => {
  const demo = (urls: string) =>
    shop.ampmesh(['demo', 'team', '--once', '--nodes', '1'], { env: { AMPMESH_MODEL_URLS: urls } }).ended;
  const { stdout, stderr } = await demo(shop.server.url);
  expect(stdout, stderr).toMatch(/use the local model.* bids: .*calls a vote of 3.*Complete/s);
  expect((await demo('')).stdout).toMatch(/ollama pull.*30 vacation days.*Source: handbook: leave.md/s);
});
