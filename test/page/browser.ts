/** Debian's Chromium, which reaches loopback alone, and what the page's tests ask of each view. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import axe from 'axe-core';
import { chromium, type Page } from 'playwright-core';

const executablePath = '/usr/bin/chromium';
export const hasChromium = existsSync(executablePath);
if (!hasChromium) console.log('SKIPPED the page in a browser: no chromium');

export function launchBrowser() {
  const args = [
    '--no-sandbox',
    '--no-proxy-server',
    '--disable-gpu',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  ];
  return chromium.launch({ executablePath, args });
}

/** Errors in the console and requests to other origins, as they come. */
export function watchFaults(page: Page, origin: string): string[] {
  const faults: string[] = [];
  page.on('console', (line) => line.type() === 'error' && faults.push(line.text()));
  page.on('pageerror', (error) => faults.push(String(error.stack)));
  page.on('request', (request) => request.url().startsWith(`${origin}/`) || faults.push(request.url()));
  return faults;
}

/** Serious findings of axe-core, and widths at which the view overflows. `PAGE_SHOTS=folder` keeps screenshots. */
export async function inspectView(page: Page, name: string): Promise<readonly string[]> {
  const folder = process.env.PAGE_SHOTS;
  const faults: string[] = [];
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
  for (const width of folder === undefined ? [390, 1440] : [390, 768, 1440]) {
    await page.setViewportSize({ width, height: 900 });
    await page.waitForFunction(() =>
      [...document.querySelectorAll<SVGSVGElement>('.mesh, .lanes')].every(
        (svg) => Math.abs(svg.viewBox.baseVal.width - svg.clientWidth) < 2,
      ),
    );
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth))
      faults.push(`${name} overflows at ${width}`);
    if (folder !== undefined)
      await page.screenshot({ path: join(folder, `${name}-${width}.png`), fullPage: true });
    else if (width !== 1440) continue;
    const found = await page.evaluate<axe.Result[]>(
      "axe.run({ iframes: false, resultTypes: ['violations'] }).then((all) => all.violations)",
    );
    for (const { id, impact, nodes } of found)
      if (impact === 'serious' || impact === 'critical')
        faults.push(`${name} at ${width}: ${id}: ${nodes[0]?.html}`);
  }
  return faults;
}
