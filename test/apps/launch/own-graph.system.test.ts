/** An environment's own graph through `agent dev`, Python and the commands, and at a node that is too old. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { defineAgent, defineSkill, type Self, startAgents } from '../../../client.ts';
import { startOn } from '../../client/llm/trio.ts';
import { bin } from '../../harness/command.ts';
import { useScene } from '../../node/model-sharing/scene.ts';
import { openSharedVenv } from '../../python/venv.ts';

const scene = useScene();
const { folder } = scene.mesh;
const draft = `
import os
from ampmesh import Agent

agent = Agent("desk")

@agent.on_start
async def write():
    await agent.graph.claim(os.environ["TEXT"])
    print("written", flush=True)

agent.run()
`;
let python: string;
let live: Self;

beforeAll(async () => {
  [{ python }] = await Promise.all([openSharedVenv(), scene.start(1, [])]);
  writeFileSync(join(folder, 'draft.py'), draft);
  const pay = defineSkill({ name: 'pay', description: 'Pays a refund' }).handle(() => 'paid');
  live = await startOn(scene, 0, defineAgent({ name: 'desk', skills: [pay] }));
}, 300_000);

async function run(words: readonly string[], variables: Record<string, string> = {}): Promise<string> {
  const { httpUrl, token } = scene.mesh.nodes[0]!;
  const env = {
    ...process.env,
    AMPMESH_NODE: httpUrl,
    AMPMESH_TOKEN: token,
    PATH: `${dirname(python)}:${process.env.PATH}`,
    ...variables,
  };
  const ended = await promisify(execFile)(words[0]!, words.slice(1), { env, cwd: folder }).catch(
    (error) => error,
  );
  return ended.stdout + ended.stderr;
}

const ampmesh = (...words: string[]) => [process.execPath, bin, ...words];
const dev = (...flags: string[]) =>
  ampmesh('agent', 'dev', 'draft.py', '--no-watch', '--for', '3s', ...flags);
const listLive = async () => (await live.graph.query()).map(({ text }) => text);

test('a draft’s claim stays in its environment, where the command `graph` finds it', async () => {
  const output = await run(dev('--environment', 'staging'), { TEXT: 'A test refund' });
  expect(output).toMatch(/^(?!.*Warning).*written/s);
  expect(await listLive()).toEqual([]);
  expect(await run(ampmesh('graph', 'query', '--environment', 'staging'))).toContain('A test refund');
});

test('the command `graph` follows `--environment`, and the variables of a draft', async () => {
  const variables = { AMPMESH_ENVIRONMENT: 'trial', AMPMESH_GRAPH: 'own', AMPMESH_HOME: folder };
  await run(ampmesh('graph', 'set', 'db', 'state', 'down'), variables);
  await run(ampmesh('graph', 'claim', 'A trial'), variables);

  expect(await listLive()).toEqual([]);
  expect(await run(ampmesh('graph', 'get', 'db', 'state', '--environment', 'trial'))).toContain('"down"');
  expect(await run(ampmesh('graph', 'query'), variables)).toContain('A trial');
});

test('a draft moves aside for a running agent of its name, into its own graph', async () => {
  const output = await run(dev(), { TEXT: 'A shared claim' });
  expect(output).toMatch(/desk runs already, so your agents run in the environment dev-/);
  expect(output).toContain('written');
  expect(await listLive()).toEqual([]);
});

test('Python is refused beside agents that disagree, and `ampmesh tools call` is not', async () => {
  const { agentUrl: url, agentToken: token } = scene.mesh.nodes[0]!;
  const skills = [defineSkill({ name: 'ping', description: 'Answers' }).handle(() => 'pong')];
  const [own] = await startAgents([defineAgent({ name: 'own', skills })], {
    nodes: [{ url, token }],
    environment: 'staging',
    graph: 'own',
  });
  scene.atEnd(() => own!.stop(0));

  expect(
    await run([python, 'draft.py'], { AMPMESH_ENVIRONMENT: 'staging', AMPMESH_GRAPH: 'common' }),
  ).toContain('AMP-1229');
  expect(await run(ampmesh('tools', 'call', 'ping', '--environment', 'staging'))).toContain('pong');
});
