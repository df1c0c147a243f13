/**
 * Estimates the LLM usage of an experiment. A few calls go to the real LLM. All others get one of those replies, so the
 * agents run to their end for free, and build prompts of the real lengths.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { idOf, type RecordedAnswer, type RecordedQuestion } from '../../analysis/recording.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type CallModel, measureCall, SimModelService, type SimModelSettings } from '../llm/index.ts';
import { answersOf, type PeersScenario } from '../peers/peers-scenario.ts';
import { type LlmUsage, sumUsage } from './llm-responses.ts';
import type { RunTask } from './run-task.ts';
import { runTasks } from './runner.ts';

export interface Estimate extends LlmUsage {
  readonly runCount: number;
  /** The real calls behind the estimate. They are recorded. */
  readonly sampledCalls: number;
  /** `until` was ignored, because the time at which it holds depends on the real replies. */
  readonly isUpperBound: boolean;
}

/** Of each kind of call, the first ones are real. Later ones are if their number or their length has grown by this factor. */
const firstRealCount = 16;
const realSpacing = 1.5;
/** Beyond so many kinds, as when each agent has its own schema, a new kind gets one real call. */
const kindsMax = 6;

interface Sample {
  readonly chars: number;
  readonly answer: RecordedAnswer;
}

/** The calls to one model with one type of reply. */
interface Kind {
  readonly samples: Promise<Sample>[];
  count: number;
  nextReal: number;
}

/** @throws AmpError AMP-1502 without `languageModels`; AMP-1903 if a run fails */
export async function estimateUsage(tasks: readonly RunTask[], callModel: CallModel): Promise<Estimate> {
  const scenario = tasks[0]!.settings as PeersScenario;
  if (scenario.languageModels === undefined) {
    throw new AmpError(
      'AMP-1502',
      '--estimate needs a scenario with `languageModels`. For a team, run one seed.',
    );
  }
  const imitator = new Imitator(new SimModelService(callModel), scenario);
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-estimate-'));
  const seeds = [...new Set(tasks.map(({ seed }) => seed))];
  const ends: number[] = [];
  try {
    // The second seed shows what each further one adds. At temperature 0, runs share calls.
    for (const seed of seeds.slice(0, 2)) {
      const own = tasks.filter((task) => task.seed === seed);
      await runTasks(
        own.map((task) => toTrial(task, join(folder, 'answers.jsonl'))),
        {
          callModel: imitator.call,
          failed: ({ what }) => {
            throw new AmpError('AMP-1903', `The run for the estimate failed: ${what}`);
          },
        },
      );
      ends.push(imitator.callCount);
    }
  } finally {
    await imitator.service.finish();
    rmSync(folder, { recursive: true });
  }
  const calls = await imitator.measure();
  const first = sumUsage(calls.slice(0, ends[0]));
  const further = sumUsage(calls.slice(ends[0]));
  const scale = (name: keyof LlmUsage) => (first[name] ?? 0) + (seeds.length - 1) * (further[name] ?? 0);
  return {
    calls: scale('calls'),
    tokens: scale('tokens'),
    inputTokens: scale('inputTokens'),
    outputTokens: scale('outputTokens'),
    cost: first.cost === null ? null : scale('cost'),
    runCount: tasks.length,
    sampledCalls: imitator.realCount,
    isUpperBound: scenario.until !== undefined,
  };
}

/** A trial records its imitated replies in a file of its own, and runs to its full length. */
function toTrial(task: RunTask, answers: string): RunTask {
  const { until: _, languageModels, ...settings } = task.settings as PeersScenario;
  const models = Object.entries(languageModels!).map(([name, model]) => [
    name,
    { ...model, callsMax: Number.MAX_SAFE_INTEGER },
  ]);
  return { ...task, settings: { ...settings, answers, languageModels: Object.fromEntries(models) } };
}

class Imitator {
  realCount = 0;
  readonly service: SimModelService;
  readonly #scenario: PeersScenario;
  /** The longest real prompt. */
  #charsMax = 0;
  readonly #kinds = new Map<string, Kind>();
  readonly #calls: {
    chars: number;
    model: string;
    price: SimModelSettings['price'];
    sample: Promise<Sample>;
  }[] = [];

  constructor(service: SimModelService, scenario: PeersScenario) {
    this.service = service;
    this.#scenario = scenario;
  }

  get callCount(): number {
    return this.#calls.length;
  }

  readonly call: CallModel = async (settings, question) => {
    const { system = '', prompt, more } = question;
    const chars = system.length + prompt.length + JSON.stringify(more?.history ?? []).length;
    const kind = this.#kindOf(question);
    const isReal = ++kind.count >= kind.nextReal || chars > realSpacing * this.#charsMax;
    if (isReal) {
      const isDense = kind.count < firstRealCount && this.#kinds.size <= kindsMax;
      kind.nextReal = isDense ? 0 : Math.max(firstRealCount, kind.count) * realSpacing;
      this.realCount++;
      this.#charsMax = Math.max(this.#charsMax, chars);
      // The trial has lifted the limit, which must hold for real calls.
      const models = Object.values(this.#scenario.languageModels!);
      const { callsMax = 1_000 } = models.find(({ name }) => name === settings.name) ?? {};
      const limited = { ...settings, callsMax };
      const asked = { id: idOf(question), path: answersOf(this.#scenario), settings: limited, question };
      kind.samples.push(this.service.ask(asked).then((answer) => ({ chars, answer })));
    }
    const sample = kind.samples.at(isReal ? -1 : kind.count % kind.samples.length)!;
    this.#calls.push({ chars, model: question.model, price: settings.price, sample });
    // A plain error, because the real call has had its retries.
    return (await sample.catch((error: Error) => Promise.reject(new Error(error.message)))).answer;
  };

  /** The usage of each call, with input tokens from a line through the real calls to its model. */
  async measure() {
    const lines = new Map<string, (chars: number) => number>();
    for (const [model, calls] of Map.groupBy(this.#calls, (call) => call.model)) {
      lines.set(model, fitInputTokens(await Promise.all(new Set(calls.map(({ sample }) => sample)))));
    }
    return Promise.all(
      this.#calls.map(async ({ chars, model, price, sample }) => {
        const { answer } = await sample;
        const writtenCount = measureCall(answer).outputTokens;
        const tokenCount = Math.round(lines.get(model)!(chars)) + writtenCount;
        return measureCall({ ...answer, tokenCount, writtenCount }, price);
      }),
    );
  }

  #kindOf({ model, more }: RecordedQuestion): Kind {
    // Studies shuffle their choices, which does not change the valid replies.
    const name = JSON.stringify([model, more?.schema, more?.answerTokensMax], (_, value) =>
      Array.isArray(value) ? value.toSorted() : value,
    );
    const kind = this.#kinds.get(name) ?? { samples: [], count: 0, nextReal: 0 };
    this.#kinds.set(name, kind);
    return kind;
  }
}

/** Least squares, or a plain ratio if the prompts are too alike in length to give a slope. */
function fitInputTokens(samples: readonly Sample[]): (chars: number) => number {
  const xs = samples.map(({ chars }) => chars);
  const ys = samples.map(({ answer }) => measureCall(answer).inputTokens);
  const x = meanOf(xs);
  const y = meanOf(ys);
  if (Math.max(...xs) < 1.2 * Math.min(...xs)) return (chars) => (chars * y) / x;
  const slope =
    meanOf(xs.map((value, at) => (value - x) * (ys[at]! - y))) / meanOf(xs.map((value) => (value - x) ** 2));
  return (chars) => Math.max(0, y + slope * (chars - x));
}
