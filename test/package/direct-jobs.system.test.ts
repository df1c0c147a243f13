/** Direct jobs on real processes: beside release 0.13.0, across an upgrade from it, and under `kill -9`. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Agent, ask, composeAnswer, type JobResult, rateAnswer, reportTeam } from '../../client.ts';
import { viewJob } from '../../protocol/job/job-view.ts';
import { bin } from '../harness/command.ts';
import { type ModelServer, startModelServer } from '../harness/model-server.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { unpackRelease } from './unpack-release.ts';

const mesh = nodesAsProcesses();
const hosts = new Map<string, ChildProcess>();
let old: string;
let llm: ModelServer;
let asker: Agent;
/** While set, the next call for an answer waits for it. */
let gate: { reached: PromiseWithResolvers<void>; open: Promise<void> } | undefined;

async function reply(prompt: unknown) {
  if (JSON.stringify(prompt).includes('Choose the cheapest plan')) {
    return { text: '{"plan":{"action":"answer"}}' };
  }
  const held = gate;
  gate = undefined;
  held?.reached.resolve();
  await held?.open;
  return { text: 'Tokyo' };
}

function optionsAt(at: number) {
  const { httpUrl, token } = mesh.nodes[at]!;
  const own = { AMPMESH_NODE: httpUrl, AMPMESH_TOKEN: token, AMPMESH_HOME: join(mesh.folder, `home-${at}`) };
  return { cwd: mesh.folder, env: { ...process.env, ...own } };
}

const run = async (command: string, at: number, ...args: string[]) =>
  (await promisify(execFile)(process.execPath, [command, ...args], optionsAt(at))).stdout;

async function startAgent(
  name: string,
  command: string,
  at: number,
  can = 'Answers questions',
): Promise<void> {
  writeFileSync(
    join(mesh.folder, `${name}.yaml`),
    JSON.stringify({ can, model: { url: llm.url, name: 'scripted' } }),
  );
  const args = [command, 'agent', 'run', `${name}.yaml`];
  hosts.set(name, spawn(process.execPath, args, { ...optionsAt(at), stdio: 'ignore' }));
  await untilOnline(name, true);
}

async function untilOnline(name: string, isWanted: boolean): Promise<void> {
  const isListed = async () =>
    (await asker.listAgents()).some(
      (agent) => agent.name === `${name}-0` && agent.isOnline && agent.capabilities.length > 0,
    );
  await until(async () => (await isListed()) === isWanted);
}

async function restart(at: number, command = bin): Promise<void> {
  const port = Number(new URL(mesh.nodes[at]!.httpUrl).port);
  await mesh.nodes[at]!.kill();
  await mesh.restart(at, { port, command });
}

/** Does `fault` while the LLM writes the answer. */
async function askDuring(query: string, fault: () => Promise<unknown>): Promise<JobResult> {
  const reached = Promise.withResolvers<void>();
  gate = { reached, open: reached.promise.then(async () => void (await fault())) };
  return ask(asker, { query });
}

async function expectStored(result: JobResult, lead: RegExp): Promise<void> {
  const { id } = result.deliverable!;
  expect([result.end, composeAnswer(result).text, reportTeam(result.view)!.leads.at(-1)]).toEqual([
    'complete',
    'Tokyo',
    expect.stringMatching(lead),
  ]);
  const stored = viewJob((await asker.query('space', result.space)).items as never);
  expect(stored.contributions.map((contribution) => contribution.id)).toContain(id);
  expect(await run(bin, 0, 'why', id)).toContain(result.view.goal);
}

beforeAll(async () => {
  old = unpackRelease('0.13.0', join(mesh.folder, 'old'));
  llm = await startModelServer({ scripts: { scripted: reply } });
  for (const command of [old, old, bin]) await mesh.start({ command });
  asker = await mesh.attach(0, 'owner');
  await startAgent('earlier', old, 1);
});

afterAll(async () => {
  for (const host of hosts.values()) host.kill('SIGKILL');
  await Promise.all([mesh.stop(), llm.stop()]);
});

test('a job and a rating of 0.13.0 open after an upgrade of the requester’s node, and a job in flight ends', async () => {
  const before = await ask(asker, { query: 'What is the capital of Japan?' });
  await rateAnswer(asker, before, 1);
  await expectStored(await askDuring('Where is the Japanese government?', () => restart(0)), /earlier/);
  await expectStored(before, /earlier/);
  const { items } = await asker.query('experience', before.view.goal, {
    agents: [before.deliverable!.author],
  });
  expect(items).toMatchObject([{ quality: { evidence: expect.closeTo(1, 0) } }]);
});

test('requesters and agents of both releases answer and vote together', async () => {
  await startAgent('best', bin, 2, 'Knows the capital of Japan');
  const cases = [
    [old, 1, '--agent', 'best'],
    [bin, 0, '--agent', 'earlier'],
    [bin, 0, '--fresh'],
    [old, 1, '--vote', '2'],
    [bin, 0, '--vote', '2'],
  ] as const;
  for (const [command, at, ...flags] of cases) {
    const answer = JSON.parse(
      await run(command, at, 'ask', 'What is the capital of Japan?', ...flags, '--json'),
    );
    expect(answer, flags.join(' ')).toMatchObject({
      end: 'complete',
      answer: expect.stringContaining('Tokyo'),
    });
  }
  hosts.get('earlier')!.kill('SIGKILL');
  await untilOnline('earlier', false);
  await startAgent('spare', bin, 0);
});

test.for([
  ['the requester’s node', () => restart(0), /best|spare/],
  ['the lead', async () => hosts.get('best')!.kill('SIGKILL'), /spare/],
  ['the lead’s node', () => mesh.nodes[2]!.kill(), /spare/],
] as const)('a direct job ends with its record although %s is killed', async ([victim, kill, lead]) => {
  if (hosts.get('best')!.killed) {
    await untilOnline('best', false).then(() => startAgent('best', bin, 2, 'Knows the capital of Japan'));
  }
  await untilOnline('best', true);
  const result = await askDuring(`What is the capital of Japan, without ${victim}?`, kill);
  await expectStored(result, lead);
  expect(reportTeam(result.view)!.leads[0]).toBe('best-0');
  expect((await asker.query('space', result.space)).explain).toMatchObject({
    members: { members: [{ agent: asker.did }] },
  });
});
