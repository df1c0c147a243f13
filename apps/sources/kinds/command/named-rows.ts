/** A question that names a small source gets all its rows, which need not have any of the question's words. */
import type { SourceRecord } from '../../../../protocol/sources/index.ts';
import { stem } from '../../../../protocol/text/stem.ts';
import type { Found } from '../../scan/scan-inputs.ts';

/** As many records as a match returns of one group, and a text that a small LLM can still read. */
const smallMax = { records: 20, chars: 4_000 } as const;

const listStems = (text: string) => (text.toLowerCase().match(/[\p{L}\p{M}\d]+/gu) ?? []).map(stem);

export function isNamedIn(question: string, name: string): boolean {
  const asked = new Set(listStems(question));
  const own = listStems(name);
  return own.length > 0 && own.every((word) => asked.has(word));
}

/** `all` is the match of an empty text. The rows that `matched` lacks get the score 0. */
export function addNamedRows(matched: Found, { records: all }: Found): Found {
  const charCount = all.reduce((sum, { text }) => sum + text.length, 0);
  if (all.some(({ count = 1 }) => count > smallMax.records) || charCount > smallMax.chars) return matched;

  const isMatched = ({ line, place }: SourceRecord) =>
    matched.records.some((record) => record.line === line && record.place === place);
  const others = all.filter((record) => !isMatched(record));
  const records = [
    ...matched.records,
    ...others.map((record) => ({ ...record, score: 0, count: others.length })),
  ];
  return { ...matched, records: records.map((record) => ({ ...record, isNamed: true })) };
}
