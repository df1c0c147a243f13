/** Writes accuracies and their differences, for the terminal and the web UI. */

interface Interval {
  readonly low: number;
  readonly high: number;
}

interface Scores {
  readonly accuracy?: number | undefined;
  readonly interval?: Interval | undefined;
  readonly difference?: (Interval & { readonly mean: number; readonly isClear: boolean }) | undefined;
}

const percent = (share: number) => Number((100 * share).toFixed(1));
const span = ({ low, high }: Interval) => `(${percent(low)} to ${percent(high)})`;

export const describeAccuracy = ({ accuracy, interval }: Scores) =>
  accuracy === undefined ? '-' : `${percent(accuracy)} %${interval ? ` ${span(interval)}` : ''}`;

export function describeDifference({ difference }: Scores): string {
  if (difference === undefined) return '';
  const verdict = difference.mean > 0 ? 'better' : 'worse';
  return `${percent(difference.mean)} ${span(difference)}, ${difference.isClear ? verdict : 'not clear'}`;
}
