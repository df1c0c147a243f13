/** Runs every case through every strategy, and compares each strategy with the first, paired by question. */

import { drawPlot } from '../../analysis/plot.ts';
import { meanOf, medianOf } from '../../analysis/statistics.ts';
import { compareScores, type EvalCase, isRight } from '../../apps/scores/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Recording } from './recorded-model.ts';
import { type ModelFor, readStrategy } from './strategies.ts';

export interface EvalAnswer {
  readonly strategy: string;
  readonly question: string;
  readonly answer: string;
  /** How the job ended, or the error. */
  readonly end: string;
  readonly isRight: boolean;
  readonly calls: number;
  readonly tokens: number;
  /** A replayed call counts with the time that it took when it was recorded. */
  readonly latencyMs: number;
}

export interface EvalInit {
  readonly cases: readonly EvalCase[];
  readonly strategies: readonly string[];
  /** Folders of documents, one for each owner. */
  readonly owners: readonly string[];
  readonly modelFor: ModelFor;
  readonly used: Recording['used'];
  readonly onAnswer: (answer: EvalAnswer, number: number) => void;
}

/** @throws AmpError AMP-1502 for an unknown strategy, or a call that the replayed recording lacks */
export async function runEval({
  cases,
  strategies,
  owners,
  modelFor,
  used,
  onAnswer,
}: EvalInit): Promise<readonly EvalAnswer[]> {
  const answers: EvalAnswer[] = [];
  for (const [strategy, start] of strategies.map((name) => [name, readStrategy(name, owners)] as const)) {
    const running = await start(modelFor);
    try {
      for (const [at, evalCase] of cases.entries()) {
        const before = { ...used, atMs: Date.now() };
        const { text, end } = await running.answer(evalCase).catch((error: unknown) => {
          if (!(error instanceof AmpError)) throw error;
          return { text: '', end: error.message };
        });
        if (used.unrecorded > 0) {
          throw new AmpError(
            'AMP-1502',
            `The recording lacks a call for "${evalCase.ask}" (${strategy}). Add it with --record.`,
          );
        }
        answers.push({
          strategy,
          question: evalCase.ask,
          answer: text,
          end,
          isRight: end !== 'cut off' && isRight(evalCase, text),
          calls: used.calls - before.calls,
          tokens: used.tokens - before.tokens,
          latencyMs: Date.now() - before.atMs + used.replayedMs - before.replayedMs,
        });
        onAnswer(answers.at(-1)!, at + 1);
      }
    } finally {
      await running.stop();
    }
  }
  return answers;
}

export type StrategySummary = ReturnType<typeof summariseEval>[number];

export function summariseEval(answers: readonly EvalAnswer[]) {
  const groups = [...Map.groupBy(answers, ({ strategy }) => strategy)];
  const accuracies = compareScores(
    groups.map(([, own]) => new Map(own.map((answer, at) => [at, Number(answer.isRight)]))),
  );
  return groups.map(([name, own], at) => ({
    name,
    strategy: name,
    questions: own.length,
    right: own.filter((answer) => answer.isRight).length,
    ...accuracies[at]!,
    notComplete: own.filter(({ end }) => end !== 'complete').length,
    tokens: meanOf(own.map(({ tokens }) => tokens)),
    calls: meanOf(own.map(({ calls }) => calls)),
    callsMax: Math.max(...own.map(({ calls }) => calls)),
    latencyMs: medianOf(own.map(({ latencyMs }) => latencyMs)),
  }));
}

export function plotEval(summaries: readonly StrategySummary[]): string {
  const lines = summaries.map(({ name, tokens, accuracy, interval }) => ({
    name,
    points: [{ x: tokens, y: accuracy!, ...interval }],
  }));
  return drawPlot({
    title: 'Accuracy and cost of each strategy',
    xName: 'tokens per question',
    yName: 'share of right answers',
    yMax: 1,
    isScatter: true,
    lines,
  });
}
