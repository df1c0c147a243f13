/** Programs of `ampmesh/client` agents in virtual time. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { answerPlausibly } from '../../test/harness/plausible-model.ts';
import type { CallModel } from '../llm/index.ts';
import { type PeersScenario, runPeers } from '../peers/index.ts';
import { openScenario } from '../scenario/built-in.ts';
import { listCaveats } from '../scenario/caveats.ts';
import { planRuns } from '../scenario/run-task.ts';
import { runTasks } from '../scenario/runner.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-programs-'));
afterAll(() => rmSync(folder, { recursive: true }));
let fileCount = 0;

function write(text: string, ending = 'ts'): string {
  const path = join(folder, `file-${fileCount++}.${ending}`);
  writeFileSync(path, text);
  return path;
}

/** `body` begins in line 3. */
const main = (body: string) =>
  write(`import * as amp from 'ampmesh/client'; import { setTimeout as sleep } from 'node:timers/promises';
export default async ({ index, name, nodes, count, measure, model }) => {
${body}
};`);

const base = {
  peers: 3,
  network: { latency: { kind: 'uniform', minMs: 10, maxMs: 150 } },
  phases: { bootMs: 500, runMs: 60_000, settleMs: 0 },
} as const;
const run = (own: Partial<PeersScenario>, seed = 1) => runPeers({ ...base, ...own }, seed).result;
const open = (own: object) =>
  openScenario(write(JSON.stringify({ name: 'p', question: '?', model: 'peers', ...base, ...own }), 'yaml'));

test('experts finish a job, the same way for the same seed and another way for another', () => {
  const program = join(import.meta.dirname, '../../extras/sim/studies/team.ts');
  const [first, again, other] = [1, 1, 2].map((seed) => run({ program }, seed));
  expect(first!.metrics).toMatchObject({ missing: 0, attempts: 2 });
  expect(again).toEqual(first);
  expect(other!.metrics.seconds).not.toBe(first!.metrics.seconds);
});

test('experts with a language model write an answer, and write it again without the model', async () => {
  const program = main(`
    const can = ['', 'Writes requirements for a shop', 'Writes the architecture of a shop'][index];
    const agent = await amp.connectAgent({ nodes, name, key: await amp.createAgentKey(), capabilities: can ? [{ text: can }] : [] });
    if (can) return amp.runExpert(agent, amp.createModelExpert(agent, { can, model: model('small') }));
    await sleep(2000);
    const job = await amp.ask(agent, { query: 'Write requirements and architecture for a shop' });
    measure('offers', job.offers.length); measure('unmet', job.unmet.length); measure('tokens', job.spent.tokens);`);
  const file = open({
    program,
    languageModels: { small: { url: 'http://model.invalid/v1', name: 'small' } },
  });
  const callModel = vi.fn<CallModel>(async (_, { system = '', prompt }) => ({
    text: answerPlausibly({ system, text: prompt }).text,
    tokenCount: 10,
  }));
  const tasks = planRuns(file, {}, [1]);
  const [asked] = await runTasks(tasks, { callModel });
  expect(asked!.result.metrics).toMatchObject({ offers: 2, unmet: 0 });
  expect(asked!.result.metrics.tokens).toBeGreaterThanOrEqual(20);
  expect((await runTasks(tasks))[0]!.result).toEqual(asked!.result);
});

test('an agent whose node dies goes to another, and long content reaches it whole', () => {
  const program = main(`
    const agent = await amp.connectAgent({ nodes, name, key: await amp.createAgentKey() });
    (globalThis.dids ??= [])[index] = agent.did;
    agent.on('down', () => count('down'));
    agent.on('message', ({ content }) => count('characters', content.length));
    await sleep(10_000);
    await agent.send({ type: 'question', to: dids[(index + 1) % 3], content: 'x'.repeat(500_000) });`);
  const lasting = (ms: number) => ({ kind: 'constant', ms }) as const;
  const churn = { share: 1 / 3, session: lasting(3_000), absence: lasting(100_000) };
  const { metrics, notes } = run({ program, churn });
  expect(metrics).toMatchObject({ crashes: 1, down: 1, characters: 1_500_000 });
  expect(String(notes)).toContain('moved');
});

