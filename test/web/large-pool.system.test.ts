/** The layout of the page Models for a large pool, in Chromium. */
import { expect, onTestFinished, test } from 'vitest';
import {
  addPoolSums,
  findPeriodStart,
  type NodePools,
  noPoolSums,
  poolPeriods,
  sumPools,
} from '../../protocol/models/pool-report.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { nodesInProcess } from '../harness/nodes.ts';
import { hasChromium, inspectThemes, launchBrowser } from './browser.ts';
import { patience } from './compare-with-commands.ts';
import { linkOf } from './scene.ts';

const slots = 48;

/** An invented day of 250 servers on 32 machines. One is down, and one has restarted. */
function makeLargePool() {
  const { stepMs, stepCount } = poolPeriods.day;
  const sinceMs = findPeriodStart('day', Date.now());

  const replies = Array.from({ length: 250 }, (_, at): [string, NodePools] => {
    const steps = Array.from({ length: stepCount - 1 }, (_, step): NodePools[number]['steps'][number] => {
      const use = Math.min(1, 0.7 + 0.5 * Math.sin(step / 9));
      const sums = {
        slotMs: slots * stepMs,
        busyMs: use * slots * stepMs,
        waitingMs: use === 1 ? 5 * stepMs : 0,
        calls: Math.round(use * 3_000),
        inputTokens: use * 6e6,
        outputTokens: use * 9e5,
        cacheQueries: use * 6e6,
        cacheHits: use * 4e6,
        refusals: at === 40 && step === 50 ? 31 : 0,
        restarts: Number(at === 40 && step === 51),
      };
      return [sinceMs + step * stepMs, sums];
    });

    const load =
      at === 97
        ? ({ state: 'down', slots: 0, running: 0 } as const)
        : ({ state: 'up', slots, running: slots - ((at * at) % 31) } as const);
    const sums = steps.reduce((total, [, step]) => addPoolSums(total, step), noPoolSums);
    const servers = [{ name: `vllm-${at % 8}`, ...load, waiting: 0, sums }];
    return [`node-${Math.floor(at / 8) + 1}`, [{ models: ['qwen3-32b'], servers, steps }]];
  });
  return sumPools(replies, 'day', sinceMs + (stepCount - 1) * stepMs + 1);
}

test.runIf(hasChromium)(
  'Models stays short with 250 servers, and begins with those in trouble',
  { timeout: 300_000 },
  async () => {
    const mesh = nodesInProcess({ openIntegrations });
    onTestFinished(() => mesh.stop());
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(90_000);
    await page.goto(`${await linkOf(await mesh.start({ name: 'office' }))}&page=models`);
    await page.getByText('No model is shared').waitFor();

    await page.route(/page\/pools\?period=day/, (route) => route.fulfill({ json: makeLargePool() }));
    await page.getByRole('link', { name: 'Last day' }).click();
    await expect.poll(() => page.locator('.squares > *').count(), patience).toBe(250);

    const servers = page.locator('.rows td:first-child');
    expect(await servers.count()).toBe(8);
    expect((await servers.allInnerTexts()).slice(0, 2)).toEqual(['vllm-1\non node-13', 'vllm-0\non node-6']);
    expect(await inspectThemes(page, 'models-250')).toEqual([]);

    await page.getByLabel('Filter by server').fill('node-32');
    await expect.poll(() => servers.count(), patience).toBe(2);
  },
);
