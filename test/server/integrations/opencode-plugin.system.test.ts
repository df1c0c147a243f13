/** The opencode plugin with the hook command of an earlier installation, and a mock of opencode's client. */

import { hash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { folderOfAgents } from '../../../apps/host/agent-home.ts';
import { writeOpencodePlugin } from '../../../cli/mcp/opencode-plugin.ts';
import { bin } from '../../harness/command.ts';

const home = realpathSync(mkdtempSync(join(tmpdir(), 'ampmesh-opencode-')));
const file = join(home, '.config/opencode/plugins/ampmesh.js');
const model = { providerID: 'mesh', modelID: 'wren' };
const history = [
  { role: 'user', agent: 'build', model: { ...model, modelID: 'other' } },
  { role: 'user', agent: 'plan', model: { ...model, variant: 'high' }, tools: { bash: false } },
  { role: 'assistant', agent: 'compaction' },
];
let installed: string;

beforeAll(() => {
  vi.stubEnv('HOME', home);
  vi.stubEnv('XDG_CONFIG_HOME', join(home, '.config'));
  vi.stubEnv('AMPMESH_HOME', join(home, 'data'));
  mkdirSync(dirname(file), { recursive: true });
  installed = writeOpencodePlugin([process.execPath, bin, 'mcp', 'hook']);

  const work = { format: 1, pid: process.pid, project: home, unread: ['m1'], endedJobs: [] };
  mkdirSync(join(folderOfAgents(), 'opencode'), { recursive: true });
  writeFileSync(join(folderOfAgents(), 'opencode/waiting.json'), JSON.stringify(work));
});
afterAll(() => rmSync(home, { recursive: true, force: true }));

/** Returns what the plugin adds to the system prompt, and the prompts that it sends after the turn. */
async function runTurn(source: string, messages: readonly object[] | undefined) {
  const sessionID = `ses_${crypto.randomUUID()}`;
  const prompts: object[] = [];
  const system: string[] = [];
  const session = {
    get: async () => ({ data: {} }),
    messages: async () => ({ data: messages?.map((info) => ({ info })) }),
    promptAsync: async ({ body }: { body: object }) => prompts.push(body),
  };

  const { AmpmeshPlugin } = await import(
    `data:text/javascript;base64,${Buffer.from(source).toString('base64')}`
  );
  const plugin = await AmpmeshPlugin({ client: { session }, directory: home });
  await plugin['experimental.chat.system.transform']({ sessionID }, { system });
  await plugin.event({ event: { type: 'session.idle', properties: { sessionID } } });
  return { prompts, system: system.join() };
}

test('a reminder keeps the agent and model of the last user message, and sets no permissions', async () => {
  const parts = [{ type: 'text', text: expect.stringContaining('read_inbox') }];
  expect((await runTurn(installed, history)).prompts).toEqual([
    { agent: 'plan', model, variant: 'high', parts },
  ]);
});

test('a session whose mode cannot be read is not continued', async () => {
  expect((await runTurn(installed, undefined)).prompts).toEqual([]);
});

test.each([
  ['replaced', '', 'has been updated'],
  ['only reported if the user has edited it', '// mine\n', 'mcp install opencode'],
])('an outdated plugin continues no session, and is %s', async (_, edit, advice) => {
  const outdated = installed.replace(', keeps_mode: true', '');
  writeFileSync(file, outdated + edit);
  writeFileSync(`${file}.before-ampmesh`, JSON.stringify({ format: 1, written: hash('sha256', outdated) }));

  expect(await runTurn(outdated, history)).toEqual({ prompts: [], system: expect.stringContaining(advice) });
  expect(readFileSync(file, 'utf8')).toBe(edit === '' ? installed : outdated + edit);
});
