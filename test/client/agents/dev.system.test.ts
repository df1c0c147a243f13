/** The commands of `docs/write-agents.md`, and the examples that need real processes. */

import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { connectAgent, requestTask } from '../../../client.ts';
import { ampmesh, fromRoot, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { ownPortFlags } from '../../harness/service-machine.ts';
import { isGate } from '../../tiers.ts';

const { mesh, launch } = useIntegrationMesh();
const example = (name: string) => fromRoot(`examples/${name}`);
const inFolder = (name: string) => join(mesh.folder, name);
/** Without the test's node. */
const alone = (home: string) => ({
  AMPMESH_NODE: undefined,
  AMPMESH_TOKEN: undefined,
  AMPMESH_HOME: inFolder(home),
  AMPMESH_EMBEDDER: 'builtin',
});

const napper = `import { defineAgent, defineSkill } from 'ampmesh';
const nap = defineSkill({ name: 'nap', description: 'Takes a nap', state: { name: 'nap' } });
const takeNap = nap.handle(async (_, self) => {
  self.log('lies down');
  await self.sleep(4_000);
  return 'rested';
});
export const napper = defineAgent({ name: 'napper', skills: [takeNap] });
`;

/** Runs a command until it has printed `text`. */
async function runUntil(command: readonly string[], text: string, env = {}) {
  const { child, said, ended } = launch(command, env);
  await until(() => said.stdout.includes(text) || child.exitCode !== null);
  child.kill('SIGTERM');
  return ended;
}

beforeAll(() => mesh.start());

test('the first program runs with one command, outside a project and without a node', async () => {
  cpSync(example('agents/first.ts'), inFolder('first.ts'));
  const { code, stdout, stderr } = await runUntil(
    [...ampmesh, 'agent', 'dev', 'first.ts'],
    'words',
    alone('first'),
  );
  expect([code, stdout], stderr).toEqual([0, 'reader: counter {"words":3}\n']);
  expect(stderr).toMatch(/^Loading first.ts…\nStarting a node…\n/);
  expect(stderr.match(/.* call count/g)).toEqual(['  reader → call count']);
});

test('each event is printed once, and raw messages only on request', async () => {
  cpSync(example('agents/survey.ts'), inFolder('survey.ts'));
  const command = [...ampmesh, 'agent', 'dev', 'survey.ts'];
  const plain = launch(command, alone('survey'));
  await until(() => plain.said.stderr.includes('gets the outcome') && plain.said.stdout.includes('water'));
  plain.child.kill('SIGTERM');

  const { stderr } = await plain.ended;
  expect(stderr.match(/^ +[a-z].*/gm)).toBeNull();
  expect(stderr.match(/for bids|claims|votes yes/g)).toEqual([
    'for bids',
    'claims',
    'votes yes',
    'votes yes',
  ]);

  const raw = await runUntil([...command, '--messages'], 'water', alone('survey-raw'));
  expect(raw.stderr).toMatch(/drone ← grower call probe.*grower the vote ends: yes/s);
});

test('claims become facts on the temporary node, and a failed call without `await` ends no agent', async () => {
  const source = `import { defineAgent } from 'ampmesh';
export const checkers = ['a', 'b'].map((name) => defineAgent({ name, onClaim: () => 'support' }));
export const author = defineAgent({
  name: 'author',
  onStart: (self) => { self.traces.sense('dry/*'); self.graph.claim('It is dry'); self.sleep(600_000); },
  onFact: ({ status }, self) => self.log(status),
});`;
  writeFileSync(inFolder('facts.ts'), source);
  const { stdout, stderr } = await runUntil(
    [...ampmesh, 'agent', 'dev', 'facts.ts', '--quiet'],
    'fact',
    alone('facts'),
  );
  expect(stdout, stderr).toBe('author: fact\n');
  expect(stderr.match(/failed: .*/g)).toEqual([expect.stringContaining('not a wildcard')]);
});

test('agents, their timeline and a waiting call follow a node that restarts on another port', async () => {
  writeFileSync(inFolder('napper.ts'), napper);
  const env = alone('restart');
  const place = ['--name', 'office', '--data', 'office', '--port', '0', '--listen', '/ip4/127.0.0.1/tcp/0'];
  const startNode = () => launch([...ampmesh, 'node', ...place], env);
  const first = startNode();
  await until(() => globSync(inFolder('restart/running/*.json')).length > 0);

  const dev = launch([...ampmesh, 'agent', 'dev', 'napper.ts', '--node', 'office'], env);
  await until(() => dev.said.stderr.includes('Running'));
  const call = launch([...ampmesh, 'tools', 'call', 'nap', '--key', 'ada', '--node', 'office'], env);
  await until(() => dev.said.stdout.includes('lies down'));

  first.child.kill('SIGKILL');
  await first.ended;
  const second = startNode();
  expect(await call.ended).toMatchObject({ code: 0, stdout: 'rested\n' });

  const claim = () => launch([...ampmesh, 'graph', 'claim', 'The office is back'], env).ended;
  await until(async () => (await claim()).code === 0 && dev.said.stderr.includes('The office is back'));
  for (const { child, ended } of [dev, second]) {
    child.kill('SIGTERM');
    await ended;
  }
});

test('an edit replaces the agents, and one that does not load leaves them running', async () => {
  mkdirSync(inFolder('edited'));
  const write = (name: string, text: string) => writeFileSync(inFolder(`edited/${name}`), text);
  const source = `import { defineAgent, defineSkill } from 'ampmesh';
import { word } from './word.ts';
export const a = defineAgent({ name: 'teller', skills: [defineSkill({ name: 'tell', description: 'Tells' }).handle(() => word)] });`;
  write('package.json', '{ "type": "commonjs" }');
  write('script.ts', 'throw new Error("not an agent");');
  write('word.ts', "export const word = 'one';");
  write('teller.ts', source);
  const { child, said, ended } = launch([...ampmesh, 'agent', 'dev', 'edited']);
  const asker = await mesh.attach(0, 'asker');
  const { did } = await untilAble(asker, 'teller');
  const tell = async () => (await requestTask(asker, did, '')).content;
  expect(await tell()).toBe('one');
  for (const [broken, shown] of [
    ["export const word = 'two", 'word.ts:1'],
    ['export const word = missing;', 'missing is not defined'],
  ] as const) {
    write('word.ts', broken);
    await until(() => said.stderr.includes(shown));
    expect(await tell()).toBe('one');
  }
  write('word.ts', "export const word = 'two';");
  await until(() => said.stderr.includes('Reloaded teller.'));
  expect(await tell()).toBe('two');
  child.kill('SIGTERM');
  expect((await ended).code).toBe(0);
  write('teller.ts', source.replace('skills', 'skils'));
  const refused = await launch([...ampmesh, 'agent', 'dev', 'edited', '--no-watch']).ended;
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('Did you mean "skills"?')]);
});

