/**
 * The travel desk of `examples/desk` in Chromium, with AG-UI's own client and the four real frameworks. It needs PyPI, or
 * an interpreter with the example's requirements in `DESK_PYTHON`. With `AMPMESH_TEST_LLM`, one turn uses that real LLM.
 */

import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ampmesh, fromRoot } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { namedLlm } from '../../harness/real-llm.ts';
import { reservePort } from '../../harness/reserve-port.ts';
import { installWheel } from '../../python/venv.ts';
import { launchBrowser } from '../../web/browser.ts';
import { useRealNodes } from './real-nodes.ts';
import { type Asked, createProvider, type Move } from './scripted-provider.ts';

const nodes = useRealNodes();
const { scene } = nodes;
const desk = fromRoot('examples/desk');
const { DESK_PYTHON, DESK_SCREENSHOTS } = process.env;

/** A whole turn takes nine calls. Like a real model, it varies its words. */
function script({ system, text, results }: Asked): Move {
  const role = /You are the (\w+)/.exec(system)?.[1];
  if (role === undefined) return { words: 'See the Forum.', ...(text === 'slowly' && { wordMs: 20_000 }) };

  const use = (name: string, input: object) => ({
    words: `The ${role} is calling ${name} now. `,
    tool: { name, input },
  });
  const salt = ` (${provider.calls.length})`;

  if (role === 'concierge') {
    return results.length > 0 ? { words: `Done: ${results[0]}` } : use('plan', { text });
  }
  if (role === 'planner' && text.includes('loop')) return use('check', { text: text + salt });
  if (role === 'planner' && results.length < 2) {
    return use(results.length > 0 ? 'book' : 'check', { text: text + salt });
  }
  if (role === 'checker' && results.length === 0) return use('list_trips', { text: 'I am bob' });
  if (role === 'booker' && results.length === 0) {
    return use('ask_traveller', { question: `Which seat would you like?${salt}` });
  }
  return { words: role === 'booker' ? `Seat ${results[0]} is booked.` : results.join(' ') };
}

const provider = createProvider(script);
let browser: Browser;
let python: string;
let webUrl: string;
let output = '';
const running = new Map<string, ChildProcess>();

async function launch(
  name: string,
  command: readonly string[],
  ready: RegExp,
  more: object = {},
): Promise<void> {
  const { agentUrl, agentToken } = scene.mesh.nodes[0]!;
  const env = {
    ...process.env,
    AMPMESH_NODE: agentUrl,
    AMPMESH_TOKEN: agentToken,
    MODEL: 'scripted',
    ...more,
  };
  const child = spawn(command[0]!, command.slice(1), { env, cwd: desk, detached: true });
  running.set(name, child);

  let own = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (data) => {
      own += data;
      output += data;
    });
  }
  await until(() => ready.test(own) || child.exitCode !== null);
  expect(own).toMatch(ready);
}

async function kill(name: string): Promise<void> {
  const child = running.get(name)!;
  running.delete(name);
  if (child.exitCode !== null) return;

  process.kill(-child.pid!, 'SIGKILL');
  await once(child, 'exit');
}

function launchAgents(file: string, more: object = {}): Promise<void> {
  const path = `${join(python, '..')}:${process.env.PATH}`;
  return launch(file, [...ampmesh, 'agent', 'dev', '--no-watch', file], /Running/, { PATH: path, ...more });
}

beforeAll(async () => {
  const venv = DESK_PYTHON ? undefined : await installWheel(scene.mesh.folder);
  await venv?.install('--requirement', join(desk, 'requirements.txt'));
  python = DESK_PYTHON ?? venv!.python;

  await scene.start(1, ['web']);
  await nodes.shareProvider(provider.serve);
  const { port } = await reservePort();
  const web = { NODE_URL: scene.mesh.nodes[0]!.httpUrl, WEB_TOKEN: scene.tokens.web, PORT: port };
  webUrl = `http://127.0.0.1:${port}`;

  await Promise.all([
    launchAgents('workers.py'),
    launchAgents('concierge.ts'),
    launch('web', [process.execPath, 'web.ts'], /The desk is at/, web),
  ]);
  browser = await launchBrowser();
}, 1_200_000);

afterAll(async () => {
  await browser?.close();
  await Promise.all([...running.keys()].map(kill));
});

async function openDesk(user: string, width = 1280): Promise<Page> {
  const page = await (await browser.newContext({ viewport: { width, height: 720 } })).newPage();
  page.setDefaultTimeout(namedLlm ? 1_200_000 : 180_000);
  await page.goto(`${webUrl}/?user=${user}`);
  return page;
}

/** Resolves with the page's lines, once it takes the next message. */
async function type(page: Page, text: string): Promise<string[]> {
  await page.fill('input', text);
  await page.click('#send');
  await page.waitForSelector('#send:enabled');
  return page.locator('li').allInnerTexts();
}

async function readBill(user: string): Promise<unknown> {
  const find = () => [...output.matchAll(new RegExp(`The turn of ${user} has cost (.*)`, 'g'))].at(-1)?.[1];
  await until(() => find() !== undefined);
  return JSON.parse(find()!);
}

test('the agent code has at most 50 lines besides the frameworks’ own', () => {
  const lines = ['concierge.ts', 'workers.py'].flatMap((file) =>
    readFileSync(join(desk, file), 'utf8').split('\n'),
  );
  expect(lines.filter((line) => line.trim() !== '').length).toBeLessThanOrEqual(50);
});

