/** The templates of `sim new`, through the commands, an HTTP mock of an LLM server, and a browser. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { reportMissing } from '../../test/tiers.ts';

const executablePath = '/usr/bin/chromium';
if (!existsSync(executablePath)) reportMissing('sim watch: no chromium');

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-society-'));
const answered: { seed: number; tokens: number }[] = [];
/** While set, calls beyond `count` get no answer. */
let stall: { count: number; onCall(): void } | undefined;

const server = createServer(async (request, response) => {
  const { seed, messages } = JSON.parse((await text(request)) || '{}');
  if (messages === undefined) return void response.writeHead(404).end();
  if (stall !== undefined && answered.length >= stall.count) return stall.onCall();
  const content = JSON.stringify({ argument: `<b>${'so '.repeat(seed % 20)}</b>`, opinion: 1 + (seed % 5) });
  const [read, written] = [JSON.stringify(messages), content].map((text) => text.split(/\W+/).length);
  answered.push({ seed, tokens: read! + written! });
  const usage = { prompt_tokens: read, completion_tokens: written };
  const chunk = { choices: [{ delta: { content }, finish_reason: 'stop' }], usage };
  response.setHeader('content-type', 'text/event-stream');
  response.end(`data: ${JSON.stringify(chunk)}\n\ndata: [DONE]\n\n`);
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const url = `--set url=http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
afterAll(() => {
  server.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

const fromSource = join(import.meta.dirname, '../ampmesh.js');

function sim(line: string, command = process.env.AMPMESH_TEST_COMMAND ?? fromSource) {
  return promisify(execFile)(process.execPath, [command, 'sim', ...line.split(' ')], { cwd: folder });
}

test('a sweep that is killed halfway repeats no finished call, and uses the estimated tokens', async () => {
  await sim('new town --template steps');
  const sweep = `sweep town.yaml ${url} --seeds 1..4 -j 1 --json`;
  const estimate = JSON.parse((await sim(`${sweep} --estimate`)).stdout);
  const sampledCount = answered.splice(0).length;
  // Both graphs share the 32 calls of the first round.
  expect([estimate.calls, estimate.sampledCalls]).toEqual([224, sampledCount]);
  const killed = sim(sweep);
  let heldCount = 0;
  // Four calls of the round must remain. Otherwise the fourth is a retry, which comes two minutes later.
  stall = { count: 99, onCall: () => ++heldCount === 4 && killed.child.kill('SIGKILL') };
  await expect(killed).rejects.toMatchObject({ signal: 'SIGKILL' });
  stall = undefined;
  const { llmUsage } = JSON.parse((await sim(sweep)).stdout);
  expect(new Set(answered.map(({ seed }) => seed)).size).toBe(answered.length);
  expect(Math.abs(estimate.tokens / llmUsage.tokens - 1)).toBeLessThan(0.25);
  const read = (name: string) => readFileSync(join(folder, 'sim-out/town', name), 'utf8');
  expect(read('calls.jsonl').trimEnd().split('\n')).toHaveLength(256);
  expect(read('report.html')).toContain(`${llmUsage.tokens.toLocaleString('en-US')} tokens`);
});

test.skipIf(!existsSync(executablePath))(
  'a click on an agent shows what it saw and said, as text',
  async () => {
    await sim('new hamlet --template steps');
    await sim(`watch hamlet.yaml ${url} --out run.html`);
    const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    await page.goto(pathToFileURL(join(folder, 'run.html')).href);
    const { width, height } = (await page.locator('canvas').boundingBox())!;
    await page.locator('canvas').click({ position: { x: 0.95 * width, y: height / 2 } });
    await page.getByText('LLM calls of a2 so far: 4.').waitFor();
    expect(await page.locator('.calls li').first().textContent()).toMatch(
      /Step 4.*saw Neighbour \d: <b>.*said \{/s,
    );
  },
);

test('the template with defined agents holds its vote', async () => {
  await sim('new board --template agents');
  // The build for tests lacks the unbundled client, which simulated agents import.
  const { points } = JSON.parse((await sim('run board.yaml --seed 1 --json', fromSource)).stdout);
  expect(points[0].metrics.voteMs.mean).toBeGreaterThan(0);
});
