/** An incident in real Chromium, from a spike to its commit. */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { writeAudienceFile } from '../../apps/documents/host/audience-file.ts';
import { awkwardLine, startRealFleet } from '../node/roster/real-fleet.ts';
import { isGate, tier } from '../tiers.ts';
import { hasChromium, inspectThemes, inspectView, launchBrowser, watchFaults } from './browser.ts';
import { callRoute, linkOf } from './scene.ts';

/** Views move the focus after they are painted. A key that is pressed sooner can reach the wrong element. */
async function waitForFocus(page: Page): Promise<void> {
  for (let frame = 0; frame < 2; frame++) {
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => setTimeout(done))));
  }
}

async function pressOn(target: Locator, key = 'Enter'): Promise<void> {
  await target.waitFor();
  await waitForFocus(target.page());
  await target.press(key);
  await waitForFocus(target.page());
}

async function closeDialog(page: Page): Promise<void> {
  await page.keyboard.press('Escape');
  await page.locator('dialog').waitFor({ state: 'detached' });
}

async function openExplore() {
  const fleet = await startRealFleet();
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(90_000);
  const faults = watchFaults(page, fleet.laptop.httpUrl);
  await page.goto(`${await linkOf(fleet.laptop)}&page=chat`);
  // The chat focuses its text box. A key that is pressed sooner can land in that box.
  await page.locator('textarea:focus').waitFor();

  return {
    ...fleet,
    browser,
    page,
    faults,
    press: (role: 'link' | 'button', name: string | RegExp) =>
      pressOn(page.getByRole(role, { name, exact: true }).first()),
    see: (text: string | RegExp) => page.getByText(text).first().waitFor(),
    async inspect(name: string) {
      await expect.poll(() => page.getByText('Loading…').count()).toBe(0);
      faults.push(...(await inspectThemes(page, `explore-${name}`)));
    },
  };
}

async function search(page: Page, text: string): Promise<void> {
  await page.getByRole('searchbox').fill(text);
  await page.keyboard.press('Enter');
}

