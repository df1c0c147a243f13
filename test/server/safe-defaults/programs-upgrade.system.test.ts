/** What release 0.12.0 has stored with its defaults stays usable: memory, states, environments, runs and deployments. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { bin } from '../../harness/command.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { unpackRelease } from '../../package/unpack-release.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-defaults-upgrade-'));
const office = new ServiceMachine(join(folder, 'office'));
const restarted = join(folder, 'restarted');
let llm: ModelServer;
let adasToken: string;
let run: string;

const shop = `import { defineAgent, defineSkill } from 'ampmesh';
const chat = defineSkill({ name: 'chat', description: 'Keeps turns', state: { name: 'chat', initial: { turns: [] } } });
const claim = defineSkill({ name: 'claim', description: 'Writes a claim' });
export const shop = defineAgent({
  name: 'shop',
  skills: [
    chat.handle((text, _, { state }) => (state.turns.push(text), state.turns.join('|'))),
    claim.handle((text, self) => self.graph.claim(text)),
  ],
  onFact: () => undefined,
  onStart(self) {
    if (self.agent.name.endsWith('~staging')) self.agent.queue('invoices').serve(() => 'done');
  },
});`;

const restart = '{ ask: Restart it, who: Restarts the database, does: restart }';
const chatAsAda = () => office.try('tools', 'call', 'chat', 'hello', '--key', 'eve', '--token', adasToken);

beforeAll(async () => {
  llm = await startModelServer({});
  office.command = unpackRelease('0.12.0', join(folder, 'release'));
  const flags = ['--name', 'office', ...(await ownPortFlags())];
  await office.run('up', ...flags);
  await office.run('deploy', 'allow');
  adasToken = (await office.run('people', 'add', 'ada')).trim();

  const adviser = { can: 'Answers at work', memory: true, model: { url: llm.url, name: 'obedient' } };
  await office.run('add', office.write('adviser.yaml', JSON.stringify(adviser)));
  await office.run('ask', 'The code word is wren.', '--agent', 'adviser-0');

  const command = [
    '--can',
    'Restarts the database',
    '--side-effects',
    '--',
    'sh',
    '-c',
    `touch ${restarted}; echo done`,
  ];
  await office.run('add', 'agent', 'run', '--name', 'ops', ...command);
  office.write('flow.yaml', `steps:\n  approve: { person: "Restart?" }\n  restart: ${restart}`);
  run = (await office.run('flow', 'run', 'flow.yaml', '--detach')).trim();
  await vi.waitUntil(() => existsSync(restarted), 120_000);

  office.write('shop/agents.ts', shop);
  await office.run('deploy', 'shop', '--trial', '0s', '--replicas', '2');
  await office.run('deploy', 'shop', '--trial', '0s', '--environment', 'staging');
  await office.run('tools', 'call', 'chat', 'kestrel', '--key', 'eve');
  await office.run('queue', 'add', 'invoices', 'one', '--delay', '1h');

  await office.run('down');
  office.command = bin;
  await office.run('up', ...flags);
}, 600_000);

afterAll(async () => {
  await office.killAll();
  await llm.stop();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('the stored memory stays with the owner', async () => {
  await office.untilPart('adviser', ({ state }) => state === 'running');
  async function readPrompts(...flags: string[]): Promise<string> {
    const before = llm.calls.length;
    await office.run('ask', 'What did we talk about?', '--agent', 'adviser-0', ...flags);
    return JSON.stringify(llm.calls.slice(before));
  }

  expect(await readPrompts()).toContain('wren');
  expect(await readPrompts('--token', adasToken)).not.toContain('wren');
});

test('a stored command starts with its flag, and a stored run continues although its file is refused now', async () => {
  await office.untilOutput(/may have effects/, 'status');
  expect((await office.try('flow', 'check', 'flow.yaml')).code).toBe(2);

  await office.run('flow', 'approve', run);
  await office.untilOutput(/complete/, 'flow', 'show', run);
});

test('a deployment keeps its replicas without a `runOnce`, and its next version names the handler', async () => {
  await office.untilOutput(/shop: ready.* 2 of 2/, 'deploy', 'status');
  office.write('shop/agents.ts', `${shop}\n`);

  expect(await office.try('deploy', 'shop', '--trial', '0s')).toMatchObject({
    code: 0,
    said: expect.stringContaining("runOnce: ['onFact']"),
  });
});

test('an environment keeps the common graph, and the tasks that it has left are named', async () => {
  await office.untilOutput(/invoices has 1 waiting task.*invoices~default/, 'status');

  await office.run('tools', 'call', 'shop~staging/claim', '{"text": "From staging"}');
  await office.untilOutput(/From staging/, 'graph', 'query');
});

test('a state stays open until `access tighten`', async () => {
  expect((await chatAsAda()).out).toContain('kestrel');
  expect((await office.try('doctor')).said).toContain('state chat');

  await office.run('access', 'tighten', '--yes');
  expect((await chatAsAda()).said).toContain('serves only its owner');
  expect(await office.run('tools', 'call', 'chat', 'again', '--key', 'eve')).toContain('kestrel');
  expect((await office.try('doctor')).said).not.toContain('state chat');
});
