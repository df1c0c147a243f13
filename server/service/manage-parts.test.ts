import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { addFolder, addPart } from './manage-parts.ts';
import { serviceFile } from './service-client.ts';
import { readServiceState } from './service-file.ts';

const home = mkdtempSync(join(tmpdir(), 'ampmesh-parts-'));
vi.stubEnv('AMPMESH_HOME', home);
afterAll(() => rmSync(home, { recursive: true }));

const writePart = (line: string) => writeFileSync(serviceFile(), `node: {}\nparts:\n  ${line}\n`);

test('adding an agent file again keeps its settings and comments', async () => {
  const agent = join(home, 'legal.yaml');
  writeFileSync(agent, 'name: legal\ncan: Law\ninstructions: Help.\nmodel: auto\n');
  writePart('legal: { agent: legal.yaml, count: 2, isolate: true } # busy');
  await addPart('legal', { agent });
  expect(readServiceState().parts.legal).toEqual({ agent, count: 2, isolate: true });
  expect(readFileSync(serviceFile(), 'utf8')).toContain('# busy');
});

test("adding a command again keeps its variables, and takes the shell's PATH", async () => {
  writePart('land: { run: [land], cwd: /srv, env: { LEVEL: 1.10, PATH: /old } }');
  for (const env of [{ PATH: '/new' }, undefined]) {
    await addPart('land', { run: ['land'], cwd: '/srv', env });
    expect(readServiceState().parts.land!.env).toEqual({ LEVEL: '1.10', ...env });
  }
});

test('further exclusions keep the earlier ones', async () => {
  const folder = mkdtempSync(join(home, 'notes-'));
  writePart(`notes: ${JSON.stringify({ folder, exclude: ['old/', 'hr/', '!old/'] })}`);
  await addFolder(folder, { alsoExclude: ['old/'] });
  expect(readServiceState().parts.notes!.exclude).toEqual(['hr/', '!old/', 'old/']);
});

test('exclusions follow a share whose files have moved into a subfolder', async () => {
  const folder = mkdtempSync(join(home, 'all-'));
  mkdirSync(join(folder, 'notes/hr'), { recursive: true });
  writeFileSync(join(folder, 'notes/hr/pay.md'), 'text');
  writePart(`notes: ${JSON.stringify({ folder: join(home, 'gone'), exclude: ['/hr', 'old/', '/lost'] })}`);
  expect(await addFolder(folder, { name: 'notes' })).toMatchObject({ unmatchedExclusions: ['/lost'] });
  expect(readServiceState().parts.notes!.exclude).toEqual(['**/hr', 'old/', '/lost']);
});

test('a second open share of a folder starts with the exclusions of the first', async () => {
  const folder = mkdtempSync(join(home, 'notes-'));
  writePart(`notes: ${JSON.stringify({ folder, exclude: ['hr/'] })}`);
  await addFolder(folder, { name: 'firm' });
  expect(readServiceState().parts.firm!.exclude).toEqual(['hr/']);
});
