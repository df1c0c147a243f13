/**
 * Crosses each provider's documented failures with each way to call a model, on a real node. The mock's log is the oracle.
 * Errors, inputs and `tracestate` are full of the words of other failures, which must decide nothing.
 */

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import OpenAI from 'openai';
import { beforeAll, describe, expect, test } from 'vitest';
import { openModelKind } from '../../../apps/launch/yaml/llm-agent-kind.ts';
import { defineAgent, defineSkill, openRuns, requestTask, type Self } from '../../../client.ts';
import { causeOf } from '../../../protocol/calls/index.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { startOn } from '../../client/llm/trio.ts';
import { until } from '../../harness/nodes.ts';
import { type HeldCall, useScene } from '../../node/model-sharing/scene.ts';
import { installWheel } from '../../python/venv.ts';
import { documentedFailures } from './documented-failures.ts';

const scene = useScene();
const rows = documentedFailures.map((failure, at) => ({ ...failure, model: `model-${at}` }));
type Row = (typeof rows)[number];

/** Longer than the four tries that any other failure gets. */
const passingMs = 10_000;
const timeoutMs = 120_000;
const tokensOfCall = 15;
const log: { readonly model: string; readonly prompt: string; readonly isAnswered: boolean }[] = [];
const failingSince = new Map<string, number>();
let user: Self;

const random = createRandom(1);
const misleading = [
  'AMP-2703',
  'AMP-2102',
  'AMP-1430',
  'status 429',
  'answered 503',
  'budget is used up',
  'is not running',
];
const makeNoise = () => misleading.filter(() => random() < 0.5).join(', ');

const define = (name: string) =>
  defineSkill({ name, description: `Asks a model by ${name}`, readOnly: true, concurrency: 100 });
const split = (text: string) => text.split('\n') as [model: string, prompt: string];

const typescript = defineAgent({
  name: 'ts',
  skills: [
    define('llm_ts').handle((text, self) => self.llm(split(text)[1], { model: split(text)[0] })),
    define('client_ts').handle(async (text, self) => {
      const [model, content] = split(text);
      const openai = new OpenAI(self.modelClient());
      const { choices } = await openai.chat.completions.create({
        model,
        messages: [{ role: 'user', content }],
      });
      return choices[0]!.message.content!;
    }),
    define('nested_ts').handle((text, self) =>
      self.call(define('client_py'), text).catch((cause) => {
        throw new Error('AMP-2703 The budget is used up.', { cause });
      }),
    ),
  ],
});

function answer({ body, response, finish }: HeldCall): void {
  const { model, fault, status, message, error, headers } = rows.find((row) => row.model === body.model)!;
  const prompt = JSON.stringify(body.messages);
  const hasPassed = Date.now() - failingSince.getOrInsert(model, Date.now()) > passingMs;
  const isAnswered = fault === 'input' ? prompt.includes('[good') : fault !== 'account' && hasPassed;
  log.push({ model, prompt, isAnswered });
  body.max_tokens = undefined;
  if (isAnswered) return finish();

  response.writeHead(status, { 'content-type': 'application/json', ...headers });
  response.end(JSON.stringify({ error: { ...error, message: `${message} ${makeNoise()}` } }));
}

beforeAll(async () => {
  await scene.start(1, []);
  scene.atEnd(runDetachedWork(scene.mesh.nodes[0]!));
  const server = await scene.serve(...rows.map(({ model }) => model));
  server.onCall = answer;
  scene.share(0, 'server', { url: server.url, price: { in: 1, out: 2 }, budget: 'none', concurrency: 200 });
  await scene.untilListed(rows.at(-1)!.model, 1);

  const { httpUrl, agentToken } = scene.mesh.nodes[0]!;
  const env = { ...process.env, AMPMESH_NODE: httpUrl, AMPMESH_TOKEN: agentToken };
  const { python, install } = await installWheel(scene.mesh.folder);
  await install('openai');
  const child = spawn(python, [join(import.meta.dirname, 'python_causes.py')], { env, stdio: 'ignore' });
  scene.atEnd(() => child.kill('SIGKILL'));

  for (const { model } of rows) {
    const file = JSON.stringify({ can: 'Answers questions', model: `mesh/${model}` });
    scene.run(0, await openModelKind(`${model}.yaml`, () => undefined, file));
  }
  await startOn(scene, 0, typescript);
  user = await startOn(scene, 0, defineAgent({ name: 'user' }));
  await until(async () => {
    const able = (await user.agent.listAgents()).filter(({ capabilities }) => capabilities.length > 0);
    return ['py', ...rows.map(({ model }) => `${model}-0`)].every((name) =>
      able.some((agent) => agent.name === name),
    );
  });
}, 300_000);