test.skipIf(!hasChromium || isGate)(
  'a spike leads to its hosts, its first line and its commit, and a link grants nothing',
  async () => {
    const { page, browser, laptop, mesh, sources, share, faults, press, see, inspect } = await openExplore();
    await press('link', 'Explore');
    await see('2,281 log lines. 4 of 4 machines answered.');
    await press('link', 'Zoom to the peak');
    // The zoomed window ends with the current half hour, so its length depends on the time of day.
    await see(/Each bar is (60 s|2 min)/);
    await page.locator('.results:focus').waitFor();
    await inspect('logs');

    const chart = (await page.locator('.u-over').boundingBox())!;
    const before = page.url();
    await page.mouse.move(chart.x + 0.3 * chart.width, chart.y + 40);
    await page.mouse.down();
    await page.mouse.move(chart.x + 0.7 * chart.width, chart.y + 40, { steps: 3 });
    await page.mouse.up();
    await page.waitForURL((url) => url.href !== before);

    const { usual: _, ...window } = Object.fromEntries(new URLSearchParams(page.url().split('?')[1]));
    const { rows } = await sources.query({
      sql: 'SELECT count(*) AS n FROM lines',
      merge: 'SELECT sum(n) FROM parts',
      ...window,
    });
    await see(`${rows[0]![0]!.toLocaleString('en')} log lines`);

    await press('button', 'Errors only');
    await see('180 log lines');
    expect(await page.getByRole('list', { name: 'Lines by machine' }).textContent()).toMatch(/^web290web390/);
    await press('button', 'Fold');
    await see('web2, web3');
    await inspect('folded');
    await press('button', 'Oldest first');
    await page.getByRole('list', { name: 'Kinds of line' }).waitFor({ state: 'detached' });
    await press('link', /ERROR/);
    expect(await page.locator('.numbered .own').textContent()).toMatch(/^402.*req-250000/);
    await inspect('record');

    await press('link', 'Look up rel-4418 everywhere');
    await see('Commits');
    await inspect('everywhere');
    await press('link', /use prices/);
    expect(await page.locator('.numbered .added').last().textContent()).toContain('basket.prices.sum');
    await inspect('commit');

    // A colleague opens the same link, and then one to a log that is not shared with her.
    const made = await callRoute(laptop, '/tokens', {
      name: 'dana',
      person: 'dana',
      may: ['ask'],
      expiresAt: Date.now() + 600_000,
    });
    await share(1, 'audit', { 'audit.log': '2026-03-09T08:00:00Z zq-marker\n' }, { with: ['auditors'] });
    const other = await browser.newPage();
    other.setDefaultTimeout(90_000);
    await other.goto(page.url());
    await other.locator('[name=token]').fill((await made.json()).token);
    await other.keyboard.press('Enter');
    await other.locator('.numbered .added').last().waitFor();
    await other.goto(`${laptop.httpUrl}/#/search?machine=web1&source=audit&file=audit.log&line=1`);
    await other.getByText('A link opens only what is shared with you.').waitFor();
    await other.getByText('2,281 log lines').waitFor();
    expect(await other.content()).not.toContain('zq-marker');

    // She may read this one, but its rule does not admit the team's servers to its values.
    await share(1, 'pay', { 'pay.log': '2026-03-09T08:00:00Z paid acct-771204\n' }, { with: ['dana'] });
    writeAudienceFile(join(mesh.folder, 'pay-home'), { audience: ['dana'] }, { audience: ['dana'] });
    const arrivals = vi.spyOn(mesh.nodes[2]!.peer.calls, 'fromNode');
    await other.goto(`${laptop.httpUrl}/#/search?tab=changes&machine=web1&source=pay&file=pay.log&line=1`);
    await other.getByRole('link', { name: 'Look up acct-771204 everywhere' }).click();
    await other.getByText('1 record.').waitFor();
    await other.getByText(/^Searched/).waitFor();
    expect(arrivals.mock.calls.map(([, bytes]) => Buffer.from(bytes)).join()).not.toContain('acct-771204');
    await other.close();

    await closeDialog(page);
    await search(page, 'How do I roll back a release?');
    await press('button', /runbook.md/);
    await closeDialog(page);

    await press('link', 'New chat');
    await page.locator('textarea:focus').waitFor();
    await pressOn(page.getByTitle('Any time'));
    // Tab would close this menu.
    faults.push(...(await inspectView(page, 'explore-chat-picker', { checksPhone: true })));
    await press('button', 'Last 6 hours');
    await pressOn(page.getByTitle('All machines'));
    await pressOn(page.getByRole('checkbox', { name: 'web3' }), 'Space');
    await page.keyboard.press('Enter');
    await page.getByLabel('Your question', { exact: true }).fill('What happened to req-350007?');
    await page.keyboard.press('Enter');
    await press('button', /^Source: log on web3/);
    await page.locator('.numbered .own').waitFor();
    await inspect('chat');
    await press('link', 'Open in Explore');
    await page.getByRole('dialog').locator('.own').waitFor();
    await closeDialog(page);

    await mesh.nodes[3]!.stop();
    await press('link', 'Shared');
    await see('No answer');
    await see('3 of 4 machines answered');
    await inspect('shared');
    await press('link', 'Explore');
    await see('log on web3: it is offline');
    expect(faults).toEqual([]);
  },
);

