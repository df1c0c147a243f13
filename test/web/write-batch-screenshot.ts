/** `node test/web/write-batch-screenshot.ts`: regenerates the README's picture of a running batch, with a scripted model. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { launchBrowser } from './browser.ts';
import { startConsoleScene, writeTickets } from './console-scene.ts';
import { linkOf } from './scene.ts';

const scene = await startConsoleScene();
const browser = await launchBrowser();
try {
  await scene.grow();
  scene.world.beforeTriage = () => sleep(300);
  scene.office.write('tickets.csv', writeTickets(2_000));
  const terms = ['--name', 'tickets', '--budget', 'cost=1', '--detach'];
  await scene.office.run('call', 'triage', '--each', 'tickets.csv', ...terms);

  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  await page.goto(`${await linkOf(scene.nodeOf(scene.office), 'olga')}&page=runs/tickets`);
  await page.getByText(/^([7-9]\d\d|1,\d\d\d) done$/).waitFor({ timeout: 180_000 });
  const clip = { x: 0, y: 0, width: 1280, height: 568 };
  await page.screenshot({
    clip,
    path: fileURLToPath(new URL('../../docs/web-ui-batch.png', import.meta.url)),
  });
} finally {
  await browser.close();
  await scene.stop();
}
