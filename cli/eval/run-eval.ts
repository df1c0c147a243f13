/** Runs every case through every strategy, and compares each strategy with the first, paired by question. */

import { type EvalCase, isRight, scoreReply } from '../../analysis/cases.ts';
import { comparePairs, wilsonInterval } from '../../analysis/intervals.ts';
import { drawPlot } from '../../analysis/plot.ts';
import { meanOf, quantileOf } from '../../analysis/statistics.ts';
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
      for (const [at, one] of cases.entries()) {
        const before = { ...used, atMs: Date.now() };
        const { text, end = 'complete' } = await running.answer(one).catch((error: unknown) => {
          if (!(error instanceof AmpError)) throw error;
          return { text: '', end: error.message };
        });
        if (used.unrecorded > 0) {
          throw new AmpError(
            'AMP-1502',
            `The recording lacks a call for "${one.ask}" (${strategy}). Add it with --record.`,
          );
        }
        // A vote delivers its winning reply as it is, with the final answer last.
        const isVotedRight = strategy.startsWith('vote') && scoreReply(one, text) === 1;
        answers.push({
          strategy,
          question: one.ask,
          answer: text,
          end,
          isRight: text !== '' && (isVotedRight || isRight(one, text)),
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

/** Intervals are 95 %: Wilson's for an accuracy, Student's for a paired difference. */
export function summariseEval(answers: readonly EvalAnswer[]) {
  const groups = [...Map.groupBy(answers, ({ strategy }) => strategy)];
  const baseline = groups[0]![1];
  return groups.map(([strategy, own]) => {
    const right = own.filter((answer) => answer.isRight).length;
    const { difference, interval } = comparePairs(
      own.map((answer, at) => [Number(baseline[at]!.isRight), Number(answer.isRight)]),
    );
    const tokens = meanOf(own.map((answer) => answer.tokens));
    return {
      strategy,
      questions: own.length,
      right,
      accuracy: right / own.length,
      interval: wilsonInterval(right / own.length, own.length),
      difference: { mean: difference, low: Math.max(-1, interval.low), high: Math.min(1, interval.high) },
      notComplete: own.filter(({ end }) => end !== 'complete').length,
      tokens,
      calls: meanOf(own.map((answer) => answer.calls)),
      callsMax: Math.max(...own.map((answer) => answer.calls)),
      latencyMs: quantileOf(
        own.map((answer) => answer.latencyMs).sort((a, b) => a - b),
        0.5,
      ),
    };
  });
}

export function plotEval(summaries: readonly StrategySummary[]): string {
  const lines = summaries.map(({ strategy, tokens, accuracy, interval }) => ({
    name: strategy,
    points: [{ x: tokens, y: accuracy, ...interval }],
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
