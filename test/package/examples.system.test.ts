/** The short examples, run as a user runs them: beside `ampmesh node`, without an address, a token or a key. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { connectAgent } from '../../client.ts';
import { type NodeProcess, readFirstLine } from '../../node/local/spawn-node.ts';
import { openLlm } from '../../server/index.ts';
import { bin, spawnNode } from '../harness/command.ts';
import { type ModelServer, startModelServer } from '../harness/model-server.ts';
import { until } from '../harness/nodes.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-examples-'));
const example = (name: string) => join(import.meta.dirname, '../../examples', name);
const answer = 'The Nile is the longest river.';
const children: ChildProcess[] = [];
let node: NodeProcess;
let models: ModelServer;

async function run(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, args, { cwd: folder })).stdout;
}

async function start(...args: string[]): Promise<ChildProcess> {
  const child = spawn(process.execPath, args, { cwd: folder });
  children.push(child);
  await readFirstLine(args[0]!, child, child.stdout, (line) => line);
  return child;
}

beforeAll(async () => {
  models = await startModelServer({ scripts: { plausible: () => ({ text: answer }) } });
  vi.stubEnv('AMPMESH_HOME', join(folder, 'data/home'));
  vi.stubEnv('AMPMESH_MODEL_URLS', models.url);
  node = await spawnNode({ name: 'local', data: join(folder, 'data'), mesh: 'examples' });
});

afterAll(async () => {
  for (const child of children) child.kill('SIGKILL');
  await Promise.all([node.kill(), models.stop()]);
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test.each(['ask.ts', 'search.ts', 'worker.ts', 'llm-agent.ts'])('%s has at most 15 lines', (name) => {
  expect(readFileSync(example(name), 'utf8').trimEnd().split('\n').length).toBeLessThanOrEqual(15);
});

test('worker.ts answers a request', async () => {
  const worker = await start(example('worker.ts'));
  expect(await run(bin, 'ask', 'Count the words: one two three')).toContain('6 words');
  worker.kill();
});

test('llm-agent.ts answers with the LLM that it found, and ask.ts prints that answer once and exits', async () => {
  await start(example('llm-agent.ts'));
  const printed = await run(example('ask.ts'));
  expect(printed.split(answer)).toHaveLength(2);
  expect(printed).toContain('The job is complete.');
});

test('search.ts cites a passage of a shared folder, and exits', async () => {
  children.push(spawn(process.execPath, [bin, 'share', example('team/handbook')], { cwd: folder }));
  await until(async () => /handbook-0: leave\.md/.test(await run(example('search.ts'), 'days of leave')));
});

test('a named agent keeps its identity, and an agent without a name gets a new one', async () => {
  const didOf = async (init = {}) => {
    const agent = await connectAgent(init);
    agent.close();
    return agent.did;
  };
  expect(await didOf({ name: 'steady' })).toBe(await didOf({ name: 'steady' }));
  expect(await didOf()).not.toBe(await didOf());
});

test('AMPMESH_NODE names a node by its name or its address', async () => {
  const connect = async (env: Record<string, string>) => {
    const before = { ...process.env };
    Object.assign(process.env, env);
    const agent = await connectAgent().finally(() => {
      for (const name of Object.keys(env)) vi.stubEnv(name, before[name]);
    });
    agent.close();
    return agent.node;
  };
  const elsewhere = { AMPMESH_HOME: join(folder, 'empty') };
  expect(await connect({ AMPMESH_NODE: 'stopped, local' })).toBe(node.did);
  expect(await connect({ AMPMESH_NODE: node.httpUrl })).toBe(node.did);
  expect(await connect({ ...elsewhere, AMPMESH_NODE: node.httpUrl, AMPMESH_TOKEN: node.agentToken })).toBe(
    node.did,
  );
  await expect(connect({ AMPMESH_NODE: 'stopped' })).rejects.toMatchObject({ code: 'AMP-1503' });
  await expect(connect(elsewhere)).rejects.toMatchObject({ code: 'AMP-1503' });
});

test('openLlm rejects an API key that is written in the settings', async () => {
  await expect(openLlm({ url: models.url, name: 'plausible', key: 'sk-1' })).rejects.toMatchObject({
    code: 'AMP-1501',
  });
});
