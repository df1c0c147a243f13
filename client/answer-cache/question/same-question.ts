/**
 * Whether two questions ask the same. Nearness of whole sentences cannot tell: "the highest price in May" lies nearer to
 * "the lowest price in May" than to most of its own rewordings. So each telling word needs a counterpart, in any order,
 * and must keep its role. In doubt they differ, which costs only a job.
 */
import { isAboutAsker } from './lasting.ts';
import { type Both, isSameWord, pairWords, type Synonyms, wordsOfPair } from './pair-words.ts';
import { type QuestionWord, quoteAlike, type ReadQuestion } from './read-question.ts';
import { findChangedRole } from './same-roles.ts';
import { contrasts } from './small-words.ts';
import { isPlural } from './word-forms.ts';

export interface QuestionMatch {
  /** What makes them two questions; absent when they ask the same. */
  readonly difference?: string | undefined;
  /** The words that were taken for synonyms. */
  readonly exchanged: readonly Both<string>[];
}

export function compareQuestions(
  first: ReadQuestion,
  second: ReadQuestion,
  synonyms?: Synonyms,
): QuestionMatch {
  const [one, other] = [quoteAlike(first, second), quoteAlike(second, first)];
  if (one.text === other.text) return { exchanged: [] };
  if (one.material !== other.material) return { difference: 'quoted text', exchanged: [] };
  const questions = [one, other] as const;
  const pairs = pairWords(questions, synonyms);
  const paired = pairs.map((pair) => wordsOfPair(questions, pair));
  const exchanged = paired
    .filter((_, at) => pairs[at]!.by === 'saying' || pairs[at]!.by === 'synonym')
    .filter((both) => both.every((words) => words.length === 1 && words[0]!.weight === 'telling'))
    .map(([left, right]) => [left[0]!, right[0]!] as const)
    .filter((both) => !isSameWord(...both));
  return {
    difference:
      findSpareWords(questions, new Set(paired.flat(2))) ??
      findChangedRole(questions, pairs) ??
      findOtherKind(questions) ??
      findOtherNumber(questions, paired) ??
      findContrast(questions, exchanged),
    exchanged: exchanged.map(([left, right]) => [left.text, right.text]),
  };
}

function findSpareWords(
  questions: Both<ReadQuestion>,
  paired: ReadonlySet<QuestionWord>,
): string | undefined {
  if (paired.size === 0) return questions[0].said === questions[1].said ? undefined : 'all words';
  const spare = questions.map(({ words }) => {
    const sentenceOf = (word: QuestionWord) =>
      words.slice(0, words.indexOf(word)).findLastIndex(({ text }) => text === ',');
    const isRepeated = (word: QuestionWord) =>
      /^[a-z]{3,}$/.test(word.text) &&
      word.text !== 'not' &&
      words.some((one) => paired.has(one) && sentenceOf(one) !== sentenceOf(word) && isSameWord(one, word));
    return words.filter((word) => word.weight !== 'none' && !paired.has(word) && !isRepeated(word));
  });
  // Of a short question each word tells: "What are records made of?"
  const isShort =
    [...paired].filter(({ weight }) => weight === 'telling').length < 4 ||
    questions.some(({ said }) => said.startsWith('meant'));
  const isSame =
    spare.flat().every(({ weight, text }) => weight === 'vague' && (!isShort || text === 'all')) &&
    spare.some(({ length }) => length === 0);
  return isSame ? undefined : describeWords(spare);
}

function describeWords([then = [], now = []]: readonly (readonly QuestionWord[])[]): string {
  const quote = (words: readonly QuestionWord[]) => `"${words.map(({ text }) => text).join(', ')}"`;
  if (then.length === 0) return `${quote(now)} (only now)`;
  return now.length === 0 ? `${quote(then)} (only then)` : `${quote(then)} (then) and ${quote(now)} (now)`;
}

function findOtherKind(questions: Both<ReadQuestion>): string | undefined {
  const [one, other] = questions;
  if (one.isYesOrNo !== other.isYesOrNo) return 'the kind of question';
  if (one.tense && other.tense && one.tense !== other.tense) return 'tense';
  const isOnlyIn = (form: RegExp, a: ReadQuestion, b: ReadQuestion) =>
    form.test(a.said) && !form.test(b.said);
  if (
    contrasts.some(
      (row) =>
        row.some((form) => isOnlyIn(form, one, other)) && row.some((form) => isOnlyIn(form, other, one)),
    )
  )
    return 'who or what is meant';
  // Advice is the same for "my tap" and "a tap"; a fact is not the same for "my orders" and "the orders".
  const isAdvice = questions.some(({ said }) =>
    /\b(how to|why|should|can i|do i(?! have| owe)|write|draft|make|suggest)\b/.test(said),
  );
  return !isAdvice && isAboutAsker(one.text) !== isAboutAsker(other.text) ? 'whose it is' : undefined;
}

/** "The largest cities" are more than "the largest city". */
function findOtherNumber(
  questions: Both<ReadQuestion>,
  paired: readonly Both<readonly QuestionWord[]>[],
): string | undefined {
  const counts = /\b(\w{3,}est|best|most|least|worst|top|first|last|write|draft|compose|draw|suggest)\b/;
  if (!questions.some(({ said }) => counts.test(said))) return undefined;
  const isVerb = (word: QuestionWord) =>
    questions.some(({ words }) => /^(that|to|who)$/.test(words[words.indexOf(word) - 1]?.text ?? ''));
  return paired.some(
    ([[left, more], [right, otherMore]]) =>
      !more &&
      !otherMore &&
      isPlural(left!.text) !== isPlural(right!.text) &&
      [left!, right!].every(
        (word) =>
          word.link === '' &&
          word.weight === 'telling' &&
          !isVerb(word) &&
          !/(ing|ed|^ways?)$/.test(word.text),
      ),
  )
    ? 'one or several'
    : undefined;
}

/** "Is a turtle a tortoise?" and "Define big" are about the very word. */
function findContrast(
  questions: Both<ReadQuestion>,
  exchanged: readonly Both<QuestionWord>[],
): string | undefined {
  const isAboutWord = questions.every(({ said }) =>
    /\b(define|meant|meaning|definition|(stand|short) for|called|named)\b/.test(said),
  );
  const pair = exchanged.find(
    (both) =>
      isAboutWord ||
      questions.some(({ words }) => both.every((one) => words.some((word) => isSameWord(word, one)))),
  );
  return pair && describeWords(pair.map((word) => [word]));
}
