/** Collects the records that have the most words of a text. */

import { isInWindow, type TimeWindow } from '../../../../protocol/sources/index.ts';
import { weightOf } from '../../../../protocol/text/common-words.ts';
import { stem } from '../../../../protocol/text/stem.ts';
import { blankCredentials, type MaskInit } from '../../../masking/credentials.ts';
import { unmaskFor } from '../rows.ts';
import { type Collector, type Entry, extendSpan, type Span, toMatchedText, toRecord } from '../scan.ts';

const termsMax = 24;
const scoreMin = 0.25;
const groupsMax = { kept: 2_000, returned: 4 } as const;
/** The last records of a group that are returned. */
const shownMax = 20;
const bytesMax = 64 * 2 ** 20;

/** Returns the words of `query` as prefixes, and a function that gives the weighted share of them that a text has. */
export function createWordMatcher(query: string) {
  const words = new Set(query.toLowerCase().match(/[\p{L}\p{M}\d]{3,}|\p{sc=Han}{2}/gu));
  const terms = [...words]
    .filter((word) => weightOf(word) > 0)
    .slice(0, termsMax)
    .map((word) => {
      const prefix = word.startsWith(stem(word))
        ? stem(word)
        : word.slice(0, Math.max(3, stem(word).length - 1));
      // A number matches only whole, and a word also inside a name such as `readTimeout`.
      const pattern = /\d/.test(word)
        ? String.raw`(?<![a-z\d]|\d[.,])${word}(?![a-z\d])`
        : `(?<![a-z])${prefix}`;
      return { prefix, pattern: new RegExp(pattern, 'i'), weight: /\d/.test(word) ? 1 : weightOf(word) };
    });
  const total = terms.reduce((sum, { weight }) => sum + weight, 0);

  function score(text: string): { readonly share: number; readonly key: string } {
    if (query.trim() === '') return { share: 1, key: '' };
    // `retryCount` becomes `retry Count`.
    const split = text.replaceAll(/(?<=[A-Za-z])(?=[A-Z][a-z])/g, ' ');
    const found = terms.filter(({ pattern }) => pattern.test(text) || pattern.test(split));
    const weight = found.reduce((sum, term) => sum + term.weight, 0);
    return { share: total === 0 ? 0 : weight / total, key: found.map(({ prefix }) => prefix).join(' ') };
  }

  return { prefixes: query.trim() === '' ? undefined : terms.map(({ prefix }) => prefix), score };
}

/** Records of one file that have the same words form a group, and `count` is its size. */
export function collectMatch(query: string, window: TimeWindow, init: MaskInit = {}): Collector {
  const matcher = createWordMatcher(query);
  const groups = new Map<
    string,
    Span & { readonly score: number; readonly entries: Entry[]; count: number }
  >();
  const rank = () => [...groups].sort(([, a], [, b]) => b.score - a.score || a.count - b.count);

  return {
    needles: matcher.prefixes,
    bytesMax,
    pastBytes: 0,
    begin: (_, isBeforeWindow) => !isBeforeWindow,
    add(entry) {
      if (entry.at !== undefined && !isInWindow(entry.at, window)) return;
      const text = toMatchedText(entry);
      if (matcher.score(text).share < scoreMin) return;
      // Score the text without its credentials, or the ranking would reveal a password a few letters at a
      // time.
      const { share, key: words } = matcher.score(
        query === '' ? '' : blankCredentials(text, unmaskFor(entry, init)),
      );
      if (share < scoreMin) return;

      const key = `${words}\n${entry.file}\n${entry.table}`;
      const group = groups.get(key) ?? { score: share, entries: [], count: 0 };
      groups.set(key, group);
      group.count += 1;
      extendSpan(group, entry);
      group.entries.push(entry);
      if (group.entries.length > shownMax) group.entries.sort(byTime).shift();
      if (groups.size > groupsMax.kept) {
        for (const [weak] of rank().slice(groupsMax.kept / 2)) groups.delete(weak);
      }
    },
    finish(notify) {
      const shown = rank().map(([, group]) => group);
      const dropped = shown.splice(groupsMax.returned).filter(({ score }) => score === 1);
      const names = dropped.map(({ entries: [first] }) => first!.table ?? first!.file);
      if (names.length > 0) notify(`These match too, and are not shown: ${names.join(', ')}.`, 'cut');

      return shown.flatMap(({ score, entries, count, firstAt, lastAt }) =>
        entries
          .sort(byTime)
          .map((entry) => ({ ...toRecord(entry), score, count, ...(count > 1 && { firstAt, lastAt }) })),
      );
    },
  };
}

const byTime = (a: Entry, b: Entry) => (a.at ?? 0) - (b.at ?? 0);
