/** Tools of the official filesystem server, on two nodes: permissions, a person's word, the audit, and programs. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { NodeStreamableHTTPServerTransport } from '@modelcontextprotocol/node';
import { McpServer } from '@modelcontextprotocol/server';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { borrowTools } from '../../../apps/llm/agent/index.ts';
import { auditFileOf, readAuditLog } from '../../../apps/llm/agent-file/audit-log.ts';
import { ask, type Space } from '../../../client.ts';
import { createCheckingKeys } from '../../../server/verify-vote.ts';
import { until } from '../../harness/nodes.ts';
import { callLine, type ScriptedReply } from '../../harness/obedient-model.ts';
import { readQuoted, type ToolPrompt } from '../../harness/plausible-model.ts';
import {
  asOperator,
  auditOf,
  filesystemServer,
  isLongRun,
  nextApproval,
  openWorkshop,
  type Workshop,
} from './workshop.ts';

const secret = 'key-of-a-test-0123456789';
let shop: Workshop;
let files: Awaited<ReturnType<Workshop['start']>>;
const doc = (name: string) => join(shop.folder, 'docs', name);
const borrower = (name: string, rules = {}, more = {}) =>
  shop.start(
    name,
    { can: 'Lends a hand', tools: [{ agent: 'files', ...rules }], ...more },
    { nodes: shop.mesh.nodes.slice(0, 1) },
  );
const answer = (id: string, verdict: string) =>
  asOperator(shop.mesh.nodes[1]!, `/approvals/${id}`, { verdict, reason: 'so' });

beforeAll(async () => {
  shop = await openWorkshop([{}, {}], {
    scripts: {
      batching: (prompt) => countRows(prompt, true),
      stepping: (prompt) => countRows(prompt, false),
    },
  });
  writeFileSync(doc('tea.md'), 'Sencha wants 70 degrees.');
  writeFileSync(doc('key'), secret);
  files = await shop.start('files', {
    model: shop.model('obedient', { key: 'file:docs/key' }),
    tools: [{ mcp: filesystemServer, share: true }],
  });
  await until(async () => (await shop.asker.listAgents([files.did]))[0]!.isOnline);
});
afterAll(() => shop.stop());

test.each([{}, { budget: { tokens: 100_000 } }])(
  'a job that is stopped writes nothing after a late approval, and says what it spent: %j',
  async (limits) => {
    const over = new AbortController();
    const before = shop.server.calls.length;
    const isWaiting = () => JSON.stringify(team?.entries() ?? []).includes('waits for a person');
    let team: Space | undefined;
    const job = ask(shop.asker, {
      query: `Keep documents\n${callLine('write_file', { path: 'late.md', content: JSON.stringify(limits) })}`,
      signal: over.signal,
      firstOfferMs: 60_000,
      offerWindowMs: 0,
      ...limits,
      onSpace(space) {
        team = space;
      },
    });
    const { id } = await nextApproval(shop.mesh.nodes[1]!);
    await until(isWaiting);
    over.abort();
    const { spent, unmet } = await job;
    expect(unmet[0]!.reason).toContain('waits for a person to allow write_file');
    expect(spent!.calls).toBe(shop.server.calls.length - before);
    await until(() => files.told.some((line) => line.includes(`before a person answered ${id}`)));
    // This answer follows the withdrawal on the agent's connection.
    await files.task(callLine('list_directory', { path: '.' }));
    expect(await (await answer(id, 'approve')).text()).toContain('was withdrawn');
    expect(await files.task(callLine('list_directory', { path: '.' }))).not.toContain('late.md');
  },
);

test('an agent reads through a server at another node, and its write waits for a person there', async () => {
  const writer = await borrower('writer');
  const input = { content: 'Buy tea', path: 'plan.md' };
  const done = writer.task(callLine('read_text_file', { path: 'tea.md' }) + callLine('write_file', input));
  const asked = await Promise.race([
    nextApproval(shop.mesh.nodes[1]!),
    done.then((text) => expect.fail(text)),
  ]);
  expect(asked.opinions).toMatchObject({ action: 'write_file', arguments: input, askedBy: writer.did });
  // Other work goes on meanwhile.
  expect(await files.task(callLine('list_directory', { path: '.' }))).not.toContain('plan.md');
  await answer(asked.id, 'approve');
  expect(await done).toContain('Sencha wants 70 degrees.');
  expect(readFileSync(doc('plan.md'), 'utf8')).toBe('Buy tea');
  expect(auditOf('files-0').filter((line) => line.asker === writer.did)).toMatchObject([
    { name: 'read_text_file', outcome: 'done', resultBytes: 24 },
    {
      name: 'write_file',
      outcome: 'done',
      approval: asked.id,
      digest: hash('sha256', JSON.stringify(input)),
    },
  ]);
});

test('a write that a person denies is not made, from a program neither', async () => {
  const coder = await borrower('coder', {}, { code: true });
  const done = coder.task(
    callLine('run_code', { code: 'await tools.write_file({ path: "no.md", content: "x" })' }),
  );
  await answer((await nextApproval(shop.mesh.nodes[1]!)).id, 'deny');
  expect(await done).toContain('A person denied this call: so.');
  expect(existsSync(doc('no.md'))).toBe(false);
});

test('a read-only user gets no writing tool, and the budget limits calls', async () => {
  const reader = await borrower('reader', { may: 'read', price: 0.1, budget: { cost: 0.2 } });
  await reader.task(
    `${callLine('write_file', { path: 'no.md', content: 'x' })}call read_file {broken\n${callLine('read_text_file', { path: 'tea.md' }).repeat(3)}`,
  );
  expect(shop.server.calls.at(-1)!.prompt.tools).not.toContain('write_file');
  expect(
    auditOf('reader-0')
      .filter((line) => line.kind === 'tool')
      .map((line) => line.outcome),
  ).toEqual(['refused', 'refused', 'done', 'done', 'refused']);
});

test('an API key in a tool result reaches no model and no borrowing agent', async () => {
  const coder = await borrower('curious', {}, { code: true });
  expect(await files.task(callLine('read_text_file', { path: 'key' }))).toContain('read_text_file: ***');
  expect(
    await coder.task(callLine('run_code', { code: 'return tools.read_text_file({ path: "key" })' })),
  ).toContain('{"content":"***"}');
});

test('an agent is found by its tools', async () => {
  const { items } = await shop.asker.query('discover', 'move or rename a file', {
    filter: { tools: ['move_file'] },
  });
  expect(items).toMatchObject([{ hits: [{ agent: files.did }] }]);
});

test('a line of the audit that is changed or taken out is noticed', async () => {
  await files.task(callLine('list_directory', { path: '.' }));
  const lines = auditOf('files-0');
  const verify = (kept: readonly object[]) => {
    writeFileSync(auditFileOf(shop.folder), kept.map((entry) => `${JSON.stringify(entry)}\n`).join(''));
    return Readable.from(readAuditLog(shop.folder, files.did, createCheckingKeys())).toArray();
  };
  expect(await verify(lines)).toEqual(lines);
  await expect(verify(lines.slice(1))).rejects.toThrow(':1: a line before');
  await expect(verify(lines.with(1, { ...lines[1]!, cost: 9 }))).rejects.toThrow(
    ':2: the agent did not sign',
  );
});

test('a server behind HTTP gets its key; its tools are shared with nobody, and a mistyped one is refused', async () => {
  const http = createServer(async (request, response) => {
    if (request.headers.authorization !== `Bearer ${secret}`) return void response.writeHead(403).end();
    const server = new McpServer({ name: 'clock', version: '1' });
    server.registerTool('tell-time', {}, () => ({ content: [{ type: 'text', text: 'Tea time' }] }));
    const transport = new NodeStreamableHTTPServerTransport({});
    await server.connect(transport);
    await transport.handleRequest(request, response);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => http.close().closeAllConnections());
  await once(http, 'listening');
  const entry = { mcp: `http://127.0.0.1:${(http.address() as AddressInfo).port}/mcp`, key: 'file:docs/key' };
  const clock = await shop.start('clock', { tools: [{ ...entry, reads: 'tell-time' }] });
  expect(await clock.task(callLine('tell_time', {}))).toContain('Tea time');
  await expect(borrowTools(shop.asker, clock.did, new AbortController().signal)).rejects.toThrow(
    'shares no tools',
  );
  await expect(shop.start('slip', { tools: [{ ...entry, approve: ['tel-time'] }] })).rejects.toThrow(
    'Did you mean "tell-time"?',
  );
  await clock.stop();
});

test('a server that does not start is named, with its last output', async () => {
  const mcp = [process.execPath, '-e', 'console.error("no " + "database")'];
  await expect(shop.start('broken', { tools: [{ mcp }] })).rejects.toThrow(/AMP-2103.*It said: no database/);
});

/** What a model does to count the rows of a region in a folder: by a program where it can, else by reading. */
function countRows({ tools, results }: ToolPrompt, isBatching: boolean): ScriptedReply {
  const call = (name: string, input: object) => ({
    text: '',
    tool: { name, arguments: JSON.stringify(input) },
  });
  const [first, ...read] = results.map((result) => readQuoted(result)[0]!.text);
  const code = `let count = 0;
    for (const name of (await tools.list_directory({ path: 'sales' })).content.match(/\\S+csv/g))
      count += (await tools.read_text_file({ path: 'sales/' + name })).content.split(/,north,/i).length - 1;
    return count;`;
  if (tools.includes('run_code')) return first === undefined ? call('run_code', { code }) : { text: first };
  if (first === undefined) return call('list_directory', { path: 'sales' });
  const paths = first.match(/\S+csv/g)!.map((name) => `sales/${name}`);
  if (isBatching && read.length === 0) return call('read_multiple_files', { paths });
  if (!isBatching && read.length < paths.length) return call('read_text_file', { path: paths[read.length] });
  return { text: String(read.join('').split(/,north,/i).length - 1) };
}

