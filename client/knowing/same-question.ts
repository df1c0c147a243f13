/**
 * Whether two questions ask the same. Nearness of whole sentences cannot tell: "the highest price in May" lies nearer to
 * "the lowest price in May" than to most of its own rewordings. So both are turned into their plainer forms, and in one
 * pair of those each word must have its counterpart at the same place. In doubt they differ, which costs only a job.
 */
import { anyOf } from './lasting.ts';
import { compareWords, isPastForm, type Synonyms, type WordRules } from './same-word.ts';
import { compoundings, trims, turns } from './turns.ts';
import { wordings, wordingWordsMax } from './wordings.ts';

/** A longer request holds material beside the question. Judgement. */
export const rewordedCharsMax = 400;
const readingsMax = 96;
/** The request is about its own words: unless quotes or a colon say which, none may be exchanged. */
const aboutWords =
  anyOf(`translate translation spell spelled rewrite rephrase proofread correct grammar rhymes? anagram pronounced?
  synonyms? antonym opposite words? letters characters syllables plural etymology sentence phrase regex say means meaning define definition called named titled
  in\\s(english|french|german|spanish|italian|portuguese|dutch|latin|russian|arabic|chinese|japanese)`);
const quoted = /"[^"]*"|[“„«][^”“»]*[”“»]|`[^`]*`|(?<=^|\s)['‘].*['’](?!\p{L})|(?::\s|\n).*/gsu;

interface Reading {
  readonly terms: readonly string[];
  readonly isCompounded?: boolean;
}

export interface ReadQuestion {
  readonly readings: readonly Reading[];
  /** What stands in quotes or behind a colon. */
  readonly material: string;
  readonly tense: 'past' | 'present' | undefined;
  readonly text: string;
}

/** The pairs of words that were taken for synonyms; `undefined` when the questions differ. */
export function matchQuestions(
  one: ReadQuestion,
  other: ReadQuestion,
  synonyms?: Synonyms,
): readonly (readonly [string, string])[] | undefined {
  if (one.text === other.text) return [];
  if (one.material !== other.material || (one.tense && other.tense && one.tense !== other.tense))
    return undefined;
  const both = `${one.text} ${other.text}`;
  const rules: WordRules = {
    // "Is a turtle a tortoise?" is about the very difference.
    synonyms: (a, b) =>
      synonyms?.(a, b) === true &&
      ![one, other].some(({ text }) => anyOf(`${a}s?`).test(text) && anyOf(`${b}s?`).test(text)),
    isNumberKept:
      /\b(\w+est|most|least|worst|top|first|last|write|draft|compose|draw|(name|me|list|find|show|suggest) an?)\b/i.test(
        both,
      ),
    hasDid: /\bdid\b/i.test(one.text) !== /\bdid\b/i.test(other.text),
  };
  // Who types no capital at all writes names small too. Units keep their case: mW and MW, Mb and MB.
  const isCaseFree = [one, other].some(({ text }) => !/\p{Lu}/u.test(text));
  const fold = (word: string) =>
    (isCaseFree || /^[A-Z]{3,}$/.test(word)) && !/^\d*([MP].|M(Wh|Hz|Pa)|.B(ps|\/s)?)$|\./.test(word)
      ? word.toLowerCase()
      : word;
  // In "What does inflation cause?" the last word is a verb, and no compound for "the cause of inflation".
  const [hasLeftVerb, hasRightVerb] = [one, other].map(({ text }) =>
    /\b(do(?! you know)|does|did)\b/i.test(text),
  );
  for (const left of one.readings)
    for (const right of other.readings) {
      if (left.terms.length !== right.terms.length || (left.isCompounded && right.isCompounded)) continue;
      if (hasLeftVerb !== hasRightVerb && (hasLeftVerb ? right : left).isCompounded) continue;
      const exchanged = matchTerms(left.terms, right.terms, rules, fold);
      if (exchanged !== undefined) return exchanged;
    }
  return undefined;
}

function matchTerms(
  left: readonly string[],
  right: readonly string[],
  rules: WordRules,
  fold: (word: string) => string,
): [string, string][] | undefined {
  const exchanged: [string, string][] = [];
  let jointCount = 0;
  for (const [at, word] of left.entries()) {
    const other = right[at]!;
    // Two exchanged joints may turn a direction round.
    if (fold(word) === fold(other) || (isSameJoint(word, other, left[at + 1]) && ++jointCount === 1))
      continue;
    const kinship = compareWords(word, other, rules);
    if (kinship === undefined) return undefined;
    if (kinship === 'synonym') exchanged.push([word, other]);
  }
  return exchanged;
}

/** "Sales of May" are "sales in May"; "in 5 days" is not "for 5 days". */
function isSameJoint(one: string, other: string, next = ''): boolean {
  return (
    /^(in of|for of|at of|at in|for in)$/.test([one, other].sort().join(' ')) && /^(\p{L}|\d{4}$)/u.test(next)
  );
}

