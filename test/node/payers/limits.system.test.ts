/** Budgets, audiences and rate limits of shared models on real nodes. The provider's log is the oracle. */

import { beforeAll, describe, expect, test } from 'vitest';
import { AmpError, defineSkill, openRuns, type RunningAgent, type Self } from '../../../client.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { until } from '../../harness/nodes.ts';
import type { HeldCall, HeldServer } from '../model-sharing/scene.ts';
import { usePayerScene } from './payer-scene.ts';

const scene = usePayerScene();
const skillOf = (name: string) => defineSkill({ name, description: 'Spends', readOnly: true });
const relay = defineSkill({ name: 'relay', description: 'Asks a model', readOnly: true });
const describeEnd = (end: PromiseSettledResult<unknown>) => {
  if (end.status === 'fulfilled') return 'ok';
  return end.reason instanceof AmpError ? end.reason.code : String(end.reason);
};

let dana: RunningAgent;
let erik: RunningAgent;
let operator: RunningAgent;

async function share(model: string, settings: object = {}): Promise<HeldServer> {
  const provider = await scene.serve(model);
  scene.share(0, model, { url: provider.url, ...settings });
  await scene.untilListed(model, 1);
  return provider;
}

const askAll = (ask: (line: string, self: Self) => Promise<unknown>) => async (lines: string, self: Self) =>
  (await Promise.allSettled(lines.split('\n').map((line) => ask(line, self)))).map(describeEnd).join(' ');

