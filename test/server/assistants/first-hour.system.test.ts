/** A developer who has sources and an assistant as it is installed, but no LLM in the mesh. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readingTools } from '../../../server/mcp/short-list.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { type MockWindow, openMockWindow, untilText } from './mock-window.ts';
import { pitfall } from './two-machines.ts';

const machine = new ServiceMachine(realpathSync(mkdtempSync(join(tmpdir(), 'ampmesh-first-hour-'))));
let window: MockWindow;

beforeAll(async () => {
  machine.write('shop/test.sh', 'exit 1\n');
  machine.write('sources/todo.md', 'Customer says the invoice page shows a 500, request req-7f3a91.\n');
  machine.write(
    'sources/app.log',
    `${new Date().toISOString()} ERROR req-7f3a91 GET /invoice 500 TypeError\n`,
  );
  await machine.run('up', ...(await ownPortFlags()));
  await machine.run('add', 'sources', '--open');
  await machine.run('mcp', 'install', 'claude', '--yes', '--share', 'work,lessons,graph');
  window = await openMockWindow(machine);
  await untilText('req-7f3a91', () => window.call('search_documents', { query: 'invoice page' }));
});

afterAll(async () => {
  await window?.close();
  await machine.try('down');
  rmSync(machine.home, { recursive: true, force: true });
});

test('reading has listed, read-only tools with a time window, and the instructions say when to use them', async () => {
  const { tools } = await window.client.listTools();
  const reading = tools.filter(({ annotations }) => annotations?.readOnlyHint).map(({ name }) => name);
  for (const name of ['search_documents', 'search_records', 'list_changes', 'read_document', 'read_notes']) {
    expect(reading).toContain(name);
  }
  expect(reading).toEqual(expect.arrayContaining(Object.keys(readingTools)));
  for (const name of ['ask', 'recall', 'read_inbox', 'more']) expect(reading).not.toContain(name);
  expect(tools.find(({ name }) => name === 'search_records')!.inputSchema.properties).toHaveProperty('since');
  expect(window.client.getInstructions()).toMatch(/logs, databases.*search_documents.*search_records/);

  await untilText('TypeError', () =>
    window.call('search_records', { identifiers: ['req-7f3a91'], since: '1h' }),
  );
  expect(await window.call('read_notes', { question: 'Who knows?' })).toContain('FAILED');
});

test.each([{ work: 'Fixing the invoice test' }, { can: ['Explains why the invoice page shows a 500'] }])(
  'an assistant that has announced %j is not given its own question',
  async (announced) => {
    await window.call('announce', announced);
    const answer = await window.call('ask', {
      question: 'Why does the invoice page show a 500?',
      fresh: true,
    });
    expect(answer).toMatch(/^Job \S+: complete.*req-7f3a91/s);
    expect(await window.call('read_inbox')).toContain('No new messages');
  },
);

test('messages about a job lead to it through a listed tool', async () => {
  const started = await window.call('ask', {
    question: 'What does the customer say about the invoice?',
    wait: 0,
  });
  const id = /^Job (\S+):/.exec(started)![1]!;
  expect(started).toContain('more (tool: job)');
  expect(await untilText(id, () => window.succeed())).toContain('Call more (tool: job)');
  expect(await window.call('more', { tool: 'job', arguments: { id } })).toContain('req-7f3a91');
});

test('a failure behind a pipe gets its hint, and does not count as solved', async () => {
  const saved = await window.call('add_lesson', { ...pitfall.lesson, files: [] });
  const id = /lesson (\w+)/.exec(saved)![1]!;
  const piped = 'sh test.sh 2>&1 | tail -20';

  expect(await untilText(id, () => window.succeed(piped, pitfall.error))).toContain('read_notes');
  expect(await window.call('read_notes', { id })).toContain('TZ=UTC');

  await window.fail('make', 'No rule');
  expect(await window.succeed('make | tail', 'No rule')).not.toContain('works now');
  expect(await window.succeed('make')).toContain('works now');
});
