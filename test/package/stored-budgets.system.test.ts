/**
 * Release 0.13.0 spends a part of several budgets. After an upgrade, each gets only its rest. The provider's log is the oracle, and
 * each prompt names its budget.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { certifyReplicas } from '../../client/define/index.ts';
import * as current from '../../client.ts';
import type { NodeProcess } from '../../node/local/spawn-node.ts';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { type HeldServer, startHeldServer } from '../node/model-sharing/scene.ts';
import { importClient, unpackRelease } from './unpack-release.ts';

type Client = typeof current;

interface Identities {
  readonly owner: string;
  readonly certify: Awaited<ReturnType<typeof certifyReplicas>>;
}

const callTokens = 8_000;
const budget = { tokens: 20 * callTokens };
/** Release 0.13.0 counts the last call of a batch with its whole grant, and a fiftieth of the budget on top. */
const unusedMax = 3 * callTokens;

test.each(['stop', 'kill'] as const)('after a %s of 0.13.0, each budget has only its rest', async (end) => {
  const mesh = nodesAsProcesses();
  const provider = await startHeldServer('tea');
  onTestFinished(() => mesh.stop());
  onTestFinished(() => provider.kill());
  const billed = bill(provider);

  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'old-home'));
  const oldCommand = unpackRelease('0.13.0', join(mesh.folder, 'release'));
  const oldNode = await mesh.start({ command: oldCommand });
  const stopOldShare = await share(oldCommand, oldNode, provider);
  const identities = {
    owner: await (await current.createAgentKey()).export(),
    certify: await certifyReplicas((await mesh.attach(0, 'watcher')).mesh),
  };
  const old = await startAgents(await importClient('0.13.0'), oldNode, identities, {
    batch: 8,
    workflow: 10,
    effects: 10,
  });

  const flow = await old.flows.start({
    rules: { budget },
    steps: {
      ended: { call: 'once', input: 'workflow' },
      interrupted: { call: 'endless', input: 'workflow', after: 'ended' },
    },
  });
  // A step with effects is not repeated, so the next step gets what it has left.
  const flowWithEffects = await old.flows.start({
    rules: { budget },
    steps: {
      interrupted: { call: 'acting', input: 'effects', optional: true },
      later: { call: 'endless', input: 'effects', after: 'interrupted' },
    },
  });
  await until(() => old.held.has('workflow') && old.held.has('effects'));

  const inputs = Array.from({ length: 30 }, () => 'batch');
  const batch = await old.runs.startBatch('once', inputs, { budget, concurrency: 1 });
  await until(() => old.held.has('batch'));

  const token = await createToken(oldNode);
  for (let count = 0; count < 6; count++) {
    await old.callReplica();
    expect(await askWithToken(oldNode, token)).toBe(200);
  }
  expect(billed).toEqual({
    batch: 64_000,
    workflow: 80_000,
    effects: 80_000,
    replica: 48_000,
    token: 48_000,
  });

  await oldNode[end]();
  await stopOldShare();
  old.close();

  // In another home, only the keepers can tell a replica what it has spent.
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  const node = await mesh.restart(0, { command: bin });
  const stopShare = await share(bin, node, provider);
  const upgraded = await startAgents(current, node, identities);

  const paused = await upgraded.runs.follow(batch);
  expect(paused).toMatchObject({ batch: { pause: { cause: 'budget' }, bill: { tokens: billed.batch } } });

  const ended = await upgraded.flows.result(flow);
  expect(ended.end).toBe('failed');
  expect(ended.spent.tokens).toBeGreaterThanOrEqual(billed.workflow);
  const { spent } = await upgraded.flows.result(flowWithEffects);
  expect(spent.tokens).toBeGreaterThanOrEqual(billed.effects);

  await expect(repeat(upgraded.callReplica)).rejects.toMatchObject({
    facts: { cause: { fault: 'account' } },
  });

  // Only the keepers can tell this machine what the token has spent.
  const other = await mesh.start({ command: bin, flags: ['--operators', node.did] });
  await stopShare();
  await share(bin, other, provider);
  await until(async () => (await askWithToken(other, token)) === 429);

  for (const [name, tokens] of Object.entries(billed)) {
    expect.soft(tokens, name).toBeLessThanOrEqual(budget.tokens);
    expect.soft(tokens, name).toBeGreaterThanOrEqual(budget.tokens - unusedMax);
  }
});

