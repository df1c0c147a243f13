/** The largest batch in real Chromium. `npm run test:long -- web-ui/large-batch` prints the time of each step. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import { defineAgent, defineSkill } from '../../index.ts';
import { isLong } from '../tiers.ts';
import { hasChromium, launchBrowser, watchFaults } from './browser.ts';
import { startConsoleScene } from './console-scene.ts';
import { linkOf } from './scene.ts';

const echo = defineSkill({
  name: 'echo',
  description: 'Repeats a ticket',
  input: z.object({ ticket: z.string() }),
  readOnly: true,
});

test.runIf(hasChromium && isLong)(
  'a batch of 100,000 inputs is opened, paged, filtered and downloaded',
  { timeout: 1_800_000 },
  async () => {
    const scene = await startConsoleScene();
    onTestFinished(scene.stop, 120_000);
    const echoing = echo.handle(({ ticket }) => {
      if (ticket.endsWith('9999')) throw new Error('The ticket is lost');
      return ticket;
    });
    await scene.run(scene.office, [defineAgent({ name: 'parrot', skills: [echoing] })]);
    const tickets = Array.from({ length: 100_000 }, (_, at) => `T-${at + 1}`);
    scene.office.write('tickets.csv', ['ticket', ...tickets].join('\n'));
    await scene.office.run('call', 'echo', '--each', 'tickets.csv', '--name', 'large', '--detach');

    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    const node = scene.nodeOf(scene.office);
    const faults = watchFaults(page, node.httpUrl);
    const link = (name: string) => page.getByRole('main').getByRole('link', { name, exact: true });
    const open = (query: string) => page.goto(`${node.httpUrl}/#/runs/large?${query}`);

    async function measure(name: string, act: () => Promise<unknown>, seen?: { waitFor(): Promise<void> }) {
      const startMs = performance.now();
      await act();
      await seen?.waitFor();
      const ms = Math.round(performance.now() - startMs);
      const status = readFileSync(`/proc/${scene.readNode(scene.office).pid}/status`, 'utf8');
      const peakMiB = Math.round(Number(/VmHWM:\s*(\d+)/.exec(status)![1]) / 1_024);
      process.stdout.write(`${name}: ${ms} ms. The node has peaked at ${peakMiB} MiB.\n`);
    }

    await page.goto(`${await linkOf(node)}&page=runs/large`);
    await page.getByText(/^[89]\d,\d{3} done$/).waitFor({ timeout: 1_200_000 });
    const waiting = page.getByRole('cell', { name: 'Waiting' }).first();
    await measure('The waiting inputs, near the end', () => link('Waiting').click(), waiting);
    await link('← Runs').click();
    await page.getByText('99,990 done, 10 failed').waitFor({ timeout: 600_000 });

    await measure('The page', () => link('large').click(), link('25'));
    await measure('The last page of inputs', () => open('after=99975'), link('100,000'));
    await measure('The failures', () => link('Failed').click(), link('9,999'));
    expect(await page.locator('.inputs tbody tr').count()).toBe(10);
    await measure('No waiting inputs', () => link('Waiting').click(), page.getByText('None.'));
    await measure('One input', () => open('input=99999'), page.getByText('T-99999'));

    await open('');
    for (const [name, lineCount] of Object.entries({ 'JSON Lines': 100_000, 'Download CSV': 100_001 })) {
      const saved = page.waitForEvent('download');
      await measure(name, () =>
        page
          .getByRole('button', { name })
          .click()
          .then(() => saved),
      );
      const lines = readFileSync(await (await saved).path(), 'utf8')
        .trimEnd()
        .split('\n');
      expect(lines).toHaveLength(lineCount);
      expect(lines.at(-1)).toContain('T-100000');
    }
    expect(faults).toEqual([]);
  },
);