/** A file does not change: what "was" in it "is" in it. */
export function readQuestion(question: string, hasFiles = false): ReadQuestion {
  const text = question.normalize('NFC').trim();
  if (text.length > rewordedCharsMax) return { text, material: text, readings: [], tense: undefined };
  const marked = text.replace(
    /^(?:what does (.+) mean|(?:what(?: is|['’]s) the (?:meaning|definition) of|define) (.+?))[?.]?$/i,
    'define "$1$2"',
  );
  const material = marked.match(quoted) ?? [];
  const words = marked
    .replace(quoted, ' ¶ ')
    .split(/(?<=\p{L}[.?!])\s+/u)
    .flatMap(splitSentence);
  const isLiteral = material.length === 0 && aboutWords.test(text);
  const readings = isLiteral ? [{ terms: [words.join(' ')] }] : listReadings(words);
  return {
    text,
    material: JSON.stringify(material),
    readings,
    tense: hasFiles ? undefined : readTense(words),
  };
}

/** None where it says nothing: in an order, beside a year, and of who made a work. */
function readTense(words: readonly string[]): ReadQuestion['tense'] {
  const said = words.join(' ').replace('do you know', '');
  if (/\b(in \d{4}|(author|writer|inventor|founder|painter|composer|creator) of)\b/.test(said))
    return undefined;
  if (/\b(was|were|did|had)(nt)?\b/.test(said)) return 'past';
  if (/\b(is|are|do|does|has|have|whats|whos|wheres)(nt)?\b/.test(said)) return 'present';
  if (!/^(who|what|which)\b/.test(said)) return undefined;
  return words.some(isPastForm) ? 'past' : 'present';
}

function listReadings(words: readonly string[]): readonly Reading[] {
  // "Is the pump broken?" wants a yes or no, "Which pump is broken?" does not.
  const isYesOrNo =
    /^(is|are|was|were|does|did|do(?! you know)|has|have|had|(can|could|will|would)(?! you)|should|must|may)(nt)?\b(?! anything| there (anything|(any )?(outliers|anomalies)))/.test(
      words.join(' '),
    );
  const terms = [...(isYesOrNo ? ['yes/no', 'if'] : []), ...readTerms(words)].join(' ');
  const readings = new Set([trims.reduce((said, [form, plainer]) => said.replace(form, plainer), terms)]);
  for (const reading of readings)
    for (const [form, plainer] of turns)
      if (readings.size < readingsMax) readings.add(reading.replace(form, plainer));
  readings.delete('');
  // "Be" says something only before a verb or a thing: "who was paid" is not "who paid".
  const split = (reading: string) => reading.replace(/ be(?= (in|on|at|per|above|below) |$)/g, '').split(' ');
  const compounded = new Set(
    [...readings].flatMap((one) => compoundings.map(([form, plainer]) => one.replace(form, plainer))),
  );
  return [...new Set([...readings, ...compounded])].map((one) => ({
    terms: split(one),
    isCompounded: !readings.has(one),
  }));
}

function readTerms(words: readonly string[]): string[] {
  const terms: string[] = [];
  for (let at = 0; at < words.length; ) {
    let count = Math.min(wordingWordsMax, words.length - at);
    const wording = () => words.slice(at, at + count).join(' ');
    while (count > 1 && !wordings.has(wording())) count--;
    // No article: "vitamin a", "a + b", "plan a in May".
    const isLetter = wording() === 'a' && /^(\W.*|in|of|and|or|is|per|few|)$/.test(words[at + 1] ?? '');
    // "Name a cat" wants an example, "What is a cat?" does not.
    if (/^(name|find|list|me|show) an?$/.test(`${words[at - 1]} ${wording()}`)) terms.push('one');
    const term = isLetter ? 'a' : wordings.get(wording());
    if (term !== '-') terms.push(term ?? wording());
    at += count;
  }
  return terms;
}

/** Words and signs. A capital inside a sentence stays, so that no name is taken for a word: "Max", "The Who". */
function splitSentence(sentence: string): string[] {
  const plain = sentence
    .replace(/(\?|\.|(?<=\p{L}{2})!)+$/u, '')
    .replace(/^\p{Lu}(?=\p{Ll})|\bI(?=['’]d| \p{Ll})/gu, (letter) => letter.toLowerCase())
    .replace(/^((?:in|for|per|on) [^,]+), (.+)$/, '$2 $1')
    .replace(/\b(what|who|where|how|when)['’]s\b/g, '$1 is')
    .replace(/(?<=\p{L})['’]s\b|(?<=s)['’](?= )|(?<=\p{L})['’](?=\p{L})|,(?= please)|(?<=please),/gu, '');
  return plain.match(/[\p{L}\p{M}\p{N}_]+(?:[-./][\p{L}\p{N}_]+)*|\S/gu) ?? [];
}
