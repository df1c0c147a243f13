/** Process pools, child processes, `StopIteration`, `sys.exit` and proxies in a Python agent, as a script and in the host. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { defineAgent, defineSkill, type Self } from '../../client.ts';
import { startOn } from '../client/llm/trio.ts';
import { bin } from '../harness/command.ts';
import { until } from '../harness/nodes.ts';
import { useScene } from '../node/model-sharing/scene.ts';
import { openSharedVenv } from './venv.ts';

const scene = useScene();
const work = defineSkill({ name: 'work', description: 'Runs one case' });
const file = join(scene.mesh.folder, 'ordinary_worker.py');
/** It refuses everything, as a company's proxy does for loopback. */
const proxy = createServer((socket) => socket.end('HTTP/1.1 403 Forbidden\r\n\r\n'));
let python: string;
let user: Self;

/** IPython's function returns its shell only inside a notebook or a console. */
const notebook = `
import asyncio, sys, types, ordinary_worker
sys.modules["IPython"] = types.SimpleNamespace(get_ipython=object)
asyncio.run(ordinary_worker.agent.serve())`;

beforeAll(async () => {
  [{ python }] = await Promise.all([
    openSharedVenv(),
    scene.start(1, []),
    once(proxy.listen(0, '127.0.0.1'), 'listening'),
  ]);
  copyFileSync(join(import.meta.dirname, 'ordinary_worker.py'), file);
  user = await startOn(scene, 0, defineAgent({ name: 'user' }));
}, 300_000);

afterAll(() => void proxy.close());

const call = (name: string) => user.call(work, name, { to: 'ordinary', timeoutMs: 120_000 });
const isOnline = async () =>
  (await user.agent.listAgents()).some(
    (agent) => agent.name === 'ordinary' && agent.isOnline && agent.capabilities.length > 0,
  );

async function launch(command: string, ...words: string[]) {
  await until(async () => !(await isOnline()));
  const { httpUrl, agentToken } = scene.mesh.nodes[0]!;
  const env = {
    ...process.env,
    AMPMESH_NODE: httpUrl,
    AMPMESH_TOKEN: agentToken,
    PATH: `${dirname(python)}:${process.env.PATH}`,
    https_proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    no_proxy: 'localhost',
    NO_PROXY: 'localhost',
  };
  const child = spawn(command, words, { env, cwd: scene.mesh.folder, stdio: 'ignore' });
  const ended = once(child, 'exit');
  scene.atEnd(() => child.kill('SIGKILL'));

  await until(async () => child.exitCode !== null || (await isOnline()));
  return { child, ended };
}

describe.for([
  ['a script', () => launch(python, file), 2],
  // `agent dev`, `add` and `deploy` share this host.
  ['the host', () => launch(process.execPath, bin, 'agent', 'dev', file, '--no-watch', '--quiet'), 1],
] as const)('in %s behind a proxy', ([, start, exitCode]) => {
  let launched: Awaited<ReturnType<typeof launch>>;
  let pid: string;

  beforeAll(async () => {
    launched = await start();
    pid = await call('pid');
  }, 300_000);

  test.for([
    ['fork', '285'],
    ['spawn', '285'],
    ['executor', '285'],
    ['terminate', '-15'],
    ['stdin', '0'],
  ])('the case %s gives %s, and the agent goes on', async ([name, result]) =>
    expect([await call(name!), await call('pid')]).toEqual([result, pid]),
  );

  test('`StopIteration` fails the call', () => expect(call('next')).rejects.toThrow(/StopIteration/));

  test('`sys.exit` ends the agent, after its caller has got that cause', async () => {
    await expect(call('exit')).rejects.toThrow(/sys\.exit\(2\)/);
    expect(await launched.ended).toEqual([exitCode, null]);
  });
});

describe('in a notebook', () => {
  beforeAll(() => launch(python, '-c', notebook).then(() => undefined), 300_000);

  test('`sys.exit` only fails the call', async () => {
    await expect(call('exit')).rejects.toThrow(/sys\.exit\(2\)/);
    expect(await call('executor')).toBe('285');
  });

  test('a queue’s result gets text keys, and one that cannot be sent does not run again', async () => {
    const queue = user.agent.queue('results');
    expect(await queue.result(await queue.add('counter'))).toEqual({ 200: 2, 404: 1 });
    await expect(queue.result(await queue.add('set'))).rejects.toThrow(/a set cannot be sent/);
    expect([await call('counter'), await call('set')]).toEqual(['1', '1']);
  });
});