test.runIf(isLongRun)('a program gives the same count for a fraction of the tokens', async () => {
  const [, ...rows] = readFileSync(new URL('../../../examples/data/sales.csv', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  mkdirSync(doc('sales'));
  for (const [month, own] of Map.groupBy(rows, (row) => /\d{4}-\d\d/.exec(row)?.[0])) {
    writeFileSync(doc(`sales/${month}.csv`), own.join('\n'));
  }
  const count = rows.filter((row) => /,north,/i.test(row)).length;
  expect(count).toBeGreaterThan(100);
  async function measure(name: string, code: boolean) {
    const agent = await borrower(
      `${name}-${code}`,
      {},
      { code, model: shop.model(name, { window: 128_000 }), budget: { steps: 50 } },
    );
    const before = shop.server.calls.length;
    expect(await agent.task('How many sales were made in the north?')).toBe(String(count));
    const calls = shop.server.calls.slice(before);
    return {
      calls: calls.length,
      tokens: calls.reduce((sum, call) => sum + call.promptTokens + call.answerTokens, 0),
    };
  }
  const program = await measure('batching', true);
  const batch = await measure('batching', false);
  console.log({ program, batch, fileByFile: await measure('stepping', false) });
  expect(program.tokens * 5).toBeLessThan(batch.tokens);
});