async function repeat(act: () => Promise<unknown>): Promise<never> {
  for (;;) await act();
}

/** Returns the tokens that the provider bills from now on, by prompt. It obeys the limit of an answer. */
function bill(provider: HeldServer) {
  const billed = { batch: 0, workflow: 0, effects: 0, replica: 0, token: 0 };
  const promptTokens = 10;

  provider.onCall = ({ body, finish }) => {
    const answerTokens = Math.min(callTokens - promptTokens, body.max_tokens ?? Infinity);
    billed[body.messages.at(-1).content as keyof typeof billed] += promptTokens + answerTokens;
    finish('Tea.', answerTokens);
  };
  return billed;
}

/** @param callsMax by prompt: after so many LLM calls, its handlers wait until they are stopped */
async function startAgents(
  client: Client,
  node: NodeProcess,
  { owner: ownerKey, certify }: Identities,
  callsMax: Readonly<Record<string, number>> = {},
) {
  const { defineAgent, defineSkill, readAgentKey } = client;
  const nodes = [{ url: node.agentUrl, token: node.agentToken }];
  const callCounts = new Map<string, number>();
  const held = new Set<string>();

  async function think(prompt: string, self: current.Self): Promise<string> {
    const count = callCounts.get(prompt) ?? 0;
    if (count === callsMax[prompt]) {
      held.add(prompt);
      await self.sleep(600_000);
    }
    callCounts.set(prompt, count + 1);
    return self.llm(prompt);
  }

  const skillOf = (name: string) => defineSkill({ name, description: `Thinks: ${name}`, readOnly: true });
  const thinkOn = (prompt: string, self: current.Self) => repeat(() => think(prompt, self));
  const acting = defineSkill({ name: 'acting', description: 'Thinks and acts' });
  const skills = [skillOf('once').handle(think), skillOf('endless').handle(thinkOn), acting.handle(thinkOn)];
  const counted = skillOf('counted');
  const definitions = [
    defineAgent({ name: 'thinker', skills }),
    defineAgent({ name: 'replica', budget: { ...budget, per: 'ever' }, skills: [counted.handle(think)] }),
  ];
  const running = await client.startAgents(definitions, {
    certify,
    connect: async () => ({ nodes, key: await client.createAgentKey() }),
    onError: () => undefined,
    onWarning: () => undefined,
  });
  const owner = await client.connectAgent({ nodes, name: 'owner', key: await readAgentKey(ownerKey) });

  function close(): void {
    for (const agent of [owner, ...running.map((self) => self.agent)]) agent.close();
  }
  onTestFinished(close);

  return {
    held,
    close,
    runs: client.openRuns(owner),
    flows: client.openFlows(owner),
    callReplica: () => running[0]!.call(counted, 'replica'),
  };
}

/** Resolves with a function that ends the share. */
async function share(command: string, node: NodeProcess, { url }: HeldServer) {
  const env = { ...process.env, AMPMESH_NODE: node.httpUrl, AMPMESH_TOKEN: node.agentToken };
  const child = spawn(process.execPath, [command, 'models', 'share', url, '--name', node.name], {
    env,
    stdio: 'ignore',
  });
  const ended = once(child, 'exit');
  const stop = () => Promise.all([child.kill('SIGKILL'), ended]).then(() => undefined);
  onTestFinished(stop);

  await until(async () => {
    expect(child.exitCode).toBeNull();
    const models: current.SharedModel[] = await (await request(node, node.token, '/shared-models')).json();
    return models.some((model) => model.node === node.did);
  });
  return stop;
}

async function createToken(node: NodeProcess): Promise<string> {
  const terms = { name: 'shop', may: ['ask'], expiresAt: Date.now() + 3_600_000 };
  const created = await request(node, node.token, '/tokens', {
    ...terms,
    budget: { ...budget, per: 'month' },
  });
  return (await created.json()).token;
}

async function askWithToken(node: NodeProcess, token: string): Promise<number> {
  const body = { model: 'tea', messages: [{ role: 'user', content: 'token' }] };
  const response = await request(node, token, '/v1/chat/completions', body);
  await response.text();
  return response.status;
}

function request({ httpUrl }: NodeProcess, token: string, path: string, body?: object): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return fetch(httpUrl + path, { method: body ? 'POST' : 'GET', headers, body: JSON.stringify(body) });
}
