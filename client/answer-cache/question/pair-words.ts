/** Gives the words and phrases of one question their counterparts in another, wherever they stand. */
import type { QuestionWord, ReadQuestion } from './read-question.ts';

/** Of two words in lower case, without endings. */
export type Synonyms = (one: string, other: string) => boolean;

/** Of the first question and of the second. */
export type Both<Value> = readonly [Value, Value];

export interface WordSpan {
  readonly from: number;
  readonly to: number;
}

export interface Counterparts {
  readonly spans: Both<WordSpan>;
  /** Why they belong together: the same word, or by which list. */
  readonly by: (typeof grounds)[number];
}

/** The surest first. */
const grounds = ['asking', 'word', 'grammar', 'saying', 'synonym'] as const;
const worth = { telling: 4, vague: 1, none: 0 } as const;

/** In everyday speech some are synonyms. Who asks for a figure means one of them. */
const termsOfArt =
  /^(average|median|mode|total|gross|net|profit|revenue|income|earnings|sales|turnover|margin|cost|price|value|rate|ratio|variance|deviation|first|last|next|left|right)$/;

/** No word is used twice. Pairs that account for more words go first. */
export function pairWords(questions: Both<ReadQuestion>, synonyms?: Synonyms): readonly Counterparts[] {
  const ranked = [...listByPhrase(questions), ...listByWord(questions, synonyms)]
    .map((pair) => {
      const words = wordsOfPair(questions, pair).flat();
      const gain = words.reduce((sum, word) => sum + worth[word.weight], 0);
      const [left, right] = pair.spans;
      const isAlike = (at: number, otherAt: number) =>
        Number(questions[0].words[at]?.text === questions[1].words[otherAt]?.text);
      const context = 2 * isAlike(left.to, right.to) + isAlike(left.from - 1, right.from - 1);
      return { pair, words, gain, likeness: isAlike(left.from, right.from), context };
    })
    .filter(({ gain }) => gain > 0)
    .sort(
      (a, b) =>
        b.gain - a.gain ||
        b.likeness - a.likeness ||
        grounds.indexOf(a.pair.by) - grounds.indexOf(b.pair.by) ||
        b.words.length - a.words.length ||
        b.context - a.context,
    );
  const used = new Set<QuestionWord>();
  const pairs: Counterparts[] = [];
  for (const { pair, words } of ranked) {
    if (words.some((word) => used.has(word))) continue;
    for (const word of words) used.add(word);
    pairs.push(pair);
  }
  return pairs.sort((a, b) => a.spans[0].from - b.spans[0].from);
}

export function wordsOfPair(
  [one, other]: Both<ReadQuestion>,
  { spans: [left, right] }: Counterparts,
): Both<readonly QuestionWord[]> {
  return [one.words.slice(left.from, left.to), other.words.slice(right.from, right.to)];
}

function* listByPhrase([one, other]: Both<ReadQuestion>): Generator<Counterparts> {
  for (const left of one.phrases)
    if (left.kind === 'asking' || left.kind === 'grammar' || left.kind === 'saying')
      for (const right of other.phrases)
        if (left.group === right.group) yield { spans: [left, right], by: left.kind };
}

function* listByWord([one, other]: Both<ReadQuestion>, synonyms?: Synonyms): Generator<Counterparts> {
  for (const [at, left] of one.words.entries())
    for (const [otherAt, right] of other.words.entries()) {
      const spans = (count: number, otherCount: number): Both<WordSpan> => [
        { from: at, to: at + count },
        { from: otherAt, to: otherAt + otherCount },
      ];
      if (isSameWord(left, right)) yield { spans: spans(1, 1), by: 'word' };
      else if (isJoined(left, right, other.words[otherAt + 1])) yield { spans: spans(1, 2), by: 'word' };
      else if (isJoined(right, left, one.words[at + 1])) yield { spans: spans(2, 1), by: 'word' };
      else if (
        [left, right].every(mayBeExchanged) &&
        left.bases.some((a) => right.bases.some((b) => synonyms?.(a, b)))
      )
        yield { spans: spans(1, 1), by: 'synonym' };
    }
}

/** "Williams" is not "William", and "May" is not "may". */
export function isSameWord(one: QuestionWord, other: QuestionWord): boolean {
  if (one.isName && other.isName && !/days?$/.test(one.text)) return one.text === other.text;
  if (one.isName !== other.isName && /^(may|will|can|who|it|us)$/.test(one.text) && one.link !== other.link)
    return false;
  return one.bases.some((base) => other.bases.includes(base));
}

/** "Pullups" and "pull ups". */
function isJoined(whole: QuestionWord, first: QuestionWord, second: QuestionWord | undefined): boolean {
  return (
    first.weight !== 'none' &&
    /^[a-z]+$/.test(whole.text) &&
    second?.bases.some((base) => whole.bases.includes(first.text + base)) === true
  );
}

function mayBeExchanged({ isName, weight, bases }: QuestionWord): boolean {
  return !isName && weight !== 'none' && !bases.some((base) => termsOfArt.test(base));
}
