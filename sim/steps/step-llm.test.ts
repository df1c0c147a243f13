/** Tests LLM calls in stepped models, with a mock in place of the server. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type { CallModel } from '../llm/index.ts';
import { openScenario } from '../scenario/built-in.ts';
import { listCaveats } from '../scenario/caveats.ts';
import { runExperiment } from '../scenario/experiment.ts';
import { findUsage } from '../scenario/llm-responses.ts';

const root = mkdtempSync(join(tmpdir(), 'ampmesh-step-llm-'));
afterAll(() => rmSync(root, { recursive: true }));

const llm = { url: 'http://127.0.0.1:9/v1', name: 'mock', temperature: 1, price: { in: 1, out: 10 } };
const answer = (text: string) => ({ text, tokenCount: 11, writtenCount: 1 });

/** @param bodies of the handler `step`, with the context `c`. The parameter `at` chooses one for each run. */
async function study(bodies: readonly string[], callModel: CallModel, keys: object = {}, sweep = {}) {
  const folder = mkdtempSync(join(root, 'study-'));
  const behaviour = join(folder, 'model.ts');
  const path = join(folder, 'model.yaml');
  writeFileSync(
    behaviour,
    `export const settings = { at: 0 };
    export default (i, n, { at }) => ({ inbox: [], on({ content }) { this.inbox.push(content); },
    advance(c) { c.measure('advanced', this.last ?? 0); },
    async step(c) { ${bodies.map((body, at) => `if (at === ${at}) { ${body} }`).join('\n')} } });`,
  );
  const scenario = { name: 'm', question: 'Why?', model: 'peers', peers: 4, steps: 2, seeds: 1, behaviour };
  const varied = { parameters: { at: 0, mode: 'stepped' }, settings: { at: '$at' }, mode: '$mode' };
  writeFileSync(path, JSON.stringify({ ...scenario, ...varied, languageModels: { llm }, ...keys }));
  const grid = { at: [...bodies.keys()], ...sweep };
  const { results, summary } = await runExperiment(openScenario(path), { folder, grid, callModel });
  const lines = summary === undefined ? '' : readFileSync(join(folder, 'calls.jsonl'), 'utf8');
  return {
    ...results,
    warnings: listCaveats(results.record.about, results.runs).join('\n'),
    calls: lines
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line)),
  };
}

const gossip = `this.last = Number(await c.llm('I am ' + i + ', and heard ' + this.inbox.splice(0)));
  c.count('confused', Number(c.index !== i)); c.measure('said', this.last); c.broadcast(i);`;

test('the calls of a round overlap, and the order in which they finish has no effect', async () => {
  const run = (isReversed: boolean) => {
    const held: (() => void)[] = [];
    // No call is answered before all four agents have asked.
    const callModel: CallModel = (_, { seed }) =>
      new Promise((resolve) => {
        if (held.push(() => resolve(answer(String(seed)))) === 4) {
          for (const release of isReversed ? held.splice(0).reverse() : held.splice(0)) release();
        }
      });
    return study([gossip], callModel, { topology: { kind: 'ring', degree: 2 } });
  };
  const first = await run(false);
  const second = await run(true);
  expect(second.calls).toEqual(first.calls);
  const { metrics, digest } = first.runs[0]!.result;
  expect(second.runs[0]!.result.digest).toBe(digest);
  expect(metrics).toMatchObject({ confused: 0, advanced: metrics.said });
  expect(first.calls.find(({ agent, step }) => agent === 0 && step === 2)).toMatchObject({
    run: 0,
    seed: 1,
    at: 0,
    tokens: 11,
    inputTokens: 10,
    cost: 0.00002,
    prompt: expect.stringMatching(/heard (1,3|3,1)$/),
  });
  expect(findUsage(first.runs)).toMatchObject({ calls: 8, tokens: 88, cost: expect.closeTo(0.00016, 9) });
});

test.each([
  ['simultaneous', [0, 0, 0, 0, 3, 3, 3, 3]],
  ['sequential', [0, 1, 2, 3]],
])('with %s activation, agents hear %j messages, in the light mode too', async (activation, heard) => {
  const sweep = { mode: activation === 'simultaneous' ? ['stepped', 'light'] : ['stepped'] };
  const { calls, runs } = await study([gossip], async () => answer('1'), { activation }, sweep);
  for (const run of sweep.mode.keys()) {
    const counts = calls
      .filter((call) => call.run === run)
      .map(({ prompt }) => prompt.match(/\d/g).length - 1);
    expect([counts.slice(0, heard.length), runs[run]!.result.metrics.confused]).toEqual([heard, 0]);
  }
});

