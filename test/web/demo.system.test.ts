/** The link that `npm start` prints, in real Chromium. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ServiceMachine } from '../harness/service-machine.ts';
import { hasChromium, inspectView, launchBrowser } from './browser.ts';

test.skipIf(!hasChromium)('it opens on a mesh whose agents still run', { timeout: 500_000 }, async () => {
  const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-start-')));
  const demo = machine.spawn(['demo', 'on-call'], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(demo, 'exit');
  onTestFinished(async () => {
    demo.kill('SIGINT');
    await ended;
    rmSync(machine.home, { recursive: true, force: true });
  }, 120_000);

  let output = '';
  for await (const chunk of demo.stdout!.iterator({ destroyOnReturn: false })) {
    output += chunk;
    if (output.includes('Ctrl-C ends it')) break;
  }
  expect(output).toMatch(/: repaired.*answers 200.*└ notes.*└ logs.*└ inventory.*└ network.*#code=/s);

  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  await page.goto(/http\S+#code=\S+/.exec(output)![0]);
  const entries = page.locator('.timeline li');
  await entries.getByText(/^bids/).first().waitFor();
  const lines = await entries.allInnerTexts();
  const listWho = (what: string) =>
    new Set(lines.flatMap((line) => new RegExp(`(\\w+) ${what}`).exec(line)?.[1] ?? []));
  const specialists = new Set(['databases', 'releases', 'resources', 'network']);
  expect(await inspectView(page, 'demo-timeline')).toEqual([]);
  expect(listWho('bids \\d')).toEqual(specialists);
  expect(listWho('disputes')).toContain('network');
  expect(listWho('(?:votes|abstains)')).toEqual(specialists);
  expect(await page.locator('main .card').first().textContent()).not.toContain('SELECT');

  await page.goto(/http\S+page=now/.exec(output)![0]);
  await page.getByText('4 of 4').waitFor();
  await page.getByRole('region', { name: 'Latest runs' }).getByText('Done').first().waitFor();
  expect(await inspectView(page, 'demo')).toEqual([]);
  expect(await page.getByRole('region', { name: 'Needs attention' }).textContent()).toContain(
    'Nothing needs',
  );

  if (process.env.WRITE_SCREENSHOTS) {
    await page
      .getByRole('link', { name: /^Why does checkout/ })
      .first()
      .click();
    await page.getByText('Found through sw-7', { exact: true }).waitFor();
    await page.setViewportSize({ width: 1100, height: 845 });
    await page.screenshot({ path: join(import.meta.dirname, '../../docs/incident.png') });
  }

  await page.getByRole('link', { name: 'Agents', exact: true }).click();
  await page.getByRole('row', { name: /^responder Online.*2\sreplicas/ }).waitFor();
  expect(await page.getByRole('main').textContent()).not.toMatch(/http-agents|Away/);

  await page.getByRole('link', { name: 'network', exact: true }).first().click();
  await page.getByRole('region', { name: 'Recent work' }).getByText('ballot').first().waitFor();
  expect(await page.getByText('Right answers').count()).toBe(0);

  await page.getByRole('link', { name: 'Timeline', exact: true }).click();
  await page
    .getByText(/has seen the ballots of 1 of the 4 voters/)
    .first()
    .waitFor();

  await page.getByRole('link', { name: 'Knowledge' }).click();
  const values = page.getByRole('region', { name: 'Present values' }).getByRole('table');
  expect(await values.textContent()).not.toMatch(/[{"]|[\da-f]{8}-[\da-f]{4}-/);
});
