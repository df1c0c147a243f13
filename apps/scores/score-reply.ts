/** The one rule for whether a reply is right. */
import { meanOf } from '../../analysis/statistics.ts';
import { hasAnswer, holdsText, readFinalAnswer } from '../../protocol/selection/index.ts';
import type { EvalCase } from './cases.ts';

type Checks = Pick<EvalCase, 'ask' | 'answers' | 'options'> & Partial<EvalCase>;

/** CLINC has 150 intents. A large quiz repeats its answers too. */
const labelsMax = 200;

/** The share of its checks that a reply passes. `answers` must be in the final answer, because the reasoning may name several. */
export function scoreReply(
  { ask, options, answers, expect = [], avoid = [] }: Checks,
  reply: string,
): number {
  function isAnswer(answer: string): boolean {
    // Of a worked solution, only the number at its end counts.
    const result = answer.includes('\n') ? readFinalAnswer({ text: '' }, answer)?.number?.key : undefined;
    return reply === answer || hasAnswer({ text: ask, options }, reply, result ?? answer.trim());
  }

  const checks = [
    ...expect.map((words) => holdsText(reply, words)),
    ...avoid.map((words) => !holdsText(reply, words)),
    ...(answers.length > 0 ? [answers.some(isAnswer)] : []),
  ];
  return reply === '' ? 0 : meanOf(checks.map(Number));
}

export const isRight = (evalCase: Checks, reply: string) => scoreReply(evalCase, reply) === 1;

/**
 * Answers are labels if they are words, and most of them repeat. A reply must then end with a label, so "not spam"
 * does not count as "spam".
 */
export function findLabels(answers: readonly string[]): readonly string[] | undefined {
  const groups = groupSpellings(answers);
  const singleCount = groups.filter(({ length }) => length === 1).length;
  const areWords = groups.every(([answer]) => /\p{L}/u.test(answer!) && !answer!.includes('\n'));
  const areLabels = areWords && groups.length <= labelsMax && 2 * singleCount < answers.length;
  return areLabels ? groups.map(([first]) => first!).sort() : undefined;
}

/** The accuracy of always giving the most common answer, if one repeats. Each case has a list of right answers. */
export function findBaseline(cases: readonly (readonly string[])[]) {
  const distinct = cases.flatMap((answers) => groupSpellings(answers).map(([first]) => first!));
  const [common = []] = groupSpellings(distinct).sort((a, b) => b.length - a.length);
  return common.length > 1 ? { answer: common[0]!, accuracy: common.length / cases.length } : undefined;
}

/** Groups the answers that differ only in capitals, or in the spaces around them. */
function groupSpellings(answers: readonly string[]): string[][] {
  const trimmed = answers.map((answer) => answer.trim());
  return [...Map.groupBy(trimmed, (answer) => answer.toLowerCase()).values()];
}
