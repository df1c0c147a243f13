/** A Python and a TypeScript reporter take turns on three real nodes, through an upgrade from 0.13.0 and a `kill -9`. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { type AgentDefinition, createAgentKey, defineAgent, startAgents } from '../../../client.ts';
import { bin } from '../../harness/command.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { openSharedVenv } from '../../python/venv.ts';

const mesh = nodesAsProcesses({ isShared: true });
afterAll(() => mesh.stop());
const lastRelease = unpackRelease('0.13.0', join(mesh.folder, 'release'));
const patience = { timeout: 60_000, interval: 100 };

async function start(definition: AgentDefinition, places: readonly number[], errors: unknown[]) {
  const nodes = places.map((at) => ({ url: mesh.nodes[at]!.agentUrl, token: mesh.nodes[at]!.agentToken }));
  const [running] = await startAgents([definition], {
    connect: async () => ({ nodes, key: await createAgentKey() }),
    onError: (_, error) => void errors.push(error),
    onWarning: () => undefined,
  });
  onTestFinished(() => running!.stop(100));
  return running!;
}

function restart(at: number) {
  return mesh.restart(at, { command: bin, port: Number(new URL(mesh.nodes[at]!.httpUrl).port) });
}

async function upgrade(at: number): Promise<void> {
  await mesh.nodes[at]!.stop();
  await restart(at);
}

async function startPython() {
  const { python } = await openSharedVenv();
  const env = { ...process.env, AMPMESH_NODE: [0, 1].map((at) => mesh.nodes[at]!.httpUrl).join() };
  const child = spawn(python, [join(import.meta.dirname, 'reporter.py')], {
    env,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));

  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  return { lines, send: (line: string) => child.stdin.write(`${line}\n`) };
}

test('each of 30 changes is read and heard by both reporters', { timeout: 900_000 }, async () => {
  // Python finds the nodes' tokens there.
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  for (const _ of [0, 1, 2]) await mesh.start({ command: lastRelease });
  const errors: unknown[] = [];
  let level = 0;

  for (const at of [0, 1, 2]) {
    const checker = defineAgent({
      name: `checker${at}`,
      onClaim: ({ value }) => (value === level ? 'support' : undefined),
    });
    await start(checker, [at], errors);
  }

  const early = await start(defineAgent({ name: 'early' }), [0], errors);
  await early.graph.claim('The tank is empty', { subject: 'tank', predicate: 'level', value: 0 });
  await expect.poll(async () => (await early.graph.query())[0]?.status, patience).toBe('fact');

  await upgrade(0);
  const heard: string[] = [];
  const onBelief = {
    level: ({ belief }) => heard.push(`hears ${belief?.value} ${belief?.status}`),
  } satisfies AgentDefinition['onBelief'];
  const typescript = await start(defineAgent({ name: 'typescript', onBelief }), [0, 1], errors);
  const python = await startPython();

  async function expectBelief(status: string): Promise<void> {
    const expected = `${level} ${status}`;
    await expect
      .poll(() => [heard.at(-1), python.lines.at(-1)], patience)
      .toEqual([`hears ${expected}`, `hears ${expected}`]);

    expect(await typescript.graph.get('tank', 'level')).toMatchObject({ value: level, status, rivals: [] });
    python.send('get');
    await expect.poll(() => python.lines.at(-1), patience).toBe(`reads ${expected}`);
  }

  async function change(count: number, status: string): Promise<void> {
    for (let done = 0; done < count; done++) {
      level += 1;
      if (level % 2 === 0) await typescript.graph.set('tank', 'level', level);
      else python.send(String(level));
      await expectBelief(status);
    }
  }

  await expectBelief('fact');
  await change(6, 'fact');
  await upgrade(1);
  await change(6, 'fact');
  await upgrade(2);
  await change(6, 'fact');

  // Two nodes make no fact.
  await mesh.nodes[0]!.kill();
  await change(6, 'hypothesis');
  await restart(0);
  await expectBelief('fact');
  await change(6, 'fact');

  // No reporter has heard an earlier value again.
  for (const lines of [heard, python.lines.filter((line) => line.startsWith('hears'))]) {
    const levels = lines.map((line) => Number(line.split(' ')[1]));
    expect(levels).toEqual(levels.toSorted((a, b) => a - b));
    expect(new Set(levels).size).toBe(31);
  }
  expect(errors).toEqual([]);
});
