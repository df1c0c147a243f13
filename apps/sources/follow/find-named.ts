/** The rows of the small sources that a question names. They are shown, but displace no match and lead nowhere. */
import { citeRecords, type SourceAnswer } from '../client/index.ts';
import type { Find } from './find.ts';

export const hasNamedRows = ({ records }: SourceAnswer) => records.some(({ isNamed }) => isNamed);

/** The source's name counts as a part of its rows. */
export const describeNamed = ({ name, records }: SourceAnswer) =>
  [name.replaceAll(/[-_/]/g, ' '), ...records.map(({ text }) => text)].join('\n');

/** Leaves out the rows that are shown anyway. */
export function findNamed(answer: SourceAnswer, shown: readonly Find[]): Find[] {
  const known = new Set(shown.filter(({ fact }) => fact.by === answer.name).flatMap(({ parts }) => parts));
  const records = answer.records
    .filter(({ text }) => !known.has(text))
    .sort((a, b) => (a.line ?? 0) - (b.line ?? 0));
  if (records.length === 0) return [];

  const parts = records.map(({ text }) => text);
  return [{ fact: citeRecords(answer, records, records.length), clues: [], parts, focus: 1 }];
}
