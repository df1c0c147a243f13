/** Chooses where to start if no text covers the question, as when it is asked in other words. */
import type { Evidence } from '../../../protocol/job/messages.ts';
import type { SourceRecord } from '../../../protocol/sources/index.ts';
import { isLongDocument } from './find.ts';
import { focusOn, noteCharsMax } from './list-clues.ts';
import { listTerms } from './match-clue.ts';
import { weighQuestion } from './weigh-question.ts';

export interface Match {
  readonly text: string;
  readonly owner?: string | undefined;
  readonly passage?: Evidence;
  readonly record?: SourceRecord;
}

const factors = { bulk: 0.45, besideBulk: 0.75, sameWords: 0.85 } as const;
/** One shared word says more about a short text. */
const lengthExponent = 0.1;
const shareOfBestMin = 0.7;

/** Manuals, diffs and large tables have a few words of any question. */
export function isBulk({ passage, record, text }: Match): boolean {
  if (passage !== undefined) return isLongDocument(passage);
  return !record!.isLog && (text.length > noteCharsMax || (record!.count ?? 1) > 1);
}

/** The best first. Short notes and lone records come before bulk, and only they decide how rare a word is. */
export function chooseNearest<One extends Match & { readonly cover: number }>(
  question: string,
  matches: readonly One[],
): One[] {
  const terms = listTerms(question);
  const shortTexts = matches.filter((match) => !isBulk(match)).map(({ text }) => text);
  const weights = weighQuestion(question, shortTexts);
  const byOwner = Map.groupBy(matches, ({ owner }) => owner);

  function rate(candidate: One): number {
    const part = candidate.passage ? focusOn(candidate.text, undefined, terms, false) : candidate.text;
    const lengthFactor = (part.match(/\p{L}{2,}/gu)?.length ?? 1) ** -lengthExponent;
    if (isBulk(candidate)) return candidate.cover * lengthFactor * factors.bulk;

    const own = byOwner.get(candidate.owner)!;
    const isBesideBulk = 2 * own.filter(isBulk).length >= own.length;
    return weights.cover(part) * lengthFactor * (isBesideBulk ? factors.besideBulk : 1);
  }
  const rated = matches.map((match) => ({ match, rating: rate(match) })).sort((a, b) => b.rating - a.rating);

  // Nobody knows which word matters, so demote matches that share the same words, and each word gets its
  // turn.
  for (const alike of Map.groupBy(rated, ({ match }) => weights.listShared(match.text).join()).values()) {
    for (const [turn, entry] of alike.entries()) entry.rating *= factors.sameWords ** turn;
  }
  rated.sort((a, b) => b.rating - a.rating);
  return rated.filter(({ rating }) => rating >= shareOfBestMin * rated[0]!.rating).map(({ match }) => match);
}
