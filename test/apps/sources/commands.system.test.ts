/** Sources as a user adds them: with `ampmesh add`, on a running service. All data is invented. */
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { openSharedVenv } from '../../python/venv.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-sources-'));
const office = new ServiceMachine(join(folder, 'office'));
const question = 'What happened to ord-58213?';

function writeGuideFile(name: string): string {
  const guide = readFileSync(join(import.meta.dirname, '../../../docs/sources.md'), 'utf8');
  const block = guide.split(/```\w*\n/).find((text) => text.split('\n', 1)[0]!.endsWith(` ${name}`));
  return office.write(name, block!);
}

beforeAll(async () => {
  const venv = await openSharedVenv();
  symlinkSync(venv.folder, join(office.home, '.venv'));
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
}, 300_000);

afterAll(async () => {
  await office.try('down');
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('a chain leads through a command, an MCP tool and the guide’s two sources in code', async () => {
  office.write('orders.txt', 'ord-58213 waits for fan-204\nord-58214 waits for fan-999\n');
  const server = `${process.execPath} ${join(import.meta.dirname, 'stock-server.ts')}`;
  await office.run('add', '--source', 'grep -F -- {id} orders.txt', '--name', 'orders');
  await office.run('add', '--mcp', server, '--source', 'find_part query={id} limit=5');
  await office.run('add', writeGuideFile('my-billing.ts'));
  await office.run('add', writeGuideFile('my_owners.py'));

  const evidence = await office.untilOutput(/Dana Whitlock/, 'ask', question);
  expect(evidence).toMatch(/waits for fan-204.*built into host-17.*cost centre cc-4410.*Dana Whitlock/s);
  expect(evidence).not.toContain('fan-999');
}, 300_000);

test('a source in code with an audience gives its records only to that audience', async () => {
  const token = await office.run('people', 'add', 'ida', '--yes');
  await office.run('add', 'my-billing.ts', '--with', 'ida');
  const ida = new ServiceMachine(office.home);
  ida.env.AMPMESH_TOKEN = token.trim();

  const evidence = await ida.untilOutput(/cc-4410/, 'ask', question);
  expect(evidence).toContain('built into host-17');

  ida.env.AMPMESH_TOKEN = (await office.run('people', 'add', 'bo')).trim();
  expect((await ida.try('ask', question)).said).not.toContain('cc-4410');
}, 300_000);

test('status names a masked file, and --unmask allows a field of a folder and of a command', async () => {
  office.write('jobs/jobs.csv', 'job,sync_token,password\njob-70001,cursor-4471,tulip42\n');
  await office.run('add', 'jobs', '--open');
  await office.untilOutput(/credentials masked in jobs.csv/, 'status');

  await office.run('add', 'jobs', '--unmask', 'sync_token');
  await office.run('add', '--source', 'echo job-70001 run_token=run-4472', '--unmask', 'run_token', '--open');
  const found = await office.untilOutput(/^(?=.*cursor-4471)(?=.*run-4472)/s, 'search', 'job-70001');
  expect(found).not.toContain('tulip');
}, 300_000);

test('a command has a daily budget, as a folder does', async () => {
  await office.run('add', '--source', 'echo tank-4471 is full', '--name', 'tank', '--daily', '1', '--open');
  const ada = new ServiceMachine(office.home);
  ada.env.AMPMESH_TOKEN = (await office.run('people', 'add', 'ada')).trim();

  const search = ['search', 'tank-4471', '--owner', 'tank'];
  await ada.untilOutput(/is full/, ...search);
  expect((await ada.try(...search)).said).toContain('tank was not searched');
});
