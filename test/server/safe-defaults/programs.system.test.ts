/** The defaults of skills, memory, workflows and deployments, with commands on a real service. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-defaults-'));
const office = new ServiceMachine(join(folder, 'office'));
let llm: ModelServer;

beforeAll(async () => {
  llm = await startModelServer({});
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  await office.run('deploy', 'allow');
}, 300_000);

afterAll(async () => {
  await office.killAll();
  await llm.stop();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test.for([
  ['adviser', true, false],
  ['gossip', { per: 'agent' }, true],
] as const)('the %s with the memory %j tells one person of another: %s', async ([name, memory, isShared]) => {
  const model = { url: llm.url, name: 'obedient' };
  await office.run(
    'add',
    office.write(`${name}.yaml`, JSON.stringify({ can: 'Answers at work', memory, model })),
  );
  const ada = (await office.run('people', 'add', `ada-${name}`)).trim();
  const bo = (await office.run('people', 'add', `bo-${name}`)).trim();

  async function readPrompts(token: string, question: string): Promise<string> {
    const before = llm.calls.length;
    await office.run('ask', question, '--agent', `${name}-0`, '--token', token);
    return JSON.stringify(llm.calls.slice(before));
  }

  await readPrompts(ada, 'I am ill, wren. Whom do I tell?');
  expect((await readPrompts(bo, 'What did we talk about?')).includes('wren')).toBe(isShared);
  expect(await readPrompts(ada, 'What did I ask?')).toContain('wren');
  await office.run('remove', name);
});

test('`status` names a command that questions must name', async () => {
  await office.run(
    'add',
    'agent',
    'run',
    '--name',
    'ops',
    '--can',
    'Restarts the database',
    '--',
    'echo',
    'Restarted',
  );
  await office.untilOutput(/may have effects/, 'status');

  expect(await office.try('ask', 'Why did the database restart?')).toMatchObject({
    code: 1,
    said: expect.stringContaining('--agent ops-0'),
  });
  expect(await office.run('ask', 'Restart it', '--agent', 'ops-0')).toContain('Restarted');
});

test('a deployment with an event handler gets several replicas only with a `runOnce`', async () => {
  function deploy(fields: string, replicas: string) {
    const source = `import { defineAgent } from 'ampmesh';
export const mailer = defineAgent({ name: 'mailer', onFact: () => undefined, ${fields} });`;
    office.write('mail/agents.ts', source);
    return office.try('deploy', 'mail', '--trial', '0s', '--replicas', replicas);
  }
  const refused = { said: expect.stringContaining("runOnce: ['onFact']") };

  expect(await deploy('', '2')).toMatchObject({ code: 1, ...refused });
  expect(await deploy('', '1')).toMatchObject({ code: 0 });
  expect(await deploy('', '2')).toMatchObject({ code: 2, ...refused });
  expect(await deploy('runOnce: []', '2')).toMatchObject({ code: 0 });
  await office.run('deploy', 'remove', 'mail');
});

test('a rollback below a migrated state needs --force', async () => {
  async function deploy(state: string): Promise<void> {
    const source = `import { defineAgent, defineSkill } from 'ampmesh';
const cart = defineSkill({ name: 'cart', description: 'Counts', state: { name: 'cart', initial: { count: 0 }, ${state} } });
export const till = defineAgent({ name: 'till', skills: [cart.handle((_, __, { state }) => String(++state.count))] });`;
    office.write('till/agents.ts', source);
    await office.run('deploy', 'till', '--trial', '0s');
  }
  const count = async (key: string) =>
    (await office.try('tools', 'call', 'cart', 'one', '--key', key)).out.trim();

  await deploy('');
  expect([await count('ada'), await count('bo')]).toEqual(['1', '1']);
  await deploy('version: 2, migrate: (old) => old');
  expect(await count('ada')).toBe('2');

  await deploy('version: 2, migrate: (old) => ({ ...old })');
  await office.run('deploy', 'rollback', 'till');
  expect((await office.try('deploy', 'rollback', 'till')).said).toMatch(/1 key of the state cart.*--force/s);
  expect(await count('ada')).toBe('3');

  await office.run('deploy', 'rollback', 'till', '--force');
  expect([await count('ada'), await count('bo')]).toEqual(['', '2']);
});

test('a state serves another person only if its skill or its deployment admits her', async () => {
  const source = `import { defineAgent, defineSkill } from 'ampmesh';
const define = (name, more) => defineSkill({ name, description: 'Keeps turns', state: { name, initial: { turns: [] } }, ...more })
  .handle((text, _, { state }) => (state.turns.push(text), state.turns.join('|')));
export const desk = defineAgent({ name: 'desk', skills: [define('chat'), define('notes'), define('team', { audience: ['cy'] })] });`;
  office.write('desk/agents.ts', source);
  const token = (await office.run('people', 'add', 'cy')).trim();
  await office.run('deploy', 'desk', '--trial', '0s');

  const call = async (skill: string, ...flags: string[]) =>
    (
      await office.try(
        'tools',
        'call',
        skill,
        flags.length > 0 ? 'hello' : 'kestrel',
        '--key',
        'ada',
        ...flags,
      )
    ).said;
  const callAsCy = (skill: string) => call(skill, '--token', token);
  office.write('peek.yaml', 'steps: { peek: { call: chat, key: ada, input: hello } }');
  const peek = async (...flags: string[]) => (await office.try('flow', 'run', 'peek.yaml', ...flags)).said;

  expect(await call('chat')).toContain('kestrel');
  expect(await peek()).toContain('kestrel');
  for (const said of [await callAsCy('chat'), await peek('--token', token)]) {
    expect(said).toMatch(/^(?!.*kestrel).*serves only its owner/s);
  }
  expect(await callAsCy('team')).toMatch(/^hello$/m);

  await office.run('queue', 'set', '@state.notes', '--open', '--operator');
  expect(await callAsCy('notes')).toMatch(/^hello$/m);

  await office.run('deploy', 'desk', '--trial', '0s', '--with', 'cy');
  expect(await callAsCy('chat')).toContain('kestrel');
  await office.run('deploy', 'remove', 'desk');
});
