/** The exit on real files: a share and an attached folder leave out the same things. */

import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { releaseAttachments } from '../../../apps/documents/files/attachments.ts';
import { writeAudienceFile } from '../../../apps/documents/host/audience-file.ts';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { findEnclosingRule } from '../../../apps/documents/host/private-places.ts';
import { folderOfAgent } from '../../../apps/host/agent-home.ts';
import { openExit } from '../../../apps/masking/exit.ts';
import { markFileOf, saveSample } from '../../../apps/masking/file-sample.ts';
import { rememberPlace } from '../../../apps/masking/registry.ts';
import { releaseFiles } from '../../../apps/masking/release-files.ts';
import type { AudienceRule } from '../../../protocol/privacy/index.ts';

let home: string;
const at = (path: string) => join(home, path);

function write(path: string, text = `Text of ${path}`): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text);
}

/** Registers and lists a folder, as a running share does. */
function share(folder: string, exclude: readonly string[] = [], rule: AudienceRule = {}): string[] {
  const agentFolder = folderOfAgent(folder.replace('/', '-'));
  mkdirSync(agentFolder, { recursive: true });
  rememberPlace(agentFolder, at(folder));
  writeAudienceFile(agentFolder, rule, rule);
  const listing = listFolder(at(folder), undefined, { agentFolder, exclude });
  saveSample(listing, markFileOf(agentFolder));
  return listing.files.map(({ file }) => file).sort();
}

async function attach(...paths: string[]): Promise<Record<string, string>> {
  const fates: Record<string, string> = {};
  const sent = await releaseAttachments(paths.map(at), {
    onWithheld(withheld) {
      for (const { path, rule } of withheld) fates[relative(home, path)] = rule;
    },
  });
  for (const { path } of sent) fates[relative(home, path)] = 'sent';
  return fates;
}

beforeEach(() => {
  home = realpathSync(mkdtempSync(join(tmpdir(), 'ampmesh-exit-')));
  vi.stubEnv('AMPMESH_HOME', at('.ampmesh'));
  for (const file of ['canteen.md', 'hr/warning.md', 'pay/ida.md', 'secrets.json']) write(`Docs/${file}`);
  share('Docs/pay', [], { audience: ['finance'], allowsHosted: false });
  share('Docs', ['hr/']);
});
afterEach(() => rmSync(home, { recursive: true }));