test.each([
  [
    { kind: 'crash', peers: [1] },
    { starts: 4, awake: 2, lost: 1 },
  ],
  [
    { kind: 'freeze', peers: [1] },
    { starts: 3, awake: 2, lost: 1 },
  ],
  [
    { kind: 'cut', peers: [1], oneWay: true },
    { starts: 3, awake: 3, lost: 1 },
  ],
  [
    { kind: 'islands', count: 3 },
    { starts: 3, awake: 3, lost: 1 },
  ],
  [
    { kind: 'slow-disk', peers: [1], delayMs: 100 },
    { starts: 3, awake: 3, lost: 0 },
  ],
])('the fault %j of a scenario file reaches the machine and its agents', async (fault, expected) => {
  const program = main(`
    count('starts'); count('lost', 0);
    const startedAt = (globalThis.startedAt ??= Date.now());
    const agent = await amp.connectAgent({ nodes, name, key: await amp.createAgentKey(), reconnectMs: Infinity });
    (globalThis.dids ??= [])[index] = agent.did;
    await sleep(3_000);
    let verdict;
    if (index === 0) amp.watchLiveness(agent, [dids[1]], (event) => (verdict = event.verdict));
    await sleep(32_000);
    if (Date.now() - startedAt < 39_000) count('awake');
    if (verdict === 'lost') count('lost');`);
  const file = open({ program, faults: [{ ...fault, fromMs: 5_000, untilMs: 45_000 }] });

  expect((await runTasks(planRuns(file, {}, [1])))[0]!.result.metrics).toMatchObject(expected);
});

test('a metric that only some runs have gets a caveat', async () => {
  const program = main(`await sleep(3_000); if (index === 0) measure('decided', 1);`);
  const faults = [{ kind: 'crash', peerShare: 0.5, fromMs: 1_000 }];
  const file = open({ peers: 2, program, faults, metrics: ['decided'] });
  const runs = await runTasks(planRuns(file, {}, [1, 2, 3, 4, 5]));

  expect(listCaveats(file, runs).join()).toMatch(/decided has no value in [1-4] of 5 runs/);
});

test('clocks, timers and signals of the platform follow virtual time', () => {
  const program = main(`
    const [date, now] = [new Date(), performance.now()];
    const timer = setInterval(() => count('ticks'), 1000).unref();
    await sleep(50_000, 0, { signal: AbortSignal.timeout(5500) }).catch((error) => error.name).then(count);
    clearInterval(timer);
    measure('byDate', Date.now() - date); measure('byPerformance', performance.now() - now);`);
  expect(run({ program, peers: 1 }).metrics).toMatchObject({
    ticks: 5,
    TimeoutError: 1,
    byDate: 5500,
    byPerformance: 5500,
  });
});

test.each([
  ['a throw after waiting', 'await sleep(9); if (index === 1) null.x;', /AMP-1907 .* a1 threw: .*\.ts:3:/],
  [
    'a rejection that nobody awaits',
    'setTimeout(async () => { throw new Error("lost"); });',
    /a0 threw: lost .*\.ts:3:/,
  ],
  [
    'a server outside',
    'try { await fetch("http://outside.invalid/"); } catch {}',
    /AMP-1905 fetch.*\.ts:3:.*context\.model/,
  ],
  [
    'an error inside the client library',
    'await amp.ask(await amp.connectAgent({ nodes, name }), { query: "Who?" });',
    /AMP-1406.*\([^()]*file-\d+\.ts(:3:\d+)?\)/,
  ],
  ['a model that nobody named', 'model("large");', /"large".*names none/],
])('%s ends the run and is named', (_, body, words) => {
  expect(() => run({ program: main(body), peers: 2 })).toThrow(words);
});

test('a scenario that cannot run its program says so when it is opened', () => {
  const program = main('');
  expect(() => open({ program, settings: { pace: 1 } })).toThrow(/exports no `settings`/);
  expect(() => open({ program, topology: { kind: 'grid' } })).toThrow(
    /`topology` cannot be combined with `program`/,
  );
  expect(() => open({ behaviour: program })).toThrow(/under `program:`/);
  expect(() => open({ program: write('await 1;') })).toThrow(/export default async function main/);
});

test('defined agents on several nodes share a state, and their calls wait and undo', () => {
  const program = write(`import { defineAgent, defineSkill } from 'ampmesh/client';
    const heal = defineSkill({ name: 'heal', description: 'Heals', state: { name: 'incident', initial: { n: 0 } }, replay: 'strict' });
    const counts = { drained: 0, undone: 0 };
    const handler = heal.handle(async (text, self, { state }) => {
      await self.step('drain', () => self.step('inner', () => counts.drained++), { undo: () => counts.undone++ });
      await self.approval('Anybody?', { timeoutMs: 3000 });
      if (text === 'fail') throw new Error('no remedy');
      return String(++state.n);
    });
    export const healers = ['ada', 'bo'].map((name) => defineAgent({ name, skills: [handler] }));
    export const caller = defineAgent({ name: 'caller', async onStart(self) {
      await Promise.allSettled(['fine', 'fail'].map((text) => self.call(heal, text, { key: 'a' })));
      self.measure('total', Number(await self.call(heal, 'fine', { key: 'a' })));
      for (const [name, count] of Object.entries(counts)) self.measure(name, count);
    } });`);
  const first = run({ program });
  const again = run({ program });
  expect(first.metrics).toMatchObject({ total: 2, drained: 3, undone: 1 });
  expect(again).toEqual(first);
});
