/** What commands say and do about failed work, unknown names and shares without an audience. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseDocument } from 'yaml';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { askModel, startPaidProvider } from './setup.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-commands-'));
const office = new ServiceMachine(join(folder, 'office'));
const provider = await startPaidProvider();
const patience = { timeout: 60_000, interval: 500 };

const source = `import { existsSync } from 'node:fs';
import { defineAgent, defineSkill } from 'ampmesh';
const analyse = defineSkill({ name: 'analyse', description: 'Analyses', state: { name: 'analyse', initial: {} } });
function work() {
  if (!existsSync(${JSON.stringify(join(folder, 'data'))})) throw new Error('the table of the quarterly figures is missing in the warehouse, so nothing can be computed');
  return 'fine';
}
export const agent = defineAgent({
  name: 'analyst',
  skills: [analyse.handle(work)],
  async onStart(self) {
    self.agent.queue('nightly').serve(work);
    self.agent.queue('drafts').serve(() => self.llm('Hello'));
    await self.agent.queue('nightly').add('Acme Ltd', { tries: 1 });
  },
});`;

beforeAll(async () => {
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  Object.assign(office.env, provider.env);
  await office.run('add', office.write('analyst.ts', source));
});
afterAll(async () => {
  await office.killAll();
  await provider.stop();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('`queue tasks` shows the value of a dead letter, and its whole cause', async () => {
  await expect
    .poll(async () => (await office.try('queue', 'tasks', 'nightly', '--state', 'dead')).out, patience)
    .toMatch(/quarterly figures is missing in the warehouse, so nothing.*Acme Ltd/);
});

test('`queue retry --dead` retries the calls that `--state failed` lists', async () => {
  const list = (state: string) =>
    office.run('queue', 'tasks', '@state.analyse', '--state', state, '--operator');
  for (const key of ['ada', 'bo']) await office.try('tools', 'call', 'analyse', 'x', '--key', key);
  expect(await list('failed')).toMatch(/^(?=.*ada)(?=.*bo)/s);

  office.write('../data', '');
  await office.run('queue', 'retry', '@state.analyse', '--dead', '--operator');
  await expect.poll(() => list('done'), patience).toMatch(/done\W+(ada|bo).*done\W+(ada|bo)/s);
});

test('`flow check` names a skill that no agent has, and fails for a misspelt one', async () => {
  const check = (skill: string) =>
    office.try('flow', 'check', office.write('flow.yaml', `steps:\n  one: { call: ${skill}, key: ada }\n`));

  expect(await check('analyse')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^(?!.*no agent).*analyst/s),
  });
  expect(await check('translate')).toMatchObject({
    code: 0,
    out: expect.stringContaining('which no agent has'),
  });
  expect(await check('analyze')).toMatchObject({
    code: 1,
    out: expect.stringMatching(/^(?!.*no mistakes).*calls the skill analyze, which no agent has.*analyse/s),
  });
});

test('`logs` refuses a name that it does not know', async () => {
  expect(await office.try('logs', 'analyst')).toMatchObject({ code: 0 });
  expect(await office.try('logs', 'analist')).toMatchObject({
    code: 2,
    said: expect.stringMatching(/no part "analist".*analyst/),
  });
});

test('`add --with me` admits its owner, and an unknown name points to it', async () => {
  expect((await office.try('add', 'openai', '--with', 'dana')).said).toContain('--with me');
  await office.run('add', 'openai', '--with', 'me', '--budget', 'cost=0.5');

  await expect.poll(async () => (await askModel(office)).status, patience).toBe(200);
  expect(readFileSync(join(office.home, '.ampmesh/service.yaml'), 'utf8')).toContain(
    (await office.run('whoami')).trim(),
  );
});

test('a queue keeps its tasks while the common budget of a model is spent', async () => {
  await office.run('queue', 'add', 'drafts', 'a', 'b', 'c', 'd');
  await expect.poll(() => office.run('logs', 'analyst'), patience).toMatch(/drafts pauses.*common budget/);

  const lines = (await office.run('queue', '--json')).trim().split('\n');
  const drafts = lines.map((line) => JSON.parse(line)).find(({ queue }) => queue === 'drafts');
  expect(drafts).toMatchObject({ dead: 0, totals: { errors: 0 } });
  expect(drafts.waiting).toBeGreaterThan(0);
});

test('with people, a share that is written into service.yaml needs `with` or `open`, unless it has run', async () => {
  const file = join(office.home, '.ampmesh/service.yaml');
  function share(name: string, more = {}): void {
    const document = parseDocument(readFileSync(file, 'utf8'));
    office.write(`${name}/text.md`, `This is the ${name}.`);
    document.setIn(['parts', name], { folder: join(office.home, name), ...more });
    office.write('.ampmesh/service.yaml', String(document));
  }
  const read = async (name: string) =>
    (await office.status()).service!.parts.find((part) => part.name === name);

  share('menu');
  await expect.poll(() => read('menu'), patience).toMatchObject({ state: 'running' });
  await office.run('invite', '--person', 'bob', '--yes');

  share('diary');
  share('menu', { share: 'files' });
  await expect
    .poll(() => read('diary'), patience)
    .toMatchObject({ state: 'failing', problem: expect.stringMatching(/with: .*open: true/) });
  expect(await office.run('agents')).not.toContain('diary');

  share('diary', { open: true });
  await expect.poll(() => read('diary'), patience).toMatchObject({ state: 'running' });
  const { state, problem } = (await read('menu'))!;
  expect([state, problem]).toEqual(['running', undefined]);
});
