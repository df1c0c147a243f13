/** The stepped model of the guide, through the commands and in a browser. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { chromium, type Locator } from 'playwright-core';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { reportMissing } from '../../../test/tiers.ts';

const executablePath = '/usr/bin/chromium';
if (!existsSync(executablePath)) reportMissing('sim watch: no chromium');

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-stepped-'));
afterAll(() => rmSync(folder, { recursive: true }));
const guide = readFileSync(join(import.meta.dirname, '../../../docs/reference/simulator.md'), 'utf8');
for (const [, text, name] of guide.matchAll(/```\w+\n((?:#|\/\/) (my-slime\.\w+)\n.*?)```/gs)) {
  writeFileSync(join(folder, name!), text!.replace('steps: 300', 'steps: 40'));
}
const read = (path: string) => readFileSync(join(folder, path), 'utf8');

function sim(line: string, cwd = folder) {
  const command = process.env.AMPMESH_TEST_COMMAND ?? join(import.meta.dirname, '../../ampmesh.js');
  return promisify(execFile)(process.execPath, [command, 'sim', ...line.split(' ')], { cwd });
}

const polling = { timeout: 60_000 };

/** The share of the canvas that is painted. */
function measurePaint(canvas: Locator): Promise<number> {
  return canvas.evaluate((element: HTMLCanvasElement) => {
    const { data } = element.getContext('2d')!.getImageData(0, 0, element.width, element.height);
    let count = 0;
    for (let at = 3; at < data.length; at += 4) if (data[at]! > 0) count++;
    return count / (element.width * element.height);
  });
}

test.skipIf(!existsSync(executablePath))('the report and the viewer play the same run', async () => {
  const { stdout, stderr } = await sim('sweep my-slime.yaml --seeds 2..3 -j 1 --out out');
  expect(stdout).toMatch(/crowd [\d.]+ \[[\d.]+, [\d.]+\].*stepped mode/s);
  expect(stderr).toContain('moves was still rising');
  const report = read('out/report.html');
  expect(report).toMatch(/closed boundaries.*new random order/);
  expect(report).not.toContain('The latency');
  await sim('report out');
  expect(read('out/report.html')).toBe(report);
  // Seed 3 is stored without a recording, and recording it does not change its result.
  const runFiles = () => readdirSync(join(folder, 'out/runs')).filter((name) => /^\w+\.json$/.test(name));
  const before = runFiles().map((name) => JSON.parse(read(`out/runs/${name}`)).result);
  await sim('sweep my-slime.yaml --seeds 3 -j 1 --out out');
  expect(runFiles().map((name) => JSON.parse(read(`out/runs/${name}`)).result)).toEqual(before);
  await sim('watch my-slime.yaml --set decay=0.02 --seed 3 --out run.html');

  const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(pathToFileURL(join(folder, 'run.html')).href);
  await page.getByText('step 40 of 40').waitFor();
  const last = await measurePaint(page.locator('canvas'));

  await page.goto(pathToFileURL(join(folder, 'out/report.html')).href);
  expect(await page.locator('iframe').count()).toBe(3);
  const player = page.locator('iframe').first().contentFrame();
  const canvas = player.locator('canvas');
  await player.getByLabel('agents', { exact: true }).uncheck();
  // At the start, only the strip of light is there: one of 60 columns.
  await expect.poll(() => measurePaint(canvas), polling).toBeCloseTo(1 / 60, 3);
  await player.getByLabel('agents', { exact: true }).check();
  await player.getByText('Play').click();
  await player.getByText('step 40 of 40').waitFor();
  expect(last).toBeGreaterThan(0.3);
  await expect.poll(() => measurePaint(canvas), polling).toBeCloseTo(last, 2);
});

test.skipIf(!existsSync(executablePath))(
  'a slider starts a new run of a copied example',
  async () => {
    await sim('examples');
    const watching = sim('watch wolf-sheep.yaml --set steps=2', join(folder, 'studies'));
    const ended = Promise.allSettled([watching]);
    onTestFinished(async () => void (watching.child.kill() && (await ended)));
    const [url] = await once(watching.child.stdout!, 'data');
    const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(0);
    await page.goto(String(url).trim());
    await page.getByText(/At the end:.* wolf [1-9]/).waitFor();
    await page.getByRole('slider', { name: 'wolves' }).fill('0');
    await page.getByText(/At the end:.* wolf 0,/).waitFor();
    await page.getByRole('slider', { name: 'side' }).fill('0');
    expect(await page.getByRole('alert').textContent()).toContain('AMP-1902');
  },
  300_000,
);