test('a typed reply is parsed, sampled again if it does not fit, and can be caught', async () => {
  const sent = new Map<string, unknown>();
  const texts = { choice: ['maybe', '{"answer":2}'], object: ['```json\n{"n":3}\n```'], never: [] };
  const { runs, calls, warnings } = await study(
    [
      `c.measure('choice', await c.llm('choice', { choices: [1, 2], maxTokens: 5, history: [{ role: 'user', content: 'Hi' }] }));
      const schema = { type: 'object', properties: { n: { type: 'number' } }, required: ['n'] };
      c.measure('object', (await c.llm('object', { schema })).n);
      c.measure('never', await c.llm('never', { schema }).catch(() => -1));`,
    ],
    async (_, { prompt, sample, more }) => {
      sent.set(prompt, more);
      return answer(texts[prompt as 'choice'][sample! - 1] ?? '{"n":"x"}');
    },
    { peers: 1, steps: 1 },
  );
  expect(runs[0]!.result.metrics).toMatchObject({ choice: 2, object: 3, never: -1 });
  expect(calls.map(({ isValid }) => isValid)).toEqual([false, true, true, false, false, false]);
  expect(sent.get('choice')).toMatchObject({ answerTokensMax: 5, history: [{ role: 'user', text: 'Hi' }] });
  expect(warnings).toMatch(/4 of 6 distinct typed.*isValid/);
});

test('mistakes end the run with the place in the model', async () => {
  const mistakes = [
    ["await c.llm('a'); throw new Error('late');", /a\d threw: late.*model\.ts:4/],
    ["await c.llm('a', { choices: ['b'] });", /does not fit its type.*model\.ts:5/],
    ["await c.llm('a', { max_tokens: 1 });", /max_tokens.*model\.ts:6/],
    ["await c.llm('a', { model: 'other' });", /"other".*model\.ts:7/],
    ["await c.llm('a'); try { Math.random(); } catch {}", /AMP-1905/],
    ['await new Promise(() => {});', /waits for a promise/],
    ["await c.llm('refused').catch(() => 0);", /^No server/],
    ["[c.llm('a')].join();", /without `await`.*model\.ts:11/],
    ["JSON.stringify([c.llm('a')]);", /without `await`/],
  ] as const;
  const { failed } = await study(
    mistakes.map(([body]) => body),
    async (_, { prompt }) => (prompt === 'refused' ? Promise.reject(new Error('No server')) : answer('x')),
  );
  expect(failed.map(({ what }) => what)).toEqual(mistakes.map(([, words]) => expect.stringMatching(words)));
});

test('fallbacks for all replies, promises in prompts and servers with one name get warnings', async () => {
  const { warnings } = await study(
    ["await c.llm('Heard ' + c.llm('a', { choices: [1], model: 'llm' }).catch(() => 0), { model: 'llm' });"],
    async () => answer('x'),
    { peers: 1, steps: 1, languageModels: { llm, other: { ...llm, url: `${llm.url}/b` } } },
  );
  for (const words of [/3 of 3 .* only their fallbacks/, /missing `await`/, /share the model name mock/]) {
    expect(warnings).toMatch(words);
  }
});

test('a sweep over the url of one model name is refused, but a recording replays with another url', async () => {
  const keys = {
    parameters: { at: 0, mode: 'stepped', url: llm.url },
    languageModels: { llm: { ...llm, url: '$url' } },
    answers: join(root, 'urls.answers.jsonl'),
  };
  const urls = [llm.url, `${llm.url}/b`];
  const run = (url: string[]) => study(["await c.llm('a');"], async (to) => answer(to.url!), keys, { url });
  await expect(run(urls)).rejects.toThrow(/AMP-1903.*its own model name/);
  for (const url of urls) expect((await run([url])).calls[0].reply).toBe(llm.url);
});

test('a Python file and an LLM without a server are refused with advice that fits', async () => {
  const refuse = (keys: object) => expect(study([''], async () => answer(''), keys)).rejects;
  await refuse({ behaviour: 'model.py' }).toThrow(/Python file.*agent dev/);
  await refuse({ languageModels: { llm: { name: 'qwen3' } } }).toThrow(/no `url`.*mesh\/qwen3/);
});

test('an agent that is removed while it waits for the LLM does not act on the reply', async () => {
  const duel = `await c.llm('I am ' + i); c.count('shots');
    for (const other of c.agents.filter((one) => one !== this)) c.remove(other);`;
  const farewell = `c.remove(); await c.llm('I am ' + i); c.count('shots');`;
  const { runs, calls } = await study([duel, farewell], async () => answer('Fire'), { steps: 1 });

  expect(runs.map(({ result }) => result.metrics.shots)).toEqual([1, 4]);
  expect(calls).toHaveLength(8);
});
