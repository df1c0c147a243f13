/** Types the commands of both tutorials, and compares their output with the pages. `WRITE_SCREENSHOTS=1` renews the pictures. */
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { reservePort } from '../../harness/reserve-port.ts';
import { isLong } from '../../tiers.ts';
import { hasChromium, launchBrowser } from '../../web/browser.ts';
import { listAbsentLines, openShell, readTutorial, root, timesAndScores } from './tutorial-shell.ts';

const timeout = 1_200_000;

async function inBrowser(url: string, look: (page: Page) => Promise<void>): Promise<void> {
  if (!hasChromium) return;
  const browser = await launchBrowser();
  try {
    const page = await browser.newPage({ viewport: { width: 1280, height: 760 } });
    page.setDefaultTimeout(120_000);
    await page.goto(url);
    await look(page);
  } finally {
    await browser.close();
  }
}

const linkIn = (output: string) => /http\S+#code=\S+/.exec(output)![0];

async function saveScreenshot(page: Page, name: string): Promise<void> {
  if (process.env.WRITE_SCREENSHOTS) await page.screenshot({ path: join(root, `docs/${name}.png`) });
}

/** The README's picture: the first job's bids and vote, beside the machines. */
async function saveFirstJob(page: Page): Promise<void> {
  await page.getByRole('link', { name: 'Timeline', exact: true }).click();
  const card = page.locator('.card', { hasText: 'gets the outcome' });
  await page.locator('.dot', { hasText: 'drone' }).waitFor();

  const { x, y, height } = (await card.boundingBox())!;
  const margin = 12;
  const clip = {
    x: x - margin,
    y: y - margin,
    width: page.viewportSize()!.width - x,
    height: height + 2 * margin,
  };
  await page.screenshot({ path: join(root, 'docs/bids-and-vote.png'), clip });
}

async function lookAtTimeline(page: Page): Promise<void> {
  await page.getByRole('link', { name: 'Timeline', exact: true }).click();
  const card = page.locator('.card', { hasText: 'Survey the south field' });
  expect(await card.textContent()).toMatch(
    /drone wins "soil"Why: the best score.*shed is suspected.*rover takes over/s,
  );
  await page.locator('.dot', { hasText: 'drone' }).waitFor();
  expect(await page.locator('.group.down .name').allTextContents()).toEqual(['shed']);
  await saveScreenshot(page, 'web-ui-timeline');

  await page.getByRole('link', { name: 'Agents', exact: true }).click();
  await page.getByRole('link', { name: 'grower' }).waitFor();
  expect(await page.getByRole('link', { name: 'discover' }).count()).toBe(0);
}

async function lookAtFilm(page: Page): Promise<void> {
  await page.locator('.time-bar input').press('End');
  await page.locator('.dot.faulty').first().waitFor();
  expect(await page.locator('.dot.faulty').count()).toBe(3);
  expect(await page.locator('.mesh').textContent()).toMatch(/drone, silent.*rover, frozen/);
  expect(await page.locator('.events').textContent()).toMatch(/machine n1 is silent.*clock logs: tick/s);
}

test('the farm bids, votes, survives a frozen machine, and runs in the simulator', { timeout }, async () => {
  const shell = openShell();
  onTestFinished(shell.close);

  for (const { commands, shown } of readTutorial('tutorial')) {
    const isShortened = commands.startsWith('ampmesh sim sweep') && !isLong;
    const output = await shell.type(isShortened ? `${commands.trim()} --seeds 1 --set crashed=0` : commands);
    if (isShortened) expect(output).toContain('report.html');
    else expect.soft(listAbsentLines(shown, output, timesAndScores), output).toEqual([]);

    if (process.env.WRITE_SCREENSHOTS && commands.startsWith('ampmesh decisions')) {
      await inBrowser(linkIn(await shell.type('ampmesh open --node house')), saveFirstJob);
    }

    if (!commands.startsWith('ampmesh open')) continue;
    await shell.type('ampmesh discover soil --node house');
    await inBrowser(linkIn(output), lookAtTimeline);
  }
});

test('sim watch names the agents, marks faulty machines and shows logs', { timeout }, async () => {
  const shell = openShell();
  onTestFinished(shell.close);
  const program = shell.machine.write(
    'agents.ts',
    `import { defineAgent } from 'ampmesh/client';
    export const all = ['clock', 'drone', 'rover'].map((name) => defineAgent({ name, onStart: (self) => self.log('tick') }));`,
  );
  const faults = [
    { kind: 'silent', peerShare: 1, fromMs: 8_000 },
    { kind: 'freeze', peers: [2], fromMs: 8_000 },
  ];
  const phases = { bootMs: 500, runMs: 10_000, settleMs: 0 };
  const scenario = {
    name: 'faults',
    question: 'Who fails?',
    model: 'peers',
    peers: 3,
    program,
    faults,
    phases,
  };
  shell.machine.write('faults.yaml', JSON.stringify(scenario));

  await shell.type('ampmesh sim watch faults.yaml --out run.html');
  await inBrowser(`file://${shell.machine.home}/run.html`, lookAtFilm);
});

test('the shop’s sample data gives the results that the page shows', { timeout }, async () => {
  const shell = openShell();
  shell.machine.env.AMPMESH_HOME = join(shell.machine.home, 'home');
  onTestFinished(() => shell.machine.try('down').then(shell.close));
  const { port } = await reservePort();

  for (const { commands, shown } of readTutorial('sources#try-it-on-sample-data')) {
    const output = await shell.type(commands.replace(':4101', `:${port}`));
    expect.soft(listAbsentLines(shown, output, /[\d.]+ m?s\b/g), output).toEqual([]);
  }
});
