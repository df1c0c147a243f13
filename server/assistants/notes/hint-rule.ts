/** When a note matches clearly enough for a hint. The thresholds were chosen on duplicate bug reports of GitBugs. */
import { countTerms } from '../../../apps/documents/host/search/count-terms.ts';

/** Among many notes, some note always scores well. So the best must lead the second by this much. */
export const leadMin = 0.16;
/** Among few notes there may be no second, so it counts as at least this. */
const secondScoreMin = 0.25;
/** If a query has fewer content words than this, some note has them all by chance. */
const termsMin = 5;
const queryChars = 500;

export const isSubstantial = (text: string) => countTerms(text).size >= termsMin;

/** How far the best of these notes is ahead. They must be sorted, and hold no copies. */
export function measureLead([best, second]: readonly { readonly score: number }[]): number {
  return (best?.score ?? 0) - Math.max(second?.score ?? 0, secondScoreMin);
}

/** Programs report an error at the end or the start of their output. Stack frames and folders differ between machines. */
export function listQueries(output: string): readonly string[] {
  const lines = output
    .split('\n')
    .filter((line) => !/^\s+(at .*(:\d+|\))( \{)?$|File ".*", line \d+)/.test(line))
    // Removes the folders of absolute paths, so that `/srv/shop/app.ts` becomes `app.ts`.
    .map((line) => line.replaceAll(/(?<![\w:/.])(?:file:\/\/)?\/(?:[\w.@-]+\/)+/g, '').trim());
  const text = [...new Set(lines)].join('\n').trim();

  const ends = [text.slice(-queryChars), text.slice(0, queryChars)];
  return [...new Set(ends)].map((end) => end.toWellFormed()).filter(isSubstantial);
}