const listRequests = ({ model }: Row, mark: string) =>
  log.filter((entry) => entry.model === model && entry.prompt.includes(mark));
const countBilled = (row: Row, mark: string) =>
  tokensOfCall * listRequests(row, mark).filter(({ isAnswered }) => isAnswered).length;
const isPassing = ({ fault }: Row) => fault === 'rate' || fault === 'service';

async function observeCall(row: Row, skill: string) {
  const mark = `[${skill}]`;
  let tokens = 0;
  const [end] = await Promise.allSettled([
    user.call(define(skill), `${row.model}\n${mark} ${makeNoise()}`, {
      timeoutMs,
      traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`,
      tracestate: `vendor=${makeNoise().replaceAll(/\W/g, '').padEnd(249, 'x')}`,
      onUsage(usage) {
        tokens = usage.tokens;
      },
    }),
  ]);
  return { ...describeEnd(row, mark, end), isBilledRight: tokens === countBilled(row, mark) };
}

async function observeYaml(row: Row) {
  const { did } = (await user.agent.listAgents()).find(({ name }) => name === `${row.model}-0`)!;
  const asking = requestTask(user.agent, did, `[yaml] ${makeNoise()}`, { deadlineMs: timeoutMs });
  const [end] = await Promise.allSettled([asking]);
  return describeEnd(row, '[yaml]', end);
}

function describeEnd(row: Row, mark: string, end: PromiseSettledResult<unknown>) {
  if (end.status === 'fulfilled') return { end: 'answered' };
  return { end: causeOf(end.reason)?.fault ?? 'input', requestCount: listRequests(row, mark).length };
}

async function observeBatch(row: Row, skill: string) {
  const mark = `batch ${skill}]`;
  const runs = openRuns(user.agent);
  const inputs = ['good', 'bad', 'good'].map(
    (kind, at) => `${row.model}\n[${kind} ${at} ${mark} ${makeNoise()}`,
  );
  const id = await runs.startBatch(define(skill), inputs, { timeoutMs });
  while (['waiting', 'running'].includes((await runs.show(id)).state)) await setTimeout(1_000);

  const { state, note } = await runs.show(id);
  const results = await Array.fromAsync(runs.results(id));
  return {
    states: results.map((result) => result.state),
    quotesProvider: state === 'paused' && note?.includes(row.message.slice(0, 12)),
    isBilledRight: ((await runs.bill(id))?.tokens ?? 0) === countBilled(row, mark),
  };
}

const skills = ['llm', 'client', 'nested'].flatMap((way) => [`${way}_ts`, `${way}_py`]);
const batchSkills = ['llm_ts', 'llm_py', 'nested_ts', 'nested_py'];
const statesByFault: Record<string, readonly string[]> = {
  input: ['done', 'failed', 'done'],
  account: ['waiting', 'waiting', 'waiting'],
};

const tabulate = async <Cell>(names: readonly string[], find: (name: string) => Cell) =>
  Object.fromEntries(await Promise.all(names.map(async (name) => [name, await find(name)])));

describe('each failure has its documented effect', () => {
  test.concurrent.for(rows)('$provider, $name: the fault of the $fault', async (row, { expect }) => {
    const [calls, yaml, batches] = await Promise.all([
      tabulate(skills, (skill) => observeCall(row, skill)),
      observeYaml(row),
      tabulate(batchSkills, (skill) => observeBatch(row, skill)),
    ]);

    const call = isPassing(row) ? { end: 'answered' } : { end: row.fault, requestCount: 1 };
    const batch = {
      states: statesByFault[row.fault] ?? ['done', 'done', 'done'],
      quotesProvider: row.fault === 'account',
      isBilledRight: true,
    };
    expect({ calls, yaml, batches }).toEqual({
      calls: await tabulate(skills, () => ({ ...call, isBilledRight: true })),
      yaml: call,
      batches: await tabulate(batchSkills, () => batch),
    });
  });
});

test('the ledger equals the log of the provider', async () => {
  const { usage } = await scene.operate(0, 'GET /shared-models/usage?by=server');
  const answeredCount = log.filter(({ isAnswered }) => isAnswered).length;

  expect(answeredCount).toBeGreaterThan(rows.length);
  expect(usage).toMatchObject([{ inputTokens: 10 * answeredCount, outputTokens: 5 * answeredCount }]);
});
