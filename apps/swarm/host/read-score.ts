/** Reads the score from a scorer's output. */
import { stripVTControlCharacters } from 'node:util';
import { oneLine } from '../../../protocol/fence.ts';

/** Digits inside a name, as in "p95", are no number. */
const numberPattern = /(?<![\w.])[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?/gi;

export const lastLineOf = (output: string) =>
  stripVTControlCharacters(output)
    .trim()
    .split(/[\r\n]/)
    .at(-1)!;

/** @throws Error unless the last line has exactly one number, because a guess could optimize the wrong one */
export function readScore(stdout: string): { readonly score: number; readonly label: string } {
  const line = lastLineOf(stdout);
  const numbers = line.match(numberPattern) ?? [];
  if (numbers.length === 1)
    return {
      score: Number(numbers[0]),
      label: line.replace(numberPattern, '#').replaceAll(/\s+/g, ' ').trim(),
    };
  throw new Error(
    `The last line of its stdout must have exactly one number, but is ${JSON.stringify(oneLine(line, 200))}.`,
  );
}
