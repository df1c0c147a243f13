/** A real MCP server on one node, used from another. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { beforeAll, expect, test, vi } from 'vitest';
import { openModelKind } from '../../../apps/launch/yaml/llm-agent-kind.ts';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import type { ToolShareSettings } from '../../../apps/llm/sharing/share-settings.ts';
import { openToolShareKind } from '../../../apps/llm/sharing/tool-share.ts';
import { type Agent, ask, callTool, composeAnswer, listTools, searchTools } from '../../../client.ts';
import type { PendingApproval } from '../../../node/runtime/decisions/approval-service.ts';
import { startModelServer } from '../../harness/model-server.ts';
import { until } from '../../harness/nodes.ts';
import { callLine } from '../../harness/obedient-model.ts';
import { useScene } from './scene.ts';

const scene = useScene();
const { mesh, tokens } = scene;
const log = join(mesh.folder, 'calls.log');
const readCalls = () => readFileSync(log, 'utf8').split('\n').filter(Boolean);
const assistant = new Client({ name: 'assistant', version: '1' });
const use = (id: string, input = {}, options = {}) =>
  assistant.callTool({ name: 'call_tool', arguments: { id, arguments: input } }, options);
let dana: Agent;
let erik: Agent;

async function share(name: string, furtherCount: number, settings: Partial<ToolShareSettings>) {
  const mcp = [process.execPath, join(import.meta.dirname, 'ticket-server.ts'), log, String(furtherCount)];
  const init = { folder: mesh.folder, secrets: openSecrets('test'), warn: () => undefined };
  return scene.run(0, await openToolShareKind(name, { mcp, ...settings }, init));
}

async function untilApproval(): Promise<string> {
  const list = async () =>
    ((await scene.operate(0, 'GET /approvals')) as PendingApproval[]).filter(({ answer }) => !answer);
  await until(async () => (await list()).length > 0);
  return (await list())[0]!.id;
}

beforeAll(async () => {
  writeFileSync(log, '');
  vi.stubEnv('TICKET_TOKEN', 'zq-ticket-token');
  await scene.start(2, ['dana', 'erik']);
  await share('tickets', 0, {
    with: ['dana'],
    env: { TOKEN: 'env:TICKET_TOKEN' },
    approve: ['create-ticket'],
  });
  dana = await scene.connect(1, tokens.dana);
  erik = await scene.connect(1, tokens.erik);
  const requestInit = { headers: { authorization: `Bearer ${tokens.dana}` } };
  await assistant.connect(
    new StreamableHTTPClientTransport(new URL(`${mesh.nodes[1]!.httpUrl}/mcp`), { requestInit }),
  );
  scene.atEnd(() => assistant.close());
  await until(
    async () =>
      (await searchTools(dana, 'anything', { limit: 50 })).length > 0 && (await listTools(dana)).length === 6,
  );
});

test('an assistant finds a tool with its arguments, and gets images, data and errors as they are', async () => {
  const found = await assistant.callTool({
    name: 'search_tools',
    arguments: { query: 'open a ticket', limit: 1 },
  });
  expect(JSON.stringify(found)).toMatch(/tickets\/create-ticket \(waits.*title/);
  const content = [{ type: 'image', mimeType: 'image/png', data: 'A'.repeat(1_000_000) }];
  expect(await use('tickets/chart')).toMatchObject({ content, structuredContent: { open: 7 } });
  expect(await use('tickets/broken')).toMatchObject({ content: [{ text: 'No such queue.' }], isError: true });
  expect(await use('tickets/status')).toMatchObject({
    content: [{ text: 'The printer has error zq4711. ***' }],
  });
  for (const id of ['tickets/chard', 'ticket/chart']) expect(await use(id)).toMatchObject({ isError: true });
  expect((await dana.discover('open a support ticket', { similarityMin: 0 }))[0]!.hits).toEqual([]);
});

test('somebody outside the audience neither sees nor calls the tools', async () => {
  expect([await listTools(erik), await searchTools(erik, 'open a ticket')]).toEqual([[], []]);
  expect(await callTool(erik, 'tickets/crash', {})).toMatchObject({ isError: true });
  expect(readCalls()).toEqual([]);
});

test('progress and cancellation pass through', async () => {
  const cancelled = new AbortController();
  const onprogress = vi.fn(() => cancelled.abort());
  await expect(
    callTool(dana, 'tickets/export', {}, { signal: cancelled.signal, onProgress: onprogress }),
  ).rejects.toThrow();
  expect(onprogress).toHaveBeenCalledWith({ progress: 3, total: 10, message: 'Exporting' });
  await until(() => readCalls().includes('cancelled'));
});

test('a tool that needs approval runs only with it', async () => {
  for (const verdict of ['deny', 'approve']) {
    const result = use('tickets/create-ticket', { title: verdict });
    const id = await untilApproval();
    expect(readCalls()).not.toContain(`create ${verdict}`);
    expect((await scene.operate(0, 'GET /approvals')).at(-1).question).toMatch(/ for dana\?$/);
    await scene.operate(0, `POST /approvals/${id}`, { verdict });
    expect((await result).isError === true).toBe(verdict === 'deny');
  }
  expect(readCalls().filter((line) => line.startsWith('create'))).toEqual(['create approve']);
});

test('a call whose server crashes is not repeated, and the next call starts the server again', async () => {
  const result = use('tickets/crash');
  await scene.operate(0, `POST /approvals/${await untilApproval()}`, { verdict: 'approve' });
  expect(JSON.stringify(await result)).toContain('may or may not have taken effect');
  expect((await use('tickets/status')).isError).toBeUndefined();
  expect(readCalls().filter((line) => line === 'crash')).toHaveLength(1);
});

test('a list under `approve` adds to the writing tools, and an approval names the caller’s machine', async () => {
  const desk = await share('desk', 0, { with: [mesh.nodes[1]!.did], approve: ['status'] });
  const nobody = await scene.connect(1);
  await until(async () => (await listTools(nobody)).length === 6);
  const guarded = (await listTools(nobody)).filter(({ needsApproval }) => needsApproval);
  expect(guarded.map(({ name }) => name).sort()).toEqual(['crash', 'create-ticket', 'status']);
  const result = callTool(nobody, 'desk/create-ticket', { title: 'Printer' });
  const id = await untilApproval();
  const approvals: PendingApproval[] = await scene.operate(0, 'GET /approvals');
  expect(approvals.find((approval) => approval.id === id)).toMatchObject({
    question: expect.stringMatching(/ for the machine n1\?$/),
    opinions: { for: 'a call by the machine n1' },
  });
  await scene.operate(0, `POST /approvals/${id}`, { verdict: 'deny' });
  expect((await result).isError).toBe(true);
  await desk.stop();
});

test('a requester’s own lead uses its tools, and an agent that works for everybody does not', async () => {
  const server = await startModelServer();
  scene.atEnd(server.stop);
  scene.share(0, 'llm', { url: server.url, only: ['obedient'] });
  await scene.untilListed('obedient', 1);
  const query =
    callLine('search_tools', { query: 'printer' }) + callLine('call_tool', { id: 'tickets/status' });
  const answer = async (agent: Agent) => composeAnswer(await ask(agent, { query, isPrivate: true })).text;
  expect(await answer(dana)).toContain('zq4711');
  expect(await answer(erik)).not.toContain('zq4711');
  const kind = await openModelKind(
    'helper.yaml',
    () => undefined,
    'can: Answers questions\nmodel: mesh/obedient',
  );
  const helper = scene.run(1, kind, tokens.dana);
  await until(async () => (await erik.listAgents()).some(({ capabilities }) => capabilities.length > 0));
  const open = await share('open', 0, { only: ['broken'] });
  await until(async () => (await listTools(erik)).length === 1);
  const text = await answer(erik);
  expect([text.includes('open/broken'), text.includes('zq4711')]).toEqual([true, false]);
  await Promise.all([helper.stop(), open.stop()]);
});

test('the last of 500 tools is found, and a call ends when its server is lost', async () => {
  const { stop } = await share('many', 494, {});
  await until(async () => (await searchTools(erik, 'translate my poem'))[0]?.id === 'many/further_493');
  expect(await listTools(erik)).toHaveLength(500);
  await expect(callTool(erik, 'many/export', {}, { onProgress: () => void stop() })).rejects.toMatchObject({
    code: 'AMP-1407',
  });
});
