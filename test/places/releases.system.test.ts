/** Callers, workers and real nodes of 0.10.0 and of today, in both languages and in every pairing. */
import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import * as today from '../../client.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { fromRoot } from '../integrations/integration-mesh.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { openSharedVenv } from '../python/venv.ts';
import { range, tally } from './scene.ts';

const kinds = ['TypeScript', 'Python', 'TypeScript 0.10.0', 'Python 0.10.0'] as const;
type Kind = (typeof kinds)[number];
type CallAll = (skill: string, inputs: readonly string[]) => Promise<string[]>;

/** Each pool has one worker on the old node, and one on the new one. */
const pools: Record<string, readonly [Kind, Kind]> = {
  typescript: ['TypeScript', 'TypeScript'],
  python: ['Python', 'Python'],
  languages: ['Python', 'TypeScript'],
  oldfirst: ['TypeScript 0.10.0', 'Python'],
  oldsecond: ['TypeScript', 'Python 0.10.0'],
  old: ['Python 0.10.0', 'TypeScript 0.10.0'],
};
const isOld = (kind: Kind) => kind.endsWith('0.10.0');
const defineRender = (name: string) =>
  today.defineSkill({ name, description: 'Renders a frame', llm: 'allow' });

const mesh = nodesAsProcesses();
const oldRoot = join(mesh.folder, 'old');
const children: ChildProcess[] = [];
const agents: today.RunningAgent[] = [];
const ran: string[] = [];
let oldClient = today;
let python = '';

async function startPython(kind: Kind, node: number, words: readonly string[]) {
  const { agentUrl, agentToken } = mesh.nodes[node]!;
  const child = spawn(python, ['-B', join(import.meta.dirname, 'party.py'), ...words], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: {
      PYTHONPATH: isOld(kind) ? join(oldRoot, 'python') : fromRoot('python'),
      AMPMESH_HOME: join(mesh.folder, 'home'),
      AMPMESH_NODE: agentUrl,
      AMPMESH_TOKEN: agentToken,
    },
  });
  children.push(child);

  const reports = new EventEmitter().on('ran', (input) => ran.push(input));
  createInterface({ input: child.stdout }).on('line', (line) => {
    for (const [name, value] of Object.entries(JSON.parse(line))) reports.emit(name, value);
  });
  await once(reports, 'isReady');
  return { child, reports };
}

async function startTypeScript(kind: Kind, node: number, definition: today.AgentDefinition) {
  const { startAgents, defineAgent, createAgentKey } = isOld(kind) ? oldClient : today;
  const { agentUrl: url, agentToken: token } = mesh.nodes[node]!;
  const connect = async () => ({ key: await createAgentKey(), nodes: [{ url, token }] });
  const [running] = await startAgents([defineAgent(definition)], { connect });
  agents.push(running!);
  return running!;
}

async function startWorker(kind: Kind, node: number): Promise<unknown> {
  const name = `worker-${kinds.indexOf(kind)}-${node}`;
  const skills = Object.keys(pools).filter((pool) => pools[pool]![node] === kind);
  if (kind.startsWith('Python')) return startPython(kind, node, ['work', name, ...skills]);

  async function render(input: string): Promise<string> {
    ran.push(input);
    return sleep(Number.parseInt(input, 10), name);
  }
  const handlers = skills.map((skill) => defineRender(skill).handle(render, { concurrency: 1 }));
  return startTypeScript(kind, node, { name, skills: handlers });
}

async function startCaller(kind: Kind, node: number): Promise<CallAll> {
  const name = `caller-${kinds.indexOf(kind)}-${node}`;
  if (kind.startsWith('TypeScript')) {
    const self = await startTypeScript(kind, node, { name });
    return (skill, inputs) => Promise.all(inputs.map((input) => self.call(defineRender(skill), input)));
  }

  const { child, reports } = await startPython(kind, node, ['call', name]);
  return async (skill, inputs) => {
    child.stdin.write(`${JSON.stringify([skill, inputs])}\n`);
    return (await once(reports, 'workers'))[0];
  };
}

beforeAll(async () => {
  await mesh.start({ command: unpackRelease('0.10.0', oldRoot) });
  await mesh.start();
  oldClient = await import(join(oldRoot, 'client/index.ts'));
  ({ python } = await openSharedVenv());
  await Promise.all(kinds.flatMap((kind) => [startWorker(kind, 0), startWorker(kind, 1)]));

  for (const node of [0, 1]) {
    const watcher = await mesh.attach(node, `watcher-${node}`);
    const isAble = ({ capabilities }: { readonly capabilities: readonly string[] }) =>
      capabilities.length > 0;
    await until(async () => (await watcher.listAgents()).filter(isAble).length === 2 * kinds.length);
  }
});

afterAll(async () => {
  for (const child of children) child.kill('SIGKILL');
  await Promise.all(agents.map((agent) => agent.stop(0)));
  await mesh.stop();
});

test.each(kinds.flatMap((kind) => [[kind, 'old', 0] as const, [kind, 'new', 1] as const]))(
  'a caller in %s on the %s node gets each answer once, and calls move if both ends are new',
  async (kind, _, node) => {
    const callAll = await startCaller(kind, node);

    async function check([skill, workers]: [string, readonly Kind[]]): Promise<void> {
      const inputs = range(7, (at) => `${at === 0 ? 4_000 : 50} ${kind} ${node} ${skill} ${at}`);
      const [slow, ...quick] = await callAll(skill, inputs);

      expect(Object.values(tally(ran.filter((one) => inputs.includes(one))))).toEqual(inputs.map(() => 1));
      // The long call starts first, so a short one runs at its worker only by waiting for it.
      const hasWaited = quick.includes(slow!);
      expect(hasWaited, skill).toBe([kind, ...workers].some(isOld));
    }

    // A Python caller takes one request at a time.
    for (const pool of Object.entries(pools)) await check(pool);
  },
);