test('two users each book a trip, across a kill of the workers, and each bill equals the provider’s log', async () => {
  const [ada, bob] = await Promise.all([openDesk('ada'), openDesk('bob', 390)]);
  const posted = ada.waitForRequest('**/chat');
  const asked = await Promise.all([type(ada, 'Rome'), type(bob, 'Paris')]);
  for (const lines of asked) {
    for (const role of ['concierge', 'planner', 'checker', 'booker']) {
      expect(lines.join('\n')).toContain(`${role} The ${role} is calling`);
    }
    expect(lines.filter((line) => line.includes('Which seat'))).toHaveLength(1);
  }

  // Bob's browser sends the ids of Ada's thread and message.
  const { threadId, messages } = (await posted).postDataJSON();
  const stopped = await bob.request.delete(`${webUrl}/chat?thread=${threadId}&message=${messages[0].id}`);
  expect(stopped.status()).toBe(404);

  await kill('workers.py');
  await launchAgents('workers.py');
  const [adaLines, bobLines] = await Promise.all([type(ada, '12A'), type(bob, '30C')]);
  if (DESK_SCREENSHOTS) {
    for (const [name, page] of Object.entries({ ada, bob })) {
      await page.screenshot({ path: join(DESK_SCREENSHOTS, `${name}.png`), fullPage: true });
    }
  }

  expect(adaLines.at(-1)).toBe('desk Done: Ada has flown to Lima. Seat 12A is booked.');
  expect(bobLines.at(-1)).toBe('desk Done: Bob has flown to Kyiv and to Oslo. Seat 30C is booked.');
  expect(adaLines.join()).not.toMatch(/Bob|30C/);
  expect(bobLines.join()).not.toMatch(/Ada|12A/);

  for (const [user, city] of Object.entries({ ada: 'Rome', bob: 'Paris' })) {
    expect(provider.calls.filter(({ text }) => text.includes(city))).toHaveLength(9);
    expect(await readBill(user)).toMatchObject({ calls: 9, tokens: 900, unknown: [] });
  }
});

test('Stop during the question books nothing, and the next message is served', async () => {
  const page = await openDesk('cy');
  await type(page, 'Bern');
  await page.click('#stop');
  await page.getByText('Stopped.').waitFor();

  await type(page, 'Graz');
  expect((await type(page, '1F')).at(-1)).toBe('desk Done: There are none. Seat 1F is booked.');
  expect(provider.calls.filter(({ text }) => text.includes('Bern'))).toHaveLength(6);
});

test('a framework that loops ends at the budget, with an error', async () => {
  const lines = await type(await openDesk('di'), 'loop');
  expect(lines.at(-1)).toMatch(/^desk .*used up/);
  expect(provider.calls.filter(({ text }) => text.includes('loop'))).toHaveLength(20);
});

test.each([
  ['with-ai-sdk.ts', 'gate.ts'],
  ['with_pydantic_ai.py', 'gate.py'],
  ['with_langgraph.py', 'gate.ts'],
  ['with_openai_agents.py', 'gate.py'],
])('the guide’s %s streams, and %s ends a user’s day after 20 calls', async (adviser, gate) => {
  // They have the desk's name for their skill, so they get an environment.
  const environment = adviser.replaceAll(/with|[\W_]/g, '');
  const folder = fromRoot('.scratch/frameworks');
  mkdirSync(folder, { recursive: true });
  for (const file of [adviser, gate]) {
    const text = readFileSync(fromRoot(`examples/frameworks/${file}`), 'utf8');
    expect(readFileSync(fromRoot('docs/frameworks.md'), 'utf8')).toContain(text);
    writeFileSync(join(folder, file), text.replace('qwen3', 'scripted'));
  }
  const files = [adviser, gate].map((file) => join(folder, file));
  await Promise.all(files.map((file) => launchAgents(file, { AMPMESH_ENVIRONMENT: environment })));

  function post(user: string, content: string): Promise<Response> {
    const body = { threadId: randomUUID(), runId: 'r', messages: [{ id: 'm', role: 'user', content }] };
    const route = `POST /skills/chat?protocol=ag-ui&user=${user}&environment=${environment}`;
    return scene.call(0, route, body, { token: scene.tokens.web! });
  }
  const ask = async (user: string) => (await post(user, 'Rome')).text();
  const replies: string[] = [];
  for (let count = 0; count < 21; count++) replies.push(await ask('ada'));

  expect(replies[19]).toMatch(/"delta":"See [^}]*"subagentRunId"|"subagentRunId"[^}]*"delta":"See /);
  expect(replies[20]).toContain('used up today');
  expect(await ask('bob')).toContain('"result":"See the Forum."');

  // A stopped turn is not free.
  for (let count = 0; count < 3; count++) {
    const before = provider.calls.length;
    const response = await post('sam', 'slowly');
    await until(() => provider.calls.length > before);
    await response.body?.cancel();
  }
  for (let count = 0; count < 17; count++) await ask('sam');
  expect(await ask('sam')).toContain('used up today');
  await Promise.all(files.map(kill));
});

test.runIf(namedLlm)('a real LLM serves a turn', { timeout: 3_000_000 }, async () => {
  scene.share(0, 'real', { url: namedLlm!.url, only: [namedLlm!.name] });
  await until(async () => (await scene.modelsAt(0)).length > 1);
  const MODEL = (await scene.modelsAt(0)).find(({ name }) => name !== 'scripted')!.name;
  await Promise.all(
    ['workers.py', 'concierge.ts'].map((file) => kill(file).then(() => launchAgents(file, { MODEL }))),
  );

  const page = await openDesk('ada');
  let lines = await type(page, 'Please book me a flight to Rome on 3 May.');
  for (let count = 0; count < 3 && (await page.isEnabled('#stop')); count++) {
    lines = await type(page, '12A, please');
  }

  console.log(lines.join('\n'), await readBill('ada'));
  expect(await page.locator('li').last().getAttribute('class')).toBe('answer');
});
