/** Compares a new question with earlier ones: which ask the same, and which may. */
import { type TextSimilarity, wordSimilarity } from '../../../protocol/attention/index.ts';
import { isPutAsQuestion } from './lasting.ts';
import type { Synonyms } from './pair-words.ts';
import { type ReadQuestion, readQuestion, rewordedCharsMax } from './read-question.ts';
import { compareQuestions, type QuestionMatch } from './same-question.ts';

/** Chosen on model-written rewordings: a lower one finds few more of them, and many more questions on other matters. */
const similarMin = 0.5;

export function createMatcher(
  question: string,
  {
    synonyms,
    hasFiles = false,
  }: { readonly synonyms?: Synonyms | undefined; readonly hasFiles?: boolean } = {},
): (earlier: string) => QuestionMatch {
  const asked = readQuestion(question, hasFiles);
  const isQuestion = isPutAsQuestion(question);
  return (text) => {
    const earlier = readQuestion(text, hasFiles);
    const match = compareQuestions(earlier, asked, synonyms);
    const mayBeDeed = !isQuestion && !isShortFor(earlier, asked);
    return mayBeDeed ? { ...match, difference: match.difference ?? 'the kind of question' } : match;
  };
}

/** "Capital of Peru" is short for a question. "Open tickets" may be an order, although "Which tickets are open?" is none. */
function isShortFor(earlier: ReadQuestion, asked: ReadQuestion): boolean {
  if (/^(\d|\S+ (of|vs) )/.test(asked.said)) return true;
  if (/^\S+($| (the|all|my|our|this|these) )/.test(asked.said)) return false;
  return /^(what (is|was) (the|our)(?! \w+ed )|how|why|when|where|write|draft|suggest) /.test(earlier.said);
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
    .map(({ text }) => text);
}
