/** Ordinary mistakes with `ampmesh add` expose no private folder. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-adding-')));
const asOutsider = (...words: string[]) => machine.try(...words, '--token-file', 'eve.token');
const salary = 'What does Olga earn?';

beforeAll(async () => {
  machine.write('office/leave.md', 'Every employee has 30 vacation days.');
  machine.write('office/pay/olga.md', 'Olga earns zq91000 euros.');
  await machine.run('up', ...(await ownPortFlags()));
  machine.write('eve.token', await machine.run('people', 'add', 'eve'));
  machine.write('dana.token', await machine.run('people', 'add', 'dana'));
  expect(await machine.run('group', 'add', 'finance', 'dana')).toContain('the new group finance');
});
afterAll(async () => {
  await machine.try('down');
  rmSync(machine.home, { recursive: true, force: true });
});

test('a folder that becomes private leaves the share around it, and its index', async () => {
  expect(await machine.run('add', 'office', '--open')).toContain('open to the whole mesh');
  await machine.untilOutput(/zq91000/, 'search', salary);
  expect(await machine.run('add', 'office/pay', '--with', 'finance')).toContain('is shared with finance');
  await machine.untilPart('office', ({ summary }) => summary?.includes('from 1 file'));
  expect((await asOutsider('search', salary)).said).not.toContain('zq91000');
  const index = join(machine.home, '.ampmesh/agents/office-0');
  const files = readdirSync(index).filter((file) => file.startsWith('documents-2.db'));
  expect(files.map((file) => readFileSync(join(index, file), 'latin1')).join()).not.toContain('zq91000');
  await machine.untilOutput(/pay: olga.md/, 'search', salary, '--token-file', 'dana.token');
});

test('a private answer is saved for its reader only, also inside a shared folder', async () => {
  for (const out of ['office/ampmesh-out', 'office/answers']) {
    await machine.try('ask', salary, '--token-file', 'dana.token', '--out', out);
  }
  machine.write('office/parking.md', 'Visitors park in the yard.');
  await machine.untilOutput(/parking.md/, 'search', 'Where do visitors park?');
  expect((await asOutsider('search', salary)).said).not.toContain('zq91000');
  const page = join(machine.home, 'office/answers/answer.md');
  expect([readFileSync(page, 'utf8'), statSync(page).mode & 0o077]).toEqual([
    expect.stringContaining('zq91000'),
    0,
  ]);
});

test('`access set` refuses an unknown name unless it is forced', async () => {
  const set = ['access', 'set', 'pay', '--with', 'dana,finanse'];
  expect(await machine.try(...set)).toMatchObject({
    code: 2,
    said: expect.stringContaining('no person or group "finanse"'),
  });
  expect(await machine.run(...set, '--force')).toContain('dana, finanse');
});

test('adding a folder again sets the audience that was typed, but not an unknown name', async () => {
  await machine.run('access', 'set', 'pay', '--with', 'dana');
  const add = ['add', 'office/pay', '--with', 'finance,eric'];
  expect(await machine.try(...add)).toMatchObject({
    code: 2,
    said: expect.stringContaining('no person or group "eric"'),
  });
  expect(await machine.run(...add, '--force')).toContain('is shared with finance, eric.');
  await machine.untilPart('pay', ({ summary }) => summary?.endsWith('private: finance, eric'));
});

test('a private folder that is moved stays out of the share around it, and keeps its audience when it is added again', async () => {
  machine.write('office/old/note.md', 'The archive is in the cellar.');
  renameSync(join(machine.home, 'office/pay'), join(machine.home, 'office/old/pay-2026'));
  machine.write('office/later.md', 'The canteen opens at noon.');
  await machine.untilOutput(/later.md/, 'search', 'When does the canteen open?');
  expect((await asOutsider('search', salary)).said).not.toContain('zq91000');
  const added = await machine.run('add', 'office/old/pay-2026', '--name', 'pay-2026');
  expect(added).toContain('is shared with finance, eric.');
  await machine.untilOutput(/pay-2026: olga.md/, 'search', salary, '--token-file', 'dana.token');
  expect((await asOutsider('search', salary)).said).not.toContain('zq91000');
});

test('the audience of a removed share is not changed in place of its successor’s', async () => {
  await machine.run('remove', 'pay');
  expect(await machine.try('access', 'set', 'pay', '--with', 'dana')).toMatchObject({
    code: 2,
    said: expect.stringMatching(/pay was removed.*pay-2026/),
  });
});

test('an open folder that moves to another drive does not expose the private folder inside it', async () => {
  machine.write('works/rota.md', 'The night shift starts at ten.');
  machine.write('works/board/merger.md', 'The merger is called zqfalcon.');
  await machine.run('add', 'works/board', '--with', 'finance');
  await machine.run('add', 'works', '--open');
  const merger = ['search', 'What is the merger called?'];
  const shift = ['search', 'When does the night shift start?'];
  await machine.untilOutput(/zqfalcon/, ...merger, '--token-file', 'dana.token');
  await machine.untilOutput(/rota.md/, ...shift);
  cpSync(join(machine.home, 'works'), join(machine.home, 'nas/works'), { recursive: true });
  rmSync(join(machine.home, 'works'), { recursive: true });
  await machine.run('remove', 'pay-2026');
  expect(await machine.try('add', 'office/old/pay-2026', '--name', 'works')).toMatchObject({
    code: 2,
    said: expect.stringContaining('belongs to a private folder'),
  });
  expect(await machine.run('add', 'nas/works')).toContain('works has moved');
  await machine.untilOutput(/rota.md/, ...shift);
  expect((await asOutsider(...merger)).said).not.toContain('zqfalcon');
  expect(await machine.run('add', 'nas/works/board')).toContain('board has moved');
  await machine.untilOutput(/zqfalcon/, ...merger, '--token-file', 'dana.token');
});

test('a share inside a private folder is private, even with the name of a removed open share', async () => {
  machine.write('plans/public.md', 'The open day is in May.');
  machine.write('nas/works/board/plans/sale.md', 'The buyer is called zqheron.');
  expect(await machine.run('add', 'plans', '--open')).toContain('open to the whole mesh');
  await machine.run('remove', 'plans');
  expect(await machine.run('add', 'nas/works/board/plans')).toContain('is shared with finance.');
  const buyer = ['search', 'What is the buyer called?'];
  await machine.untilOutput(/plans: sale.md/, ...buyer, '--token-file', 'dana.token');
  expect((await asOutsider(...buyer)).said).not.toContain('zqheron');
});
