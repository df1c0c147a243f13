/** `ampmesh sim watch` as a process, and its page in a browser. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type Browser, chromium } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { builtInModels, openScenario } from '../../../sim/scenario/built-in.ts';
import { planRuns, runTask } from '../../../sim/scenario/run-task.ts';
import { type FilmPart, filmModel } from '../../../sim/watch/index.ts';
import { reportMissing } from '../../../test/tiers.ts';
import { readFilm } from '../../../web/sim-watch/read-film.ts';
import { prepareFilmPage, serveFilm } from './serve-film.ts';

const executablePath = '/usr/bin/chromium';
if (!existsSync(executablePath)) reportMissing('sim watch: no chromium');

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-watch-'));
afterAll(() => rmSync(folder, { recursive: true }));
const words = '</script><b>news</b>';
const scenario = join(folder, 'relay.yaml');
// Agent i gets the word in second i + 1, and passes it on.
writeFileSync(
  join(folder, 'relay.ts'),
  `export const settings = { fails: -1 };
export default (index, count, { fails }) => ({
  start: (context) => index === 0 && context.after(2000, 'pass'),
  on({ type }, context) {
    if (type === 'alarm' && index < 3) context.send({ type: 'question', to: context.neighbours()[index], content: '${words}' });
    if (type !== 'question') return;
    if (index === fails) throw new Error('dropped');
    context.count('reached');
    context.after(1000, 'pass');
  },
});`,
);
writeFileSync(
  scenario,
  `{ name: relay, question: Who?, model: peers, peers: 4, behaviour: ${join(folder, 'relay.ts')}, metrics: [reached],
  parameters: { fails: -1 }, settings: { fails: $fails },
  network: { latency: { kind: constant, ms: 10 } }, phases: { bootMs: 100, runMs: 5000, settleMs: 0 } }`,
);

function film(name: string, grid = {}) {
  const file = openScenario(name);
  const task = planRuns(file, grid, [1], '')[0]!;
  const parts: FilmPart[] = [];
  const { result } = runTask(task, [filmModel(file.model, (part) => parts.push(part))]);
  expect(result).toEqual(runTask(task, builtInModels).result);
  return parts;
}

test('a model without full peers is animated from its events', () => {
  const { events } = readFilm(film('gossip-loss', { peers: [50] }));
  expect(events.filter(({ from, to }) => from !== undefined && to !== undefined).length).toBeGreaterThan(40);
});

describe.skipIf(!existsSync(executablePath))('the web UI', () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    return () => browser.close();
  });

  test('follows a live run, seeks to any time, and shows messages as plain text', async () => {
    const later = film(scenario);
    const parts = later.splice(0, 25);
    const server = await serveFilm(
      await prepareFilmPage('relay', words),
      { current: () => ({ run: 0, title: 'A run', parts: parts }), restart: () => undefined },
      0,
    );
    onTestFinished(server.stop);
    expect((await fetch(new URL('/film?from=0', server.url))).status).toBe(404);
    const page = await browser.newPage();
    const shows = (text: string) => page.getByText(text).waitFor();
    const countReached = () => page.locator('.dot circle:not([fill="#fff"])').count();
    await page.goto(server.url);
    await page.getByLabel('Speed').selectOption('100');
    await shows('2.60 of');
    await shows(`a0 → a1 question: ${words}`);
    expect(await countReached()).toBe(1);
    parts.push(...later, { type: 'end', isFailed: false, words: 'Over' });
    await shows('5.20 of');
    expect(await countReached()).toBe(3);
    await page.getByLabel('Time', { exact: true }).fill('3500');
    await shows('reached 2');
    await page.getByText('Next event').click();
    await shows('a2 → a3');
    await page.locator('.dot').first().click();
    expect(await page.locator('.events li').count()).toBe(1);
    await page.getByText('Backwards').click();
    await shows('0.00 of');
    expect(await countReached()).toBe(0);
  });

  test('a saved file replays a failed run up to its last message and names the line', async () => {
    const out = join(folder, 'run.html');
    const command = [join(import.meta.dirname, '../../ampmesh.js'), 'sim', 'watch', scenario];
    const child = spawn(process.execPath, [...command, '--set', 'fails=2', '--out', out], {
      stdio: 'ignore',
    });
    expect((await once(child, 'exit'))[0]).toBe(1);
    const page = await browser.newPage();
    await page.goto(pathToFileURL(out).href);
    expect(await page.locator('.failed').textContent()).toMatch(/a2 threw: dropped \(.*relay\.ts:7:/);
    await page.getByLabel('Speed').selectOption('100');
    await page.getByText('a1 → a2').waitFor();
  });
});
