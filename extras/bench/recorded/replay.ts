/**
 * `bench replay`: votes and the router on public recordings, without jobs. The rules were tuned on the even-numbered
 * items. Trials learn from those, and only the odd-numbered ones are scored.
 */
import { join } from 'node:path';
import { meanOf } from '../../../analysis/statistics.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { atLeast, atMost, type BenchPart, type BenchReport, describeMachine, round } from '../report.ts';
import { inventRecording } from './read-recording.ts';
import { type RecordedTask, readAnnotations, readExam, readTrivia, readZeroEval } from './read-tasks.ts';
import { pools, proPrice, shuffle } from './recorded.ts';
import { replayNeighbours, replayRouter, type Steps } from './replay-router.ts';
import { replayVotes } from './replay-votes.ts';

const smallModels = [
  'gemma-2-9b-it',
  'Meta-Llama-3.1-8B-Instruct',
  'Qwen2-7B-Instruct',
  'Phi-3.5-mini-instruct',
  'Yi-1.5-34B-Chat',
  'gpt-3.5-turbo-0125',
  'reka-flash-20240226',
];
const largeModels = [
  'gpt-4o-mini-2024-07-18',
  'Meta-Llama-3.1-70B-Instruct',
  'Mistral-Large-2',
  'gemini-1.5-pro',
  'deepseek-v2.5-0908',
  'claude-3-opus-20240229',
  'claude-3-haiku-20240307',
];
const examPools = ['small', 'medium', 'mixed', 'uneven'] as const;

export const tasks: Readonly<Record<string, (data: string) => RecordedTask>> = {
  gsm: (data) => readZeroEval(join(data, 'gsm'), smallModels),
  crux: (data) => readZeroEval(join(data, 'crux'), largeModels),
  trivia: (data) => readTrivia(join(data, 'TQ.json')),
  lgbteen: (data) => readAnnotations(join(data, 'lgbteen')),
  framing: (data) => readAnnotations(join(data, 'framing')),
  ...Object.fromEntries(
    examPools.map((pool) => [pool, (data: string) => readExam(join(data, 'mmlu'), pools[pool])]),
  ),
};
const [knownCount, askedMax, trialCount] = [300, 2_000, 5];
const [requestCount, windowCount] = [3_000, 6];

export async function runReplayBench(init: {
  readonly data?: string | undefined;
  readonly part?: string | undefined;
  readonly size?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}): Promise<BenchReport> {
  const { data } = init;
  if (data === undefined && init.size !== 'tiny')
    throw new AmpError(
      'AMP-1502',
      'Give the folder with the recordings: --data FOLDER. See docs/benchmarks.md.',
    );
  const names = [...Object.keys(tasks), 'router'];
  const [figures, goals] = [{} as Record<string, number>, [] as BenchPart['goals'][number][]];
  for (const name of init.part?.split(',') ?? (data === undefined ? ['small', 'router'] : names)) {
    if (!names.includes(name))
      throw new AmpError('AMP-1502', `There is no part "${name}". There are ${names.join(', ')}.`);
    const task =
      data === undefined
        ? inventTask()
        : name === 'router'
          ? readExam(join(data, 'mmlu'), pools.prices)
          : tasks[name]!(data);
    const part = name === 'router' ? await measureRouter(task) : measureVotes(task);
    for (const [figure, value] of Object.entries(part.figures))
      figures[`${name}.${figure}`] = Number(value.toFixed(3));
    goals.push(...part.goals.map((goal) => ({ ...goal, name: `${name}.${goal.name}` })));
    init.progress?.(name);
  }
  return { bench: 'replay', machine: describeMachine(), figures, goals };
}

function inventTask(): RecordedTask {
  const { cases, repliesOf } = inventRecording(pools.prices, 80);
  const items = cases.map((one, at) => {
    const replies = pools.prices.map((model) => repliesOf(model)[at]!);
    return { one, replies, isRight: (model: number) => replies[model] === one.answers[0] };
  });
  return { models: pools.prices, items };
}

const halfOf = ({ items }: RecordedTask, parity: number, seed: number) =>
  shuffle(
    items.filter((_, at) => at % 2 === parity),
    seed,
  );

/** The mean of several trials, each with other known answers. */
function measureVotes(task: RecordedTask): BenchPart {
  const asked = halfOf(task, 1, 1).slice(0, askedMax);
  const runs = Array.from({ length: trialCount }, (_, at) =>
    replayVotes(task, halfOf(task, 0, at + 1).slice(0, knownCount), asked),
  );
  const mean = (name: keyof (typeof runs)[number]) => meanOf(runs.map((run) => run[name]));
  const figures = Object.fromEntries(Object.keys(runs[0]!).map((name) => [name, mean(name as 'gain')]));
  return {
    figures: { ...figures, count: asked.length, 'gain.worst': Math.min(...runs.map(({ gain }) => gain)) },
    goals: [
      atLeast('gain', round(mean('gain')), -1),
      ...(asked[0]!.one.options
        ? [
            atLeast('withConfidence', round(mean('withConfidence')), 80),
            atMost('calibrationError', mean('calibrationError'), 0.05),
          ]
        : []),
    ],
  };
}

/** Costs are in per cent of the best model's. The totals leave out the first third of the requests. */
async function measureRouter(task: RecordedTask): Promise<BenchPart> {
  const stream = { ...task, items: halfOf(task, 1, 1).slice(0, requestCount), prices: [proPrice, 1, 1] };
  const { items, prices, models } = stream;
  const ways: Record<string, Steps> = {
    best: items.map((item) => ({ right: Number(item.isRight(0)), cost: proPrice })),
    random: items.map((item) => ({
      right: meanOf(models.map((_, at) => Number(item.isRight(at)))),
      cost: meanOf(prices),
    })),
    neighbours: replayNeighbours(stream),
    auto: await replayRouter(stream, 'auto', 0),
    exploringAuto: await replayRouter(stream, 'auto', 1),
    exploringCheap: await replayRouter(stream, 'auto-cheap', 1),
    vote: await replayRouter(stream, 'auto-vote', 0),
  };
  const figures: Record<string, number> = {};
  for (const [name, steps] of Object.entries(ways)) {
    const size = Math.ceil(steps.length / windowCount);
    const windows = Array.from(
      { length: windowCount },
      (_, at) => [`${name}.${(at + 1) * size}`, steps.slice(at * size, (at + 1) * size)] as const,
    );
    for (const [key, some] of [...windows, [name, steps.slice(2 * size)] as const]) {
      figures[`${key}.right`] = 100 * meanOf(some.map(({ right }) => right));
      figures[`${key}.cost`] = (100 * meanOf(some.map(({ cost }) => cost))) / proPrice;
    }
  }
  return {
    figures,
    goals: [
      atLeast('gain', round(figures['vote.right']! - figures['best.right']!), -1),
      atMost('cost', round(figures['vote.cost']!), 70),
    ],
  };
}