test('edits are noticed in a folder that was deleted and created again', async () => {
  function write(word: string): void {
    mkdirSync(inFolder('branch/lib/words'), { recursive: true });
    writeFileSync(inFolder('branch/lib/words/word.ts'), `export const word = '${word}';`);
  }
  write('one');
  const source = `import { defineAgent } from 'ampmesh';
import { word } from './lib/words/word.ts';
export const a = defineAgent({ name: 'speaker', onStart: (self) => self.log(word) });`;
  writeFileSync(inFolder('branch/speaker.ts'), source);
  const { child, said, ended } = launch([...ampmesh, 'agent', 'dev', 'branch']);
  const untilSaid = (word: string) => until(() => said.stdout.includes(`speaker: ${word}`));
  await untilSaid('one');
  rmSync(inFolder('branch/lib'), { recursive: true });
  write('two');
  await untilSaid('two');
  write('three');
  await untilSaid('three');
  rmSync(inFolder('branch/lib'), { recursive: true });
  await until(() => said.stderr.includes('The previous version keeps running.'));
  write('four');
  await untilSaid('four');
  child.kill('SIGTERM');
  await ended;
});

test.skipIf(isGate)(
  'the service keeps a file’s agents running, and adding it again runs its edit',
  async () => {
    cpSync(example('agents/first.ts'), inFolder('agents.ts'));
    const run = (...words: string[]) => launch([...ampmesh, ...words], alone('service')).ended;
    const { stderr } = await run('up', ...(await ownPortFlags()));
    try {
      expect(stderr).toMatch(/^Starting/);
      expect((await run('add', 'agents.ts')).code).toBe(0);
      await until(async () => (await run('logs', 'agents')).stdout.includes('counter {"words":3}'));
      const source = readFileSync(inFolder('agents.ts'), 'utf8');
      writeFileSync(inFolder('agents.ts'), `${source}(`);
      expect((await run('add', 'agents.ts')).stderr).toContain('its earlier code keeps running');
      writeFileSync(inFolder('agents.ts'), source.replace('one two three', 'one two'));
      expect((await run('add', 'agents.ts')).stderr).toContain('Restarted agents');
      await until(async () => (await run('logs', 'agents')).stdout.includes('counter {"words":2}'));
    } finally {
      await run('down');
    }
  },
);

test.each([
  ['triage.ts', 'commander: checkout: roll back, by 4 ballots'],
  ['channel.ts', 'logger: received 20 °C, 21 °C, 23 °C'],
])('%s runs live', async (name, line) => {
  const { code, stdout, stderr } = await runUntil(
    [...ampmesh, 'agent', 'dev', example(`agents/${name}`)],
    line,
  );
  expect([code, stdout], stderr).toEqual([0, expect.stringContaining(line)]);
});

test('triage.ts runs in the simulator', async () => {
  for (const name of ['triage.ts', 'triage.yaml']) cpSync(example(`agents/${name}`), inFolder(name));
  const flags = ['--seeds', '1', '--set', 'loss=0', '--out', 'triage'];
  // The simulator bundles the client's modules, which the command that is built for tests does not have.
  const source = [process.execPath, fromRoot('cli/ampmesh.js')];
  const { code, stdout, stderr } = await launch([...source, 'sim', 'run', 'triage.yaml', ...flags]).ended;
  expect([code, stdout], stderr).toEqual([0, expect.stringMatching(/(rolledBack|roll back)\D+1\b/)]);
});

test('an agent with nothing but a WebSocket, and one with its own peer, do tasks', async () => {
  const { agentUrl, agentToken } = mesh.nodes[0]!;
  launch([process.execPath, example('websocket.ts'), agentUrl, agentToken]);
  const near = await mesh.attach(0, 'near');
  expect((await requestTask(near, (await untilAble(near, 'mirror')).did, 'abc')).content).toBe('cba');

  const { said } = launch([process.execPath, example('own-peer.ts')], alone('peer'));
  await until(() => said.stdout.includes('ready'));
  const token = readFileSync(inFolder('.ampmesh/shouter/agent-token'), 'utf8').trim();
  const far = await connectAgent({ nodes: [{ url: /ws:\S+/.exec(said.stdout)![0], token }] });
  expect(
    (await requestTask(far, (await untilAble(far, 'shouter')).did, 'abc').finally(far.close)).content,
  ).toBe('ABC');
});
