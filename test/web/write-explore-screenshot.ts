/** `node test/web/write-explore-screenshot.ts`: regenerates the manual's picture of Explore, from `examples/shop`. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ownPortFlags, ServiceMachine } from '../harness/service-machine.ts';
import { launchBrowser } from './browser.ts';

const root = join(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'shop-'));
const web1 = new ServiceMachine(join(folder, 'web1'));
const web2 = new ServiceMachine(join(folder, 'web2'));
const browser = await launchBrowser();

try {
  execFileSync(process.execPath, [join(root, 'examples/shop/write-data.mjs')], { cwd: folder });
  await web1.run('up', '--name', 'web1', ...(await ownPortFlags()));
  const [link] = /ampmesh:join#[^\s"']+/.exec(await web1.run('invite', '--trusted'))!;
  await web2.run('up', link, '--name', 'web2', ...(await ownPortFlags()));
  await web1.run('add', join(folder, 'shop/web1'));
  await web2.run('add', join(folder, 'shop/web2'));
  await web1.untilOutput(/no prices/, 'search', '--grep', 'ERROR');

  const page = await browser.newPage({ viewport: { width: 1440, height: 800 } });
  page.setDefaultTimeout(120_000);
  await page.goto((await web1.run('open', '--as', 'dana')).trim());
  await page.getByRole('link', { name: 'Explore' }).waitFor();
  await page.goto(new URL('#/search?since=2026-03-10T07:00:00Z&until=2026-03-10T08:24:59Z', page.url()).href);
  for (const text of ['2 of 2 machines', 'no prices', 'Zoom to the peak']) {
    await page.getByText(text).first().waitFor();
  }
  await page.screenshot({ path: join(root, 'docs/web-ui-explore.png') });
} finally {
  await browser.close();
  await Promise.all([web1.try('down'), web2.try('down')]);
  rmSync(folder, { recursive: true, force: true });
}
