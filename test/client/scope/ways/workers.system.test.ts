/**
 * Every way to give work, to every kind of worker, from inside a handler. The provider's log is the oracle: it has no more
 * calls than the budget allows, it equals the bill, and a call that it holds is closed by Stop and by the deadline.
 */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openCommandWorker } from '../../../../apps/launch/adapters/command-worker.ts';
import { kindOfMember } from '../../../../apps/launch/adapters/member-kind.ts';
import { openModelKind } from '../../../../apps/launch/yaml/llm-agent-kind.ts';
import type { CallInit } from '../../../../client/define/index.ts';
import { startThinAgent } from '../../../../client/thin/index.ts';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  startAgents,
} from '../../../../client.ts';
import { until } from '../../../harness/nodes.ts';
import { type HeldServer, useScene } from '../../../node/model-sharing/scene.ts';
import { openSharedVenv } from '../../../python/venv.ts';
import { joinThin } from '../../thin/join-thin.ts';
import { type Worker, ways } from './ways.ts';

const scene = useScene({ loadThinAgents: async () => startThinAgent });
const description = 'Writes a poem about tea';
const serve = defineSkill({ name: 'serve', description: 'Serves a customer at the front desk' });
const skillOf = (name: string) => defineSkill({ name, description, readOnly: true });
const addressOf = () => ({ url: scene.mesh.nodes[0]!.agentUrl, token: scene.mesh.nodes[0]!.agentToken });
const pidFile = join(scene.mesh.folder, 'command.pid');

let provider: HeldServer;
let user: RunningAgent;
let worker: Worker;

async function start(definition: AgentDefinition): Promise<RunningAgent> {
  const connect = async () => ({ nodes: [addressOf()], key: await createAgentKey() });
  const [running] = await startAgents([defineAgent(definition)], { connect, onWarning: () => undefined });
  scene.atEnd(() => running!.stop(0));
  return running!;
}

/** Each starts a worker of that name, and returns the function that stops it. */
const kinds: Readonly<Record<string, (name: string) => Promise<() => unknown>>> = {
  async typescript(name) {
    const handler = skillOf(name).handle(async (text, self) => {
      for (let verse = 0; verse < 3; verse++) await self.llm(text);
      return 'a poem';
    });
    return (await start({ name, skills: [handler] })).stop;
  },
  async python() {
    const { url, token } = addressOf();
    const env = { ...process.env, AMPMESH_NODE: url, AMPMESH_TOKEN: token };
    const python = join((await openSharedVenv()).folder, 'bin/python');
    const child = spawn(python, [join(import.meta.dirname, 'poet.py')], { env, stdio: 'ignore' });
    return () => child.kill('SIGKILL');
  },
  async thin(name) {
    const { socket } = await joinThin(
      addressOf(),
      { name, skills: [{ name, description, readOnly: true }] },
      {
        async [name](prompt, { call }) {
          for (let verse = 0; verse < 3; verse++) await call('llm', { prompt });
          return 'a poem';
        },
      },
    );
    return () => socket.close(1000);
  },
  async yaml(name) {
    const model = `{ name: mock, url: "${provider.url}" }`;
    const text = `name: ${name}\ncan: ${description}\nmodel: ${model}\n`;
    return scene.run(0, await openModelKind(join(scene.mesh.folder, 'poet.yaml'), () => undefined, text))
      .stop;
  },
  async command(name) {
    // It ends at once, unless its task asks it to wait.
    const script = `grep -q wait && echo $$ > ${pidFile} && exec sleep 600; echo a poem`;
    const command = { ...openCommandWorker(['sh', '-c', script]), name };
    return scene.run(0, kindOfMember(command, [description], { threshold: 0.3, isReadOnly: true })).stop;
  },
};

beforeAll(async () => {
  provider = await scene.serve('mock');
  await scene.start(1, []);
  scene.share(0, 'server', { url: provider.url });
  await scene.untilListed('mock', 1);

  // The desk gives the same work three times, and carries on after each failure.
  const handler = serve.handle(async (order, self, { signal }) => {
    const [way, text] = order.split(': ') as [string, string];
    for (let turn = 0; turn < 3 && !signal.aborted; turn++) {
      await ways[way]!(self, worker, `${text} ${turn}`).catch(() => undefined);
    }
    return 'served';
  });
  await start({ name: 'desk', skills: [handler] });
  user = await start({ name: 'user' });
});

function isCommandRunning(): boolean {
  const pid = existsSync(pidFile) ? readFileSync(pidFile, 'utf8').trim() : '';
  return pid !== '' && existsSync(`/proc/${pid}`);
}

describe.each(Object.keys(kinds))('a worker of the kind %s', (kind) => {
  const name = `${kind}-poet`;
  const isCommand = kind === 'command';
  let stopWorker: () => unknown;
  let count = 0;

  beforeAll(async () => {
    stopWorker = await kinds[kind]!(name);
    await until(async () => (await user.find(name).catch(() => []))[0]?.skill === name);
    const [found] = await user.find(name);
    worker = { did: found!.did, name, skill: skillOf(name) };
  });
  afterAll(async () => void (await stopWorker()));

  /** The number keeps a cached answer away. */
  const order = (way: string, word: string, init: CallInit) =>
    user.call(serve, `${way}: ${description}, ${word} ${++count}`, init);
  const isWorking = () =>
    isCommand ? isCommandRunning() : provider.calls.some(({ response }) => !response.closed);

  describe.each(Object.keys(ways))('%s', (way) => {
    test(
      isCommand ? 'is named as unknown in the bill' : 'keeps the budget, and bills every call',
      async () => {
        provider.calls.length = 0;
        provider.onCall = ({ finish }) => finish();
        const bills: Parameters<CallInit['onUsage'] & object>[0][] = [];
        await order(way, 'now', { budget: { calls: 2 }, onUsage: (usage) => void bills.push(usage) });

        expect(provider.calls).toHaveLength(isCommand ? 0 : 2);
        expect(bills).toMatchObject([{ calls: provider.calls.length }]);
        if (isCommand) expect(bills[0]!.unknown).toContain(`${name}-0`);
      },
    );

    test.each(['Stop', 'the deadline'])('ends with %s', async (cause) => {
      provider.calls.length = 0;
      provider.onCall = () => undefined;
      rmSync(pidFile, { force: true });
      const stop = new AbortController();
      const terms = cause === 'Stop' ? { signal: stop.signal } : { timeoutMs: 4_000 };
      const ended = Promise.allSettled([order(way, 'wait', terms)]);

      await until(isWorking);
      stop.abort();
      const abortedAt = Date.now();
      await until(() => !isWorking());

      // Each way's own deadline is a minute or more.
      expect(Date.now() - abortedAt).toBeLessThan(30_000);
      expect(await ended).toMatchObject([{ status: 'rejected' }]);
    });
  });
});
