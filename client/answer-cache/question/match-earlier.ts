/** Compares a new question with earlier ones: which ask the same, and which may. */
import { type TextSimilarity, wordSimilarity } from '../../../protocol/attention/index.ts';
import { isPutAsQuestion } from './lasting.ts';
import type { Synonyms } from './pair-words.ts';
import { type ReadQuestion, readQuestion, rewordedCharsMax } from './read-question.ts';
import { compareQuestions, type QuestionMatch } from './same-question.ts';

/** Chosen on model-written rewordings: a lower one finds few more of them, and many more questions on other matters. */
const similarMin = 0.5;
/** How far one may lie behind the nearest. Judgement. */
const behindMax = 0.15;

export interface MatcherInit {
  readonly synonyms?: Synonyms | undefined;
  readonly hasFiles?: boolean;
  /** The asker says that it asks for knowledge, however it is put. */
  readonly isQuestion?: boolean | undefined;
}

/** What may be an order is not the same even as itself: it is to be done again. */
export function createMatcher(
  question: string,
  { synonyms, hasFiles = false, isQuestion = false }: MatcherInit = {},
): (earlier: string) => QuestionMatch {
  const asked = readQuestion(question, hasFiles);
  return (text) => {
    const earlier = readQuestion(text, hasFiles);
    const match = compareQuestions(earlier, asked, synonyms);
    if (
      match.difference !== undefined ||
      isQuestion ||
      (isInquiry(asked, earlier) && isInquiry(earlier, asked))
    )
      return match;
    return { ...match, difference: 'nothing, but may be an order to do something' };
  };
}

/** "Hotel limit" is short for "What is the hotel limit?". "Open tickets" may be an order, although "Which tickets are open?" is none. */
function isInquiry(one: ReadQuestion, sameAs: ReadQuestion): boolean {
  if (isPutAsQuestion(one.text)) return true;
  if (/^\S+($| (the|all|my|our|this|these) )/.test(one.said)) return false;
  return /^(what (is|was) (the|our)(?! \w+ed )|how|why|when|where|write|draft|suggest) /.test(sameAs.said);
}

/** The earlier questions that are near enough to be shown to the asker, the nearest first. */
export function listSimilar(
  question: string,
  earlier: readonly string[],
  similarity: TextSimilarity = wordSimilarity,
): readonly string[] {
  if (question.length > rewordedCharsMax) return [];
  return earlier
    .filter((text) => text.length <= rewordedCharsMax)
    .map((text) => ({ text, nearness: similarity(question, text) }))
    .filter(({ nearness }) => nearness >= similarMin)
    .sort((a, b) => b.nearness - a.nearness)
    .filter(({ nearness }, _, [nearest]) => nearness >= nearest!.nearness - behindMax)
    .map(({ text }) => text);
}
