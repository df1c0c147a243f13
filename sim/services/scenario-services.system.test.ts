/** Stored batches and shared models in a scenario. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type PeersScenario, runPeers } from '../peers/index.ts';
import { openScenario } from '../scenario/built-in.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-services-'));
afterAll(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

const night = `
import { defineAgent, defineSkill, openRuns, scriptLlm } from 'ampmesh';

const summarize = defineSkill({ name: 'summarize', description: 'Summarizes a text', idempotent: true });
export const owner = defineAgent({
  name: 'owner',
  skills: [summarize.handle((text, self) => self.llm(text))],
  async onStart(self) {
    const runs = openRuns(self.agent);
    const texts = Array.from({ length: 60 }, (_, at) => 'The same opening. '.repeat(50) + at);
    const id = await runs.startBatch(summarize, texts, { budget: { calls: 100 } });
    await runs.follow(id);

    for await (const { state } of runs.results(id)) self.count(state);
    const { tokens, cost } = await runs.bill(id);
    self.measure('tokens', tokens);
    self.measure('cost', cost);
  },
});`;
const program = write('night.ts', night);

const base = {
  peers: 3,
  network: { latency: { kind: 'uniform', minMs: 1, maxMs: 20 } },
  phases: { bootMs: 500, runMs: 300_000, settleMs: 0 },
  until: 'finishedMs',
} as const;
const run = (own: Partial<PeersScenario>) => runPeers({ ...base, program, ...own }, 1).result;

test('a batch ends on a scripted LLM', () => {
  const scripted = write('scripted.ts', `${night}\nscriptLlm(() => ({ text: 'Short.', tokens: 10 }));`);

  expect(run({ program: scripted }).metrics).toMatchObject({ done: 60, tokens: 600 });
});

test('a batch on simulated servers has their bill, and its seed repeats it', () => {
  const modelServers = [{ count: 2, reply: 100, price: { in: 2, out: 10, cacheRead: 1 } }];
  const result = run({ modelServers });

  const { serverInputTokens, serverOutputTokens, serverCost, serverCachedShare } = result.metrics;
  expect(result.metrics).toMatchObject({
    done: 60,
    serverCalls: 60,
    serverOutputTokens: 6_000,
    tokens: serverInputTokens! + serverOutputTokens!,
    cost: expect.closeTo(serverCost!, 8),
  });
  expect(serverCachedShare).toBeGreaterThan(0.7);
  expect(run({ modelServers })).toEqual(result);
});

test('a batch outlives the machines of its runner and its servers', () => {
  const { metrics } = run({
    modelServers: [1, 2].map((node) => ({ node, reply: 1_000 })),
    faults: [
      { kind: 'crash', peers: [1], fromMs: 10_000, untilMs: 20_000 },
      { kind: 'crash', peers: [2], fromMs: 30_000, untilMs: 40_000 },
    ],
  });

  expect(metrics.done).toBe(60);
  expect(metrics.serverCalls).toBeGreaterThan(60);
});

test.each([
  [{ modelServers: [{}] }, 'needs a `program`'],
  [{ program, modelServers: [{ node: 3 }] }, 'a node that does not exist'],
  [{ program, modelServers: [{ slot: 3 }] }, 'slots'],
])('%j is refused', (own, advice) => {
  const scenario = { name: 'p', question: '?', model: 'peers', ...base, ...own };

  expect(() => openScenario(write('refused.yaml', JSON.stringify(scenario)))).toThrow(advice);
});
