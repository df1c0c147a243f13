/** Debian's Chromium, which reaches loopback alone, and what the web UI's tests ask of each view. */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import axe from 'axe-core';
import { chromium, type Page } from 'playwright-core';
import { until } from '../harness/nodes.ts';
import { reportMissing } from '../tiers.ts';
import { inspectKeyboard } from './inspect-keyboard.ts';

const executablePath = '/usr/bin/chromium';
export const hasChromium = existsSync(executablePath);
if (!hasChromium) reportMissing('the web UI in a browser: no chromium');

const tabsMax = 60;

const args = [
  '--no-sandbox',
  '--no-proxy-server',
  '--disable-gpu',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];

export function launchBrowser() {
  return chromium.launch({ executablePath, args });
}

/** For measurements: as a plain child it has the priority that the test has. `launch` starts it apart. */
export async function launchAsChild(folder: string, signal: AbortSignal) {
  const own = [
    '--headless',
    '--remote-debugging-port=0',
    '--disable-background-networking',
    '--disable-dev-shm-usage',
    `--user-data-dir=${folder}`,
  ];
  const child = spawn(executablePath, [...args, ...own, 'about:blank'], { stdio: 'ignore' });
  signal.addEventListener('abort', () => child.kill('SIGKILL'));
  const file = join(folder, 'DevToolsActivePort');
  await until(() => existsSync(file) && readFileSync(file).length > 0);
  return chromium.connectOverCDP(`ws://127.0.0.1:${readFileSync(file, 'utf8').replace('\n', '')}`);
}

/** Errors in the console and requests to other origins, as they come. */
export function watchFaults(page: Page, origin: string): string[] {
  const faults: string[] = [];
  page.on('console', (line) => line.type() === 'error' && faults.push(line.text()));
  page.on('pageerror', (error) => faults.push(String(error.stack)));
  page.on('request', (request) => request.url().startsWith(`${origin}/`) || faults.push(request.url()));
  return faults;
}

/** Like {@link inspectView}, in both themes, and with every finding of axe and the keyboard at both widths. */
export async function inspectThemes(page: Page, name: string): Promise<readonly string[]> {
  const faults: string[] = [];
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
    faults.push(
      ...(await inspectView(page, `${name}-${colorScheme}`, { checksPhone: true, isStrict: true })),
    );
  }
  for (const width of [390, 1280]) {
    await resize(page, width);
    faults.push(...(await inspectKeyboard(page)).map((fault) => `${name} at ${width}: ${fault}`));
  }
  return faults;
}

async function resize(page: Page, width: number): Promise<void> {
  await page.setViewportSize({ width, height: 900 });
  await page.waitForFunction(() =>
    [...document.querySelectorAll<SVGSVGElement>('.mesh')].every(
      (svg) => Math.abs(svg.viewBox.baseVal.width - svg.clientWidth) < 2,
    ),
  );
}

/** Presses Tab until the element with this name has the focus, and then Enter. */
export async function tabTo(page: Page, name: RegExp, key = 'Tab'): Promise<void> {
  const nameOfFocus = () =>
    page.evaluate(() => document.activeElement!.ariaLabel ?? document.activeElement!.textContent!);
  for (let count = 0; !name.test(await nameOfFocus()); count += 1) {
    if (count === tabsMax) throw new Error(`${name} cannot be reached by keyboard`);
    await page.keyboard.press(key);
  }
  await page.keyboard.press('Enter');
}

/** Serious findings of axe-core, and widths at which the view overflows. `PAGE_SHOTS=folder` keeps screenshots. */
export async function inspectView(
  page: Page,
  name: string,
  { checksPhone = false, isStrict = false } = {},
): Promise<readonly string[]> {
  const folder = process.env.PAGE_SHOTS;
  const faults: string[] = [];
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
  for (const width of folder === undefined ? [390, 1280] : [390, 768, 1280]) {
    await resize(page, width);
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) {
      faults.push(`${name} overflows at ${width}`);
    }
    if (folder !== undefined) {
      await page.screenshot({ path: join(folder, `${name}-${width}.png`), fullPage: true });
    } else if (width !== 1280 && !checksPhone) {
      continue;
    }
    const found = await page.evaluate<axe.Result[]>(
      "axe.run({ iframes: false, resultTypes: ['violations'] }).then((all) => all.violations)",
    );
    for (const { id, impact, nodes } of found) {
      if (isStrict || impact === 'serious' || impact === 'critical') {
        faults.push(`${name} at ${width}: ${id}: ${nodes[0]?.html}`);
      }
    }
  }
  return faults;
}