async function askByClient(content: string, self: Self, model: string): Promise<unknown> {
  const { baseURL, fetch } = self.modelClient();
  const body = JSON.stringify({ model, messages: [{ role: 'user', content }] });
  const response = await fetch(`${baseURL}/chat/completions`, { method: 'POST', body });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

beforeAll(async () => {
  await scene.start(2, ['dana', 'erik']);
  const skills = [
    relay.handle((model, self) => self.llm('Hello', { model })),
    skillOf('spend').handle(askAll((line, self) => self.llm(line))),
    skillOf('spend-by-client').handle(askAll((line, self) => askByClient(line, self, 'aaa'))),
    skillOf('wait').handle(askAll((line, self) => self.llm(line, { model: 'paced' }))),
    skillOf('wait-by-client').handle(askAll((line, self) => askByClient(line, self, 'paced'))),
  ];
  await scene.startAgent(1, { name: 'worker', skills });
  dana = await scene.startAgent(1, { name: 'dana' }, { token: scene.tokens.dana });
  erik = await scene.startAgent(0, { name: 'erik' }, { token: scene.tokens.erik });
  operator = await scene.startAgent(0, { name: 'night' });
}, 120_000);

describe('a limit of tokens', () => {
  let provider: HeldServer;
  let spentTokens = 0;

  /** A prompt names the tokens of its answer, which `max_tokens` cuts off. */
  function answer({ body, response }: HeldCall): void {
    const wanted = Number(body.messages.at(-1).content);
    const written = Math.min(wanted, body.max_tokens ?? Infinity);
    const choice = { message: { content: 'Tea.' }, finish_reason: written < wanted ? 'length' : 'stop' };
    spentTokens += 10 + written;
    response.writeHead(200, { 'content-type': 'application/json' });
    response.end(
      JSON.stringify({ choices: [choice], usage: { prompt_tokens: 10, completion_tokens: written } }),
    );
  }

  beforeAll(async () => {
    provider = await share('aaa', { concurrency: 32 });
    provider.onCall = (call) => setTimeout(answer, 20, call);
    for (const role of ['spender', 'limiter']) await scene.startPython(1, role);
    for (const name of ['python-spend', 'python-limit']) {
      await until(async () => (await operator.find(name).catch(() => []))[0]?.skill === name);
    }
  }, 180_000);

  const requesters = {
    TypeScript: (name: string, tokens: number, lines: string) =>
      operator.call(skillOf(name), lines, { budget: { tokens } }),
    Python: (name: string, tokens: number, lines: string) =>
      operator.call(skillOf('python-limit'), `${name}: ${tokens}: ${lines}`),
  };

  describe.each(Object.entries(requesters))('of a requester in %s', (_, limit) => {
    test.each(['spend', 'python-spend'])(
      'admits two of 16 calls of 1,000 tokens at once to %s',
      async (name) => {
        spentTokens = 0;
        const ends = (await limit(name, 2_200, Array(16).fill('990').join('\n'))).split(' ');

        expect(ends.filter((end) => end === 'ok')).toHaveLength(2);
        expect(new Set(ends)).toEqual(new Set(['ok', 'AMP-2102']));
        expect(spentTokens).toBeLessThanOrEqual(2_200);
      },
    );

    test.each(['spend', 'python-spend'])('caps a call of %s that is fifty times larger', async (name) => {
      spentTokens = 0;
      const ends = (await limit(name, 3_000, '90\n90\n90\n5000')).split(' ');

      expect(ends.at(-1)).toBe('AMP-2102');
      expect(spentTokens).toBeLessThanOrEqual(3_000);
      expect(spentTokens).toBeGreaterThan(2_500);
    });
  });

  test('lets the model client have a last answer that fits into what is left', async () => {
    expect(await requesters.TypeScript('spend-by-client', 500, '90')).toBe('ok');
  });

  test('holds for the model client, and fails its handler', async () => {
    spentTokens = 0;
    await expect(requesters.TypeScript('spend-by-client', 3_000, '90\n5000')).rejects.toThrow(
      /budget is used up/,
    );
    expect(spentTokens).toBeLessThanOrEqual(3_000);
  });

  test('that is large enough lets calls run at once, and caps none', async () => {
    const held: HeldCall[] = [];
    provider.onCall = (call) => held.push(call) === 4 && held.forEach(answer);
    expect(await requesters.TypeScript('spend', 100_000, '9000\n9000\n9000\n9000')).toBe('ok ok ok ok');
    provider.onCall = answer;
  });

  test('of a batch is strict too, and pauses it', async () => {
    spentTokens = 0;
    scene.atEnd(runDetachedWork(scene.mesh.nodes[0]!, 'runner', () => undefined));
    await scene.startAgent(1, {
      name: 'clerk',
      skills: [skillOf('file').handle((line, self) => self.llm(line))],
    });

    const runs = openRuns(dana.agent);
    const inputs = ['90', '90', '5000', ...Array(40).fill('90')];
    const id = await runs.startBatch(skillOf('file'), inputs, { budget: { tokens: 3_000 } });
    await until(async () => (await runs.show(id)).state === 'paused');

    expect(spentTokens).toBeLessThanOrEqual(3_000);
    const { usage } = await scene.readUsage(1, `by=person&run=${id}`);
    expect(usage.map((row) => [row.caller, row.inputTokens + row.outputTokens])).toEqual([
      ['dana', spentTokens],
    ]);
  });

  test('of the agent itself is strict too', async () => {
    spentTokens = 0;
    const handler = skillOf('thrifty').handle(askAll((line, self) => self.llm(line)));
    await scene.startAgent(1, { name: 'thrifty', budget: { tokens: 3_000 }, skills: [handler] });

    expect(await operator.call(skillOf('thrifty'), '90\n5000')).toMatch(/AMP-2102$/);
    expect(spentTokens).toBeLessThanOrEqual(3_000);
  });
});

test('a personal budget limits the payer, and work without a person has only the common one', async () => {
  // Under a budget, each answer uses all the tokens that it may.
  await share('personal', { personBudget: { tokens: 20_000 } });
  const ask = async (user: RunningAgent) =>
    describeEnd((await Promise.allSettled([user.call(relay, 'personal')]))[0]!);
  const askInTurn = async (user: RunningAgent) => [
    await ask(user),
    await ask(user),
    await ask(user),
    await ask(user),
  ];

  expect((await askInTurn(dana)).at(-1)).toBe('AMP-1407');
  expect(await ask(erik)).toBe('ok');
  expect(await askInTurn(operator)).toEqual(['ok', 'ok', 'ok', 'ok']);

  const { usage } = await scene.readUsage(1, 'by=person,model&person=dana');
  expect(usage[0]!.inputTokens + usage[0]!.outputTokens).toBeLessThanOrEqual(20_000);
});

test('a pass that is changed or has ended names nobody, so its sender pays', async () => {
  await share('passes');
  const { payers } = scene.mesh.nodes[1]!.peer.tokens;
  const valid = payers.sign({ name: 'dana' }, Date.now());
  const ended = payers.sign({ name: 'dana' }, Date.now() - 7 * 60_000);
  const body = { model: 'passes', messages: [{ role: 'user', content: 'Hello' }] };

  for (const pass of [valid, ended, valid.replace('dana', 'fred'), 'nonsense']) {
    const init = { token: scene.tokens.erik!, headers: { 'x-ampmesh-payer': pass } };
    await (await scene.call(1, 'POST /v1/chat/completions', body, init)).text();
  }

  const { usage } = await scene.readUsage(1, 'by=person,model');
  const rows = usage.filter(({ model }) => model === 'passes').map(({ caller, calls }) => [caller, calls]);
  expect(Object.fromEntries(rows)).toEqual({ dana: 1, erik: 3 });
});

test('a model with an audience answers only if the agent and the payer are both in it', async () => {
  const provider = await share('private', { with: ['dana', scene.mesh.nodes[1]!.did] });
  const foreign = defineSkill({ name: 'foreign', description: 'Asks a model', readOnly: true });
  await scene.startAgent(0, {
    name: 'foreign',
    skills: [foreign.handle((model, self) => self.llm('Hello', { model }))],
  });

  await expect(dana.call(relay, 'private')).resolves.toBe('Tea.');
  await expect(operator.call(relay, 'private')).resolves.toBe('Tea.');
  await expect(erik.call(relay, 'private')).rejects.toThrow(/not shared with erik/);
  await expect(dana.call(foreign, 'private')).rejects.toThrow(/not shared with you/);
  expect(provider.calls).toHaveLength(2);
});

describe('a rate limit', () => {
  let provider: HeldServer;

  function limitTo(perSecond: number, headers: object): { answeredCount: number } {
    const counts = { answeredCount: 0 };
    let times: number[] = [];
    provider.onCall = ({ response, finish }) => {
      times = times.filter((at) => at > Date.now() - 1_000);
      if (times.length >= perSecond) {
        return response.writeHead(429, { ...headers }).end('{"error":{"message":"Slow down"}}');
      }
      times.push(Date.now());
      counts.answeredCount += 1;
      return finish();
    };
    return counts;
  }

  beforeAll(async () => {
    provider = await share('paced', { concurrency: 16 });
  });

  test.each([
    ['wait', { 'retry-after': '1' }],
    ['wait-by-client', {}],
  ])('fails no call of %s, and no refusal is booked', async (name, headers) => {
    const readBooked = async () =>
      (await scene.readUsage(0, 'by=model')).usage.find(({ model }) => model === 'paced')?.calls ?? 0;
    const before = await readBooked();
    const counts = limitTo(8, headers);

    const ends = await operator.call(skillOf(name), Array.from({ length: 32 }, (_, at) => at).join('\n'));
    expect(ends).toBe(Array(32).fill('ok').join(' '));
    expect([counts.answeredCount, (await readBooked()) - before]).toEqual([32, 32]);
  });

  test('with a long pause reaches an outside client at once, and the server is left alone', async () => {
    limitTo(0, { 'retry-after': '60' });
    const before = provider.calls.length;
    const ask = () => scene.call(1, 'POST /v1/chat/completions', { model: 'paced', messages: [] });

    for (const response of [await ask(), await ask()]) {
      expect(response.status).toBe(429);
      expect(Number(response.headers.get('retry-after'))).toBeGreaterThan(50);
    }
    expect(provider.calls.length - before).toBe(1);
  });
});

test('the usage names a serving machine that does not answer', async () => {
  expect(await scene.readUsage(1, 'by=person')).toMatchObject({ missing: [] });
  await scene.mesh.nodes[0]!.stop();
  expect((await scene.readUsage(1, 'by=person')).missing).toHaveLength(1);
});
