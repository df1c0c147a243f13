/** The Shared page's routes add and remove a folder through a real service, and only with the node's own key. */

import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../harness/service-machine.ts';
import { hasChromium, inspectThemes, launchBrowser } from './browser.ts';
import { callRoute, linkOf } from './scene.ts';

test('the owner of a machine adds and removes a folder, and an issued token cannot', async () => {
  const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-own-folders-')));
  onTestFinished(async () => {
    await machine.try('down');
    rmSync(machine.home, { recursive: true, force: true });
  });
  const add = dirname(machine.write('Notes/a.md', 'Tea is served at four.'));
  await machine.run('up', ...(await ownPortFlags()));
  const httpUrl = (await machine.status()).service!.node.httpUrl!;
  const [keyFile] = globSync(join(machine.home, '.ampmesh/**/token'));
  const owner = { httpUrl, token: readFileSync(keyFile!, 'utf8').trim() };
  const call = async (who: typeof owner, body?: object) =>
    (await callRoute(who, '/page/own-folders', body)).json();
  const made = await callRoute(owner, '/tokens', {
    name: 'it',
    may: ['operate'],
    expiresAt: Date.now() + 600_000,
  });
  const other = { httpUrl, token: (await made.json()).token };
  expect(await call(other, { add, share: 'files' })).toMatchObject({ code: 'AMP-1212' });
  expect(await call(owner, { add, share: 'files' })).toMatchObject({ name: 'Notes', state: 'running' });
  expect((await call(owner)).folders).toMatchObject([{ target: add }]);
  await call(owner, { remove: 'Notes' });
  expect(await call(owner)).toEqual({ folders: [], needsAudience: false });
  if (!hasChromium) return;

  machine.write('Notes/users.csv', 'name,password\nada,tulip42x\n');
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`${await linkOf(owner)}&page=shared`);
  await page.getByLabel('Path of a folder').fill(add);
  await page.keyboard.press('Enter');
  await page.getByText('Table users in users.csv').click({ timeout: 90_000 });
  await page.getByText('Share a command').click();
  const preview = await page.getByRole('region', { name: 'Preview' }).textContent();
  expect(preview).toContain('password (masked)');
  expect(preview).not.toContain('tulip42x');
  expect(await inspectThemes(page, 'explore-preview')).toEqual([]);
  expect(await call(owner)).toEqual({ folders: [], needsAudience: false });

  await call(owner, { add, share: 'files', mask: ['users.name'] });
  machine.write('Notes/users.csv', 'login,password\nada,tulip42x\n');
  await page.reload();
  await page.getByLabel('Path of a folder').fill(add);
  await page.keyboard.press('Enter');
  await page.getByText('The column of the mask users.name is missing').waitFor({ timeout: 90_000 });
  expect(await page.getByRole('region', { name: 'Preview' }).textContent()).toContain(
    'users.csv: no mask covers users.login',
  );
});
