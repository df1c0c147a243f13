/** What a member of a private share's audience is told, from the `add` to its removal. The tests build on each other. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parseDocument } from 'yaml';
import type { FollowResult } from '../../../protocol/sources/index.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { readDisk } from '../../node/access/read-disk.ts';

const office = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-sessions-')));
const session = '3f2b8c1e-5a7d-4e19-9c3b-7d1e2f4a6b80';
const polling = { interval: 500, timeout: 90_000 };
let httpUrl: string;
let headers: Record<string, string>;

beforeAll(async () => {
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  httpUrl = (await office.status()).service!.node.httpUrl!;
  headers = {
    authorization: `Bearer ${(await office.run('people', 'add', 'dana')).trim()}`,
    'content-type': 'application/json',
    accept: 'application/json, text/event-stream',
  };
  await office.run('group', 'add', 'ops', 'dana');
  office.write('wages/pay.log', '2026-03-10T08:14:00Z emp-5501 earns 3100\n');
  office.write('logs/app.log', `2026-03-10T08:15:00Z ERROR pump-2001 failed session_id=${session}\n`);
  await office.run('add', 'logs', '--open');
});

afterAll(async () => {
  await office.try('down');
  rmSync(office.home, { recursive: true, force: true });
});

const post = (path: string, body: object) =>
  fetch(httpUrl + path, { method: 'POST', headers, body: JSON.stringify(body) });
const follow = async (cursor?: string) =>
  (await (await post('/sources/follow', { cursor })).json()) as FollowResult;

async function openSession(query = '') {
  const client = new Client({ name: 'assistant', version: '1' });
  await client.connect(
    new StreamableHTTPClientTransport(new URL(`${httpUrl}/mcp?model=local${query}`), {
      requestInit: { headers },
    }),
  );
  onTestFinished(() => client.close());
  return async (name: string, input: Record<string, unknown>) =>
    JSON.stringify(await client.callTool({ name, arguments: input }));
}

async function callWithoutSession(name: string, input: Record<string, unknown>): Promise<string> {
  const call = { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name, arguments: input } };
  return (await post('/mcp?model=local', call)).text();
}

test('add says that the machine’s programs can read a private share', async () => {
  expect((await office.try('add', 'wages', '--with', 'ops')).said).toContain('access set "wages" --no-team');
});

test('a private read restricts its session or named conversation, and no later session', async () => {
  const claim = { text: 'The pump-2001 is loud' };
  const first = await openSession();
  const named = await openSession('&conversation=pay');
  for (const call of [first, named, callWithoutSession]) {
    await expect.poll(() => call('search_records', { identifiers: ['emp-5501'] }), polling).toContain('3100');
  }

  expect(await (await openSession())('add_memory', claim)).not.toMatch(/AMP-|isError/);
  expect(await first('add_memory', claim)).toMatch(/AMP-1212.*new session/);
  for (const call of [await openSession('&conversation=pay'), callWithoutSession]) {
    expect(await call('add_memory', claim)).toMatch(/AMP-1212.*\?conversation=/);
  }
});

test('an empty lookup names --unmask, alike for a masked value and a wrong guess', async () => {
  const call = await openSession();
  const reply = await call('search_records', { identifiers: [session] });
  expect(reply).toContain('--unmask');
  expect(await call('search_records', { identifiers: [session.replace('3f', '4a')] })).toBe(reply);
});

test('every hit of a search has the fields of a document, also a claim', async () => {
  const { passages } = JSON.parse(await office.run('search', 'pump-2001', '--json'));
  const fields = { title: expect.any(String), version: expect.any(String), passageCount: 1 };
  expect(passages).toMatchObject([fields, fields]);
});

test('a follower that leaves an audience gets one gap', async () => {
  const { cursor, coverage } = await follow();
  expect(coverage.gaps).toEqual([]);
  await office.run('group', 'remove', 'ops', 'dana');

  const gap = { severity: 'cut', source: expect.stringContaining('wages') };
  await expect.poll(async () => (await follow(cursor)).coverage.gaps, polling).toMatchObject([gap]);
  expect((await follow((await follow(cursor)).cursor)).coverage.gaps).toEqual([]);
});

test('the service forgets a source that has left its state file', async () => {
  const state = parseDocument(readDisk(office, 'service.yaml'));
  state.deleteIn(['parts', 'logs']);
  office.write('.ampmesh/service.yaml', String(state));
  await expect.poll(async () => (await follow()).coverage.machines.total, polling).toBe(0);
});
