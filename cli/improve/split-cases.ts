/** Divides cases into the parts for proposing, choosing and judging instructions. */
import { hash } from 'node:crypto';
import type { EvalCase } from '../../apps/scores/index.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface CaseSplit {
  /** The only cases that the proposer reads. */
  readonly training: readonly EvalCase[];
  /** These cases choose among the candidates. */
  readonly validation: readonly EvalCase[];
  /** These cases judge the winner, once. */
  readonly test: readonly EvalCase[];
}

/** A verdict needs six test cases in which the versions differ, and 40 % of 15 cases are six. */
const casesMin = 15;
const trainingShare = 0.3;
const testShare = 0.4;

export const normalizeQuestion = (text: string) => text.normalize().toLowerCase().replace(/\s+/g, ' ').trim();

/**
 * Orders the cases by a hash of their input, so a later run has the same parts, and added cases move few others.
 * A repeated case counts once, because its copy would be no independent evidence.
 * @throws AmpError AMP-1502 for too few cases
 */
export function splitCases(cases: readonly EvalCase[]): CaseSplit {
  const questionOf = ({ ask, facts }: EvalCase) =>
    hash('sha256', JSON.stringify([normalizeQuestion(ask), facts]));
  const distinct = new Map(
    cases.map((example) => [`${questionOf(example)} ${example.attach.join('\n')}`, example]),
  );
  const ordered = [...distinct.keys()].sort().map((key) => distinct.get(key)!);
  if (ordered.length < casesMin) {
    throw new AmpError(
      'AMP-1502',
      `There are ${ordered.length} different cases, but no gain can be shown with fewer than ${casesMin}. Write 50 or more if you can.`,
    );
  }
  const trainingEnd = Math.round(ordered.length * trainingShare);
  const testStart = ordered.length - Math.round(ordered.length * testShare);
  return {
    training: ordered.slice(0, trainingEnd),
    validation: ordered.slice(trainingEnd, testStart),
    test: ordered.slice(testStart),
  };
}
