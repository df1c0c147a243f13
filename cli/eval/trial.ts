/** Two agents, such as two versions of one file, do the same jobs: which answers better? */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod';
import { checkAttachments, upload } from '../../agents/files/attachments.ts';
import { type Agent, ask, composeAnswer, rateAnswer } from '../../client/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { meanOf, wilsonInterval } from '../../sim/scenario/statistics.ts';

const texts = z.preprocess((said) => [said ?? []].flat(), z.array(z.string().min(1)));
const casesSchema = z
  .array(
    z
      .strictObject({
        ask: z.string().min(1),
        attach: texts.default([]),
        expect: texts.default([]),
        avoid: texts.default([]),
      })
      .refine((one) => one.expect.length + one.avoid.length > 0, 'needs expect or avoid'),
  )
  .min(1);

export type TrialCase = z.infer<typeof casesSchema>[number];

/** @throws AmpError AMP-1502 with the place of what is wrong, or for a file that cannot be attached. */
export function readCases(file: string): readonly TrialCase[] {
  let cases: TrialCase[];
  try {
    // Every value is text: "1.50" stays as it is written.
    cases = casesSchema.parse(parse(decodeSavedText(readFileSync(file)), { schema: 'failsafe' }));
  } catch (cause) {
    const what = cause instanceof z.ZodError ? z.prettifyError(cause) : String(cause);
    throw new AmpError(
      'AMP-1502',
      `${file} must be a list of "- { ask: …, expect: … }": ${what.replace(/\s+/g, ' ').slice(0, 300)}`,
      { file },
      cause,
    );
  }
  const placed = cases.map((one) => ({
    ...one,
    attach: one.attach.map((path) => resolve(dirname(file), path)),
  }));
  for (const one of placed) checkAttachments(one.attach);
  return placed;
}

/** The share of the case's checks that the answer passes; 0 without a whole answer. The mesh learns it too. */
export async function scoreCase(
  agent: Agent,
  only: readonly Did[],
  one: TrialCase,
  onProblem: (problem: string) => void,
): Promise<number> {
  const files = await Promise.all(checkAttachments(one.attach).map((file) => upload(agent, file)));
  try {
    const result = await ask(agent, { query: one.ask, files, only, offerWindowMs: 0, quietMs: 200 });
    const { text, open } = composeAnswer(result);
    const checks = [
      ...one.expect.map((words) => holds(text, words)),
      ...one.avoid.map((words) => !holds(text, words)),
    ];
    if (result.end !== 'complete') onProblem(`${result.end}. ${open.join(' ')}`);
    const score = result.end === 'complete' ? meanOf(checks.map(Number)) : 0;
    await rateAnswer(agent, result, score);
    return score;
  } catch (error) {
    if (!(error instanceof AmpError) || error.code !== 'AMP-1406') throw error;
    onProblem(error.what);
    return 0;
  }
}

/** As whole words, in any case: "142" does not hold "42". */
function holds(text: string, words: string): boolean {
  const escaped = words.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return new RegExp(`(?<![\\p{Script=Latin}\\d])${escaped}(?![\\p{Script=Latin}\\d])`, 'iu').test(text);
}

/** Five wins of five come by chance once in sixteen trials, which Wilson's interval does not see. */
const differingMin = 6;

/** By the cases in which they differ: the share that the second wins, with its 95 % interval. */
export function judgeTrial(pairs: readonly (readonly [number, number])[]) {
  const wins = [pairs.filter(([a, b]) => a > b).length, pairs.filter(([a, b]) => b > a).length] as const;
  const count = wins[0] + wins[1];
  const interval = count === 0 ? { low: 0, high: 1 } : wilsonInterval(wins[1] / count, count);
  const isClear = count >= differingMin && (interval.low > 0.5 || interval.high < 0.5);
  const means = [meanOf(pairs.map(([a]) => a)), meanOf(pairs.map(([, b]) => b))] as const;
  return { means, wins, interval, better: isClear ? Number(wins[1] > wins[0]) : undefined };
}
