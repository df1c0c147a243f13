/** Compares the two studies of LLM agents with plain loops that call the same stochastic mock. */
import { hash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { RecordedQuestion } from '../../../analysis/recording.ts';
import { meanOf } from '../../../analysis/statistics.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import type { CallModel } from '../../../sim/llm/index.ts';
import { connectAgents } from '../../../sim/peers/topology.ts';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import { estimateUsage } from '../../../sim/scenario/estimate.ts';
import { findUsage } from '../../../sim/scenario/llm-responses.ts';
import { planRuns } from '../../../sim/scenario/run-task.ts';
import { runTasks } from '../../../sim/scenario/runner.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-societies-'));
afterAll(() => rmSync(folder, { recursive: true }));
const seeds = Array.from({ length: process.env.AMPMESH_TEST_TIER === 'long' ? 200 : 8 }, (_, at) => at + 1);

/** A player mostly picks the name that its partners have picked most. `lot` is between 0 and 1. */
function pickName(partners: readonly string[], lot: number): string {
  const share = partners.filter((name) => name === 'M').length / partners.length;
  return lot < 1 / (1 + Math.exp(-9 * (share - 0.5))) ? 'M' : 'Q';
}

/** An agent keeps its group, unless a neighbour has announced the same. Then it mostly takes a free one. */
function pickGroup(own: number | undefined, taken: readonly number[], count: number, lot: number): number {
  if (own !== undefined && (!taken.includes(own) || lot < 0.7)) return own;
  const free = Array.from({ length: count }, (_, at) => at + 1).filter((group) => !taken.includes(group));
  return free[Math.floor(lot * 1e6) % free.length]!;
}

/** As in a real sampler, the request's seed decides the random number. */
function reply({ seed, system = '', prompt, more }: RecordedQuestion): object {
  const lot = hash('sha256', String(seed), 'buffer').readUInt32BE() / 2 ** 32;
  const find = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, found]) => found!);
  if (prompt.startsWith('Last games')) return { answer: pickName(find(prompt, /Partner: (\w)/g), lot) };
  const { history = [], schema } = more as { history?: { text: string }[]; schema: { required: string[] } };
  const [own] = find(history.at(-1)?.text ?? '', /I take (\d+)/g).map(Number);
  const count = Number(find(system, /1 to (\d+)/g)[0]);
  const group = pickGroup(own, find(prompt, /I take (\d+)/g).map(Number), count, lot);
  return Object.fromEntries(schema.required.map((to) => [to, to === 'answer' ? group : `I take ${group}`]));
}

const callModel: CallModel = async (_, question) => {
  const text = JSON.stringify(reply(question));
  const countWords = (value: unknown) => JSON.stringify(value).split(/\W+/).length;
  const read = 20 + countWords([question.system, question.prompt, question.more?.history]);
  return { text, tokenCount: read + countWords(text), writtenCount: countWords(text) };
};

function plan(name: string, grid = {}) {
  const before = process.cwd();
  process.chdir(import.meta.dirname);
  onTestFinished(() => process.chdir(before));
  const answers = join(folder, `${name}.jsonl`);
  return planRuns(openScenario(`${name}.yaml`), grid, seeds, '').map((task) => ({
    ...task,
    settings: { ...task.settings, answers },
  }));
}

function loopConventions(random: RandomStream, rounds: number): number {
  const seen = Array.from({ length: 24 }, () => [...'QQQQQ']);
  const agreed: boolean[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const first of random.shuffle([...seen.keys()])) {
      const second = (first + 1 + random.below(23)) % 24;
      const [a, b] = [first, second].map((speaker) =>
        speaker < 8 ? 'M' : pickName(seen[speaker]!.slice(-5), random.unit()),
      );
      seen[first]!.push(b!);
      seen[second]!.push(a!);
      agreed.push(a === 'M' && b === 'M');
    }
  }
  return Number(agreed.slice(-72).filter(Boolean).length >= 0.95 * 72);
}

function loopColouring(random: RandomStream): number {
  const graph = connectAgents(
    { kind: 'small-world', degree: 4, rewiredShare: 0.4 },
    8,
    random.split('graph'),
  )!;
  const count = Math.max(...graph.map(({ length }) => length)) + 1;
  let groups: number[] = [];
  for (let round = 0; round < 5; round++) {
    groups = graph.map((others, at) =>
      pickGroup(
        groups[at],
        others.flatMap((other) => groups[other] ?? []),
        count,
        random.unit(),
      ),
    );
  }
  return meanOf(graph.map((others, at) => Number(others.every((other) => groups[other] !== groups[at]))));
}

test.each([
  ['conventions', 'overturned', { rounds: [10] }, (random: RandomStream) => loopConventions(random, 10)],
  ['colouring', 'proper', {}, loopColouring],
])('%s agrees with a plain loop, and its estimate with its tokens', async (name, metric, grid, loop) => {
  const tasks = plan(name, grid);
  const estimate = await estimateUsage(tasks, callModel);
  const runs = await runTasks(tasks, { callModel });
  const simulated = meanOf(runs.map(({ result }) => result.metrics[metric]!));
  const plain = Array.from({ length: 2_000 }, (_, seed) => loop(RandomStream.fromSeed(seed)));
  const expected = meanOf(plain);
  const error = Math.sqrt(meanOf(plain.map((value) => (value - expected) ** 2)) / seeds.length);
  const { tokens, calls } = findUsage(runs)!;
  console.log({ name, simulated, expected, error, tokens, calls, estimate });
  expect(Math.abs(simulated - expected)).toBeLessThan(3 * error);
  expect(Math.abs(estimate.tokens / tokens - 1)).toBeLessThan(0.25);
});