test.skipIf(!hasChromium)(
  'records stay text, SQL has examples and a download, and large and live views stay small',
  async () => {
    const { page, laptop, logOf, faults, press, see, inspect } = await openExplore();
    await press('link', 'Explore');
    await search(page, "it's 100%");
    await see('1 log line.');
    const shown = await page.locator('.what').textContent();
    expect(shown).toContain('<img src=x onerror=alert(1)>');
    expect(shown).not.toContain('\u001b');
    expect(await page.locator('main img').count()).toBe(0);

    appendFileSync(
      logOf(1),
      `${new Date().toISOString()} ERROR no total\nTypeError: no prices\n    at basketTotal (/srv/shop/basket.js:2:10)\n`,
    );
    await search(page, 'no total');
    await press('link', /ERROR no total/);
    await press('link', /^Look up .*basket.js:2/);
    await pressOn(page.locator('a.record[href*="file=basket.js"]').first());
    await page.locator('.own .token-keyword').waitFor();
    // One line of code takes one row.
    expect((await page.locator('.numbered .own').boundingBox())!.height).toBeLessThan(30);
    await inspect('code');
    await press('link', 'Find the commit of this line');
    await pressOn(page.getByRole('list', { name: 'Last change to basket.js:2' }).getByRole('link'));
    await page.locator('.numbered .added').last().waitFor();
    await closeDialog(page);

    await press('link', 'SQL');
    expect(page.url()).not.toContain('since=');
    await press('link', 'Lines per hour and machine');
    await page.getByRole('img', { name: 'The result over time' }).waitFor();
    await inspect('sql');
    await page.getByRole('checkbox', { name: /each source/ }).check();
    await page.getByRole('textbox', { name: /Merge/ }).fill('SELECT note FROM parts');
    await page
      .getByRole('textbox', { name: /SQL/ })
      .fill("SELECT split_part(text, '|', 2) || chr(27) AS note FROM lines WHERE text LIKE '%note|%'");
    await page.keyboard.press('Control+Enter');
    await see('1 row.');
    const [download] = await Promise.all([page.waitForEvent('download'), press('button', 'Download CSV')]);
    const csv = readFileSync(await download.path(), 'utf8');
    expect(csv).toContain(`note\r\n"'${awkwardLine.slice(0, 11)}`);
    expect(csv).not.toContain('\u001b');

    // A change of the window runs the statement that is shown, and its grouping column is the label.
    await page.getByRole('checkbox', { name: /each source/ }).uncheck();
    await page
      .getByRole('textbox', { name: /SQL/ })
      .fill('SELECT count(*) n, 1000 + line % 2 y FROM lines GROUP BY 2');
    await page.getByTitle('Any time').click();
    await page.getByRole('button', { name: 'Last 24 hours' }).click();
    await see('2 rows.');
    expect(await page.locator('.bars .cut').allTextContents()).toEqual(
      expect.arrayContaining(['1000', '1001']),
    );

    const flood = (count: number) =>
      appendFileSync(logOf(2), `${new Date().toISOString()} WARN flood of the queue\n`.repeat(count));
    await page.goto(`${laptop.httpUrl}/#/search?q=flood&show=live`);
    await see('Live: 0 new lines');
    flood(5_000);
    await see('Live: 5,000 new lines');
    expect(await page.locator('.record').count()).toBe(500);

    // A follower asks each second, so two seconds without a call show that it has ended.
    let lastCallAt = Date.now();
    laptop.peer.calls.watch(() => {
      lastCallAt = Date.now();
    });
    await press('link', 'Runs');
    await expect.poll(() => Date.now() - lastCallAt).toBeGreaterThan(2_500);

    const lineCount = tier === 'long' ? 1_000_000 : 50_000;
    flood(lineCount - 5_000);
    const bodies: Promise<Buffer>[] = [];
    await page.goto('about:blank');
    page.on('response', (response) => response.status() === 200 && bodies.push(response.body()));
    await page.goto(`${laptop.httpUrl}/#/search?q=flood`);
    await see(`${lineCount.toLocaleString('en')} log lines`);
    await expect.poll(() => page.getByText('Loading…').count()).toBe(0);
    page.removeAllListeners('response');
    const byteCount = Buffer.concat(await Promise.all(bodies)).length;
    if (tier === 'long') {
      process.stdout.write(`The first view of ${lineCount} lines moved ${byteCount} bytes.\n`);
    }
    expect(byteCount).toBeLessThan(1_000_000);
    expect(faults).toEqual([]);
  },
);