test('an attached folder leaves out and names what is protected, except a file that the user names', async () => {
  write('Docs/setup.md', 'password=hunter2');
  expect(await attach('Docs')).toEqual({
    'Docs/canteen.md': 'sent',
    'Docs/hr/warning.md': 'excluded',
    'Docs/pay/ida.md': 'private-folder',
    'Docs/secrets.json': 'secret-name',
    'Docs/setup.md': 'credential',
  });
  expect(await attach('Docs', 'Docs/pay/ida.md')).toMatchObject({ 'Docs/pay/ida.md': 'sent' });
  await expect(attach('Docs/pay')).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('a share lists a log with a credential, and a file of secrets only by its exact name', () => {
  write('Docs/app.log', 'password=hunter2');
  expect(share('Docs', ['hr/', '!*.json'])).toEqual(['app.log', 'canteen.md']);
  expect(share('Docs', ['hr/', '!secrets.json'])).toContain('secrets.json');
});

test('an exclusion follows a rename until its pattern is removed', async () => {
  renameSync(at('Docs/hr'), at('Docs/people'));
  expect(await attach('Docs')).toMatchObject({ 'Docs/people/warning.md': 'excluded' });
  expect(share('Docs', ['hr/'])).toEqual(['canteen.md']);
  expect(share('Docs')).toEqual(['canteen.md', 'people/warning.md']);
});

test('renaming a file that only a wildcard matches shares it', () => {
  write('Docs/plan.draft');
  share('Docs', ['*.draft']);
  renameSync(at('Docs/plan.draft'), at('Docs/plan.md'));
  expect(share('Docs', ['*.draft'])).toContain('plan.md');
});

test('nested open shares observe each other’s exclusions, but an excluded folder can be shared by name', () => {
  for (const file of ['a.md', 'b.md', 'c.md']) write(`Docs/clients/${file}`);
  const outer = ['hr/', '/clients/a.md'];
  share('Docs', outer);
  expect(share('Docs/clients', ['b.md'])).toEqual(['c.md']);
  expect(share('Docs', outer)).toEqual(['canteen.md', 'clients/c.md']);
  expect(share('Docs/hr')).toEqual(['warning.md']);
});

test('copies of private and excluded files are withheld, and other files of their names and sizes are not', async () => {
  cpSync(at('Docs'), at('Copy'), { recursive: true });
  expect(share('Copy')).toEqual(['canteen.md']);
  expect(await attach('Copy')).toMatchObject({ 'Copy/pay/ida.md': 'private-copy' });
  write('Copy/pay/ida.md');
  write('Copy/hr/warning.md');
  expect(share('Copy')).toEqual(['canteen.md', 'hr/warning.md', 'pay/ida.md']);
});

test('one file copied out of a private folder is withheld, but a public form copied into it is not', async () => {
  for (const file of ['tom.md', 'kim.md', 'lee.md', 'max.md']) write(`Docs/pay/${file}`);
  // The system's file times advance in steps of a few milliseconds.
  await sleep(30);
  cpSync(at('Docs/canteen.md'), at('Docs/pay/canteen.md'));
  share('Docs/pay', [], { audience: ['finance'] });
  cpSync(at('Docs/pay/tom.md'), at('Docs/tom.md'));

  expect(share('Docs', ['hr/'])).toEqual(['canteen.md']);
  expect(share('Docs', ['hr/', '!tom.md'])).toEqual(['canteen.md', 'tom.md']);
});

test('a private file, also behind a link, goes only to receivers who may all read it', async () => {
  symlinkSync(at('Docs/pay/ida.md'), at('link.md'));
  const dana = { agent: 'a', signer: 's', groups: ['finance'] };
  const counts = [[dana], [dana, { ...dana, groups: [] }], [{ ...dana, isHosted: true }]].map(
    async (receivers) => (await releaseFiles([at('link.md')], receivers)).released.length,
  );
  expect(await Promise.all(counts)).toEqual([1, 0, 0]);
});

test('a path that no longer exists is judged by its name and its folders', () => {
  const exit = openExit('mesh', { root: at('Docs'), share: { exclude: ['hr/'] } });
  const paths = ['old/a.md', 'canteen.md/a/b.md', 'hr/old.md', 'pay/old.md', 'old/id_rsa', '../a.md'];
  const rules = paths.map((path) => exit.checkRelativePath(path)?.rule);
  expect(rules).toEqual([undefined, undefined, 'excluded', 'private-folder', 'secret-name', 'hidden']);
});

test('a file is shared alone, and a log with its rotations', () => {
  for (const name of [
    'app.log',
    'app.log.2.gz',
    'app-2026-03-09.log',
    'other.log',
    'sub/app.log',
    'plan.md',
    'plan-2026-03-09.md',
  ]) {
    write(`var/${name}`);
  }
  write('var/.gitignore', '*.log');
  expect(share('var/app.log')).toEqual(['app-2026-03-09.log', 'app.log', 'app.log.2.gz']);
  expect(share('var/plan.md')).toEqual(['plan.md']);

  rmSync(at('var/plan.md'));
  symlinkSync(at('var/sub'), at('var/plan.md'));
  expect(listFolder(at('var/plan.md'), undefined, { isFile: true }).files).toEqual([]);
});

test('a private file stays out of its open folder, with its rotations and journals, and after a rename', async () => {
  for (const name of ['pay.log', 'pay.db', 'pay.db-wal', 'menu.md']) write(`var/${name}`);
  const rule = { audience: ['hr'] };
  expect(share('var/pay.log', [], rule)).toEqual(['pay.log']);
  expect(share('var/pay.db', [], rule)).toEqual(['pay.db']);
  write('var/pay.log.1.gz');
  renameSync(at('var/pay.db'), at('var/renamed.db'));

  expect(share('var')).toEqual(['menu.md']);
  expect(await attach('var')).toMatchObject({ 'var/pay.log': 'private-folder', 'var/menu.md': 'sent' });
  expect(findEnclosingRule(at('var'))).toBeUndefined();

  write('hr/one.md');
  share('hr', [], rule);
  expect(findEnclosingRule(at('hr/one.md'))).toEqual(rule);
});
