/** The rules for assistants that need no node. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { readFile } from '../../../apps/documents/host/extract/read-file.ts';
import { createClassifier } from '../../../apps/sources/folder/classify-file.ts';
import { checkConsent } from '../../../cli/mcp/install-consent.ts';
import { createMemoryStore } from '../../../client.ts';
import { hookInputSchema, listEditedPaths } from '../../../server/assistants/adapters/adapter.ts';
import { codex } from '../../../server/assistants/adapters/codex.ts';
import { readConsent } from '../../../server/assistants/consent.ts';
import { chooseNotes } from '../../../server/assistants/notes/choose-notes.ts';
import { listQueries } from '../../../server/assistants/notes/hint-rule.ts';
import { checkCitations, cite } from '../../../server/assistants/notes/lesson.ts';
import { findWorkspace } from '../../../server/assistants/workspace.ts';
import { openAnnouncements, workKeptMs } from '../../../server/mcp/announcements.ts';
import { createExchange } from '../../../server/mcp/exchange.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-assistant-rules-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
afterEach(() => vi.useRealTimers());

function writeLog(records: readonly object[]): string {
  const path = join(folder, 'session.jsonl');
  writeFileSync(
    path,
    records.map((record) => `${JSON.stringify({ ...record, timestamp: '2026-03-10T08:14:07Z' })}\n`).join(''),
  );
  return path;
}

test('no everyday prompt is searched for', () => {
  const prompts = readFileSync(new URL('../../data/team-memory/prompts.txt', import.meta.url), 'utf8').split(
    '\n',
  );
  expect(prompts.flatMap(listQueries)).toEqual([]);
});

test('current work expires unless the assistant is active', () => {
  vi.useFakeTimers();
  const announcements = openAnnouncements(createMemoryStore(), vi.fn());
  announcements.setPlace('shop');
  vi.advanceTimersByTime(workKeptMs - 1);
  announcements.renew();
  vi.advanceTimersByTime(workKeptMs - 1);
  expect(announcements.list()).toHaveLength(1);
  vi.advanceTimersByTime(1);
  expect(announcements.list()).toEqual([]);
});

test('a pause ends a hold only without hooks, and the result of a task is never held', () => {
  vi.useFakeTimers();
  const withHooks = createExchange(2);
  withHooks.notePerson();
  const causes = [{ depth: 2, receivedAtMs: Date.now() + 1 }];
  vi.advanceTimersByTime(3_600_000);

  expect(createExchange(2).next('answer', causes)).toBe(1);
  expect(() => withHooks.next('award', causes)).toThrow('AMP-2203');
  expect(withHooks.next('result', causes)).toBe(3);
});

test('consent that cannot have its stated effect is refused', async () => {
  for (const flags of [{ share: 'lesons' }, { wakeAuto: true }, { wake: 'all', daily: '0' }, { wake: '' }]) {
    expect(() => readConsent(flags)).toThrow('AMP-1502');
  }
  await expect(checkConsent(readConsent({ share: 'lessons,graph' }), ['dana'], true)).rejects.toThrow(
    '--with',
  );
  await expect(checkConsent(readConsent({ wake: 'all' }), undefined, false)).rejects.toThrow('hooks');
});

test('a lesson holds before and after its fix, and in no third version', async () => {
  const file = join(folder, 'zone.conf');
  writeFileSync(file, 'zone = local\n');
  for (const words of [
    'init',
    'add zone.conf',
    '-c user.name=a -c user.email=a@example.com commit -m start',
  ]) {
    execFileSync('git', words.split(' '), { cwd: folder, stdio: 'ignore' });
  }
  const workspace = await findWorkspace(folder);
  writeFileSync(file, 'zone = UTC\n');
  const { line } = await cite(workspace, 'zone.conf:1');

  const states = ['UTC', 'local', 'CET'].map((zone) => {
    writeFileSync(file, `zone = ${zone}\n`);
    return checkCitations(workspace, line);
  });
  expect(states).toEqual(['valid', 'valid', 'changed']);
  expect(checkCitations({ ...workspace, repository: 'other' }, line)).toBe('unchecked');
});

test.each([
  ['read-only', 'on-request', 'user', true],
  ['read-only', 'on-request', 'auto_review', false],
  ['workspace-write', 'untrusted', 'user', true],
  ['workspace-write', 'on-request', 'user', false],
  ['danger-full-access', 'never', 'user', false],
])('Codex with %s, %s and the reviewer %s asks a person: %s', (type, policy, reviewer, asks) => {
  const payload = { sandbox_policy: { type }, approval_policy: policy, approvals_reviewer: reviewer };
  const input = {
    permission_mode: 'default',
    transcript_path: writeLog([{ type: 'turn_context', payload }]),
  };
  expect(codex.asksPerson!(hookInputSchema.parse(input))).toBe(asks);
});

test("of Codex's memory, only the project's sections are shared", () => {
  mkdirSync(join(folder, 'memories'));
  writeFileSync(join(folder, 'memories/MEMORY.md'), '');
  const own = '# Shop\napplies_to: cwd=/srv/shop; reuse_rule=always\nTea\n';
  const [file] = codex.listMemoryFiles!(join(folder, 'sessions/2026/03/10/log.jsonl'), '/srv/shop');
  expect(file!.select!(`# Me\nPrivate\n${own}# Other\napplies_to: cwd=/srv/shop-hr\nPay\n`)).toBe(own);
});

test('a patch edits all files that it names', () => {
  const command = '*** Update File: a b.ts\r\n*** Move to: c.ts\n+*** Add File: text\n*** Delete File: d.ts';
  expect(listEditedPaths({ tool_name: 'apply_patch', tool_input: { command } })).toEqual([
    'a b.ts',
    'c.ts',
    'd.ts',
  ]);
});

const question = 'Why is the invoice test flaky?';
const answer = 'It assumes UTC.\nSet TZ in the runner.';
const debts = 'customer,debt\nMira,810';

test.each([
  [
    'Claude Code',
    [
      { type: 'user', uuid: 'u1', message: { role: 'user', content: question } },
      {
        type: 'user',
        uuid: 'u2',
        message: { role: 'user', content: [{ type: 'tool_result', content: debts }] },
      },
      {
        type: 'assistant',
        uuid: 'u3',
        message: { role: 'assistant', content: [{ type: 'text', text: answer }] },
      },
    ],
  ],
  [
    'Codex',
    [
      { type: 'session_meta', payload: {} },
      { type: 'response_item', payload: { role: 'user', content: [{ type: 'input_text', text: question }] } },
      { type: 'response_item', payload: { type: 'function_call_output', output: debts } },
      {
        type: 'response_item',
        payload: { role: 'assistant', content: [{ type: 'output_text', text: answer }] },
      },
    ],
  ],
])('a shared transcript of %s is its conversation as text, and no log of tool output', async (_, records) => {
  const path = writeLog(records);
  const { excerpts, unread } = await readFile(
    { name: 's1.jsonl', bytes: readFileSync(path), skipsHidden: true },
    vi.fn(),
  );
  expect(excerpts.map(({ text }) => text.replaceAll('\n\n', '\n'))).toEqual([
    `User: ${question}\nAssistant: ${answer}`,
  ]);
  expect(unread).toMatchObject([{ isHidden: true }]);
  expect(
    createClassifier()([{ file: 's1.jsonl', path, bytes: statSync(path).size, modifiedAtMs: Date.now() }]),
  ).toEqual([]);
});

test('a note about the query comes before a long one that only mentions its words', () => {
  const long = {
    score: 0.62,
    text: 'Release notes: invoice, vouchers, parcels, rounding, labels, printers, tariffs and warehouses',
  };
  const short = { score: 0.6, text: 'Rounding of invoices' };
  expect(chooseNotes('invoice rounding', [long, short, { score: 0.1, text: 'Tea' }])).toEqual([short, long]);
});
