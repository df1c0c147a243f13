/** Writes accuracies and their differences, for the terminal and the web UI. */
import { countOf } from './count-of.ts';

interface Interval {
  readonly low: number;
  readonly high: number;
}

interface Difference extends Interval {
  readonly count: number;
  readonly mean: number;
  readonly isClear: boolean;
}

interface Scores {
  readonly accuracy?: number | undefined;
  readonly interval?: Interval | undefined;
  readonly difference?: Difference | undefined;
}

interface ScoredBatch extends Scores {
  readonly name: string;
  readonly count: number;
  readonly skippedCount: number;
  readonly reusedCount: number;
  readonly bill?: { readonly calls: number } | undefined;
}

interface ScoredBatches {
  readonly batches: readonly ScoredBatch[];
  readonly labels?: readonly string[] | undefined;
  readonly baseline?: { readonly answer: string; readonly accuracy: number } | undefined;
}

const labelsShown = 12;

const percent = (share: number) => Number((100 * share).toFixed(1));
const span = ({ low, high }: Interval) => `(${percent(low)} to ${percent(high)})`;

export const describeAccuracy = ({ accuracy, interval }: Scores) =>
  accuracy === undefined ? '-' : `${percent(accuracy)} %${interval ? ` ${span(interval)}` : ''}`;

export function describeDifference({ difference }: Scores): string {
  if (difference === undefined) return '';
  const { mean, low, high, isClear } = difference;
  if (low === 0 && high === 0) return 'the same score in every case';

  const verdict = mean > 0 ? 'better' : 'worse';
  const plusSign = mean > 0 ? '+' : '';
  const conclusion = isClear ? verdict : 'may be chance';
  return `${plusSign}${percent(mean)} points ${span(difference)}, ${conclusion}`;
}

/** A case has a score between 0 and 1 if its samples differ, or if a judge says so. */
export function describeCaseScore(score: number): string {
  if (score === 1) return 'right';
  return score === 0 ? 'wrong' : `${percent(score)} % right`;
}

/** The sentences that a reader needs beside the table of batches. */
export function explainScores({ batches, labels, baseline }: ScoredBatches): string[] {
  const notes = [
    baseline && `Baseline, always ${baseline.answer}: ${describeAccuracy(baseline)}.`,
    labels && explainLabels(labels),
    ...batches.flatMap((batch) => explainBatch(batch, batches[0]!)),
    batches.some(({ bill }) => bill?.calls) &&
      'The time of an input includes its wait for a free slot of the model. To time the model alone, run a batch with --concurrency 1.',
  ];
  return notes.filter((note) => typeof note === 'string');
}

function explainLabels(labels: readonly string[]): string {
  const listed = labels.slice(0, labelsShown).join(', ') + (labels.length > labelsShown ? ', …' : '');
  return `The expected answers have ${countOf(labels.length, 'label')}: ${listed}. An output is right if its last line is the expected label.`;
}

function explainBatch(batch: ScoredBatch, first: ScoredBatch) {
  const { name, count, skippedCount, reusedCount, difference } = batch;
  const sharedCount = batch === first ? count : (difference?.count ?? 0);
  return [
    skippedCount > 0 &&
      `${name} is scored without ${countOf(skippedCount, 'input')} whose expected answer is empty.`,
    sharedCount < Math.max(count, first.count) &&
      `${name} shares only ${countOf(sharedCount, 'case')} with ${first.name}. If their inputs differ, match the cases by a kept column (--by).`,
    reusedCount > 0 &&
      `The cost of ${name} includes ${countOf(reusedCount, 'reused result')}, for which an earlier batch has paid.`,
  ];
}
