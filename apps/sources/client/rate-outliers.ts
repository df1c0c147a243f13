/** Finds the odd value among the same line of many machines, such as the one full disk. */
import { toTemplate } from '../../../protocol/sources/index.ts';

interface Line {
  readonly text: string;
  /** The number of machines that have it. */
  readonly count: number;
}

const numbersMax = 32;

/** For each line: how far its oddest number is from the median of lines like it, in mean absolute deviations. */
export function rateOutliers(lines: readonly Line[]): number[] {
  const rated = lines.map(({ text, count }) => ({
    count,
    template: toTemplate(text),
    numbers: (text.match(/\d{1,15}/g) ?? []).slice(0, numbersMax).map(Number),
    oddity: 0,
  }));

  for (const alike of Map.groupBy(rated, ({ template }) => template).values()) {
    for (let position = 0; position < numbersMax; position++) {
      const having = alike.filter(({ numbers }) => position < numbers.length);
      const values = having.flatMap(({ numbers, count }) => Array<number>(count).fill(numbers[position]!));
      const median = values.sort((a, b) => a - b)[Math.floor(values.length / 2)]!;
      const deviation = values.reduce((sum, value) => sum + Math.abs(value - median), 0) / values.length;
      if (deviation === 0) continue;
      for (const line of having) {
        line.oddity = Math.max(line.oddity, Math.abs(line.numbers[position]! - median) / deviation);
      }
    }
  }
  return rated.map(({ oddity }) => oddity);
}
