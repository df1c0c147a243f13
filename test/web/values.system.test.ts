/** The Knowledge page's table of present values, in real Chromium. */
import { expect, onTestFinished, test } from 'vitest';
import { openGraph } from '../../client/define/graph/shared-state.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { nodesInProcess } from '../harness/nodes.ts';
import { hasChromium, inspectThemes, launchBrowser, watchFaults } from './browser.ts';
import { linkOf } from './scene.ts';

const ignore = () => undefined;

test.skipIf(!hasChromium)(
  'the Knowledge page opens on the values, with both sides, and follows a change',
  async () => {
    const mesh = nodesInProcess({ openIntegrations });
    onTestFinished(() => mesh.stop());
    const node = await mesh.start();
    const join = async (name: string) =>
      openGraph(await mesh.attach(node, name), new AbortController().signal, ignore, ignore);
    const north = await join('north');
    const south = await join('south');
    const critic = await join('critic');

    await north.set('db', 'state', 'up');
    await south.set('db', 'state', 'up');
    await critic.claim('It is slow', { subject: 'db', predicate: 'state', value: 'slow' });
    await north.set('<b>hall</b>', 'note', { html: '<img src=x>' });

    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(90_000);
    const faults = watchFaults(page, node.httpUrl);
    await page.goto(await linkOf(node));
    await page.getByRole('link', { name: 'Knowledge' }).click();

    const readRow = (at: number) =>
      page.locator('table.rows tbody tr').nth(at).locator('td').allTextContents();
    const since = expect.stringMatching(/\d:\d\d/);
    await expect
      .poll(() => readRow(1), { timeout: 90_000 })
      .toEqual(['updb · stateRivals: slow', 'Leads, but is not confirmed', 'north, south', 'critic', since]);
    expect((await readRow(0))[0]).toContain('html: <img src=x><b>hall</b> · note');
    faults.push(...(await inspectThemes(page, 'memory-values')));

    await critic.set('db', 'state', 'down');
    await page
      .getByRole('region', { name: 'Present values' })
      .getByRole('link', { name: 'down', exact: true })
      .click();
    await page.waitForURL(/claim=/);
    expect(faults).toEqual([]);
  },
);
