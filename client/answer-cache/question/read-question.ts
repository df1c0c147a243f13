/** What each word of an English question weighs, and what role it has. */
import { anyOf } from './lasting.ts';
import { findPhrases, type Phrase } from './phrases.ts';
import { links, tellingLinks, weightsByPlace } from './small-words.ts';
import { splitWords } from './split-words.ts';
import { isPastForm, listBases } from './word-forms.ts';

export interface QuestionWord {
  /** In lower case, unless it is a unit such as MW. */
  readonly text: string;
  readonly bases: readonly string[];
  readonly isName: boolean;
  /** A telling word must have a counterpart in the other question. */
  weight: 'telling' | 'vague' | 'none';
  /** The preposition that it stands behind; empty for none. */
  link: string;
  /** Counts up at each comma, "and" and "or". */
  clause: number;
}

export interface ReadQuestion {
  readonly text: string;
  /** What stands in quotes or behind a colon. It has to be the same, letter for letter. */
  readonly material: string;
  readonly words: readonly QuestionWord[];
  /** The words, joined by spaces. */
  readonly said: string;
  readonly phrases: readonly Phrase[];
  readonly isYesOrNo: boolean;
  readonly tense: 'past' | 'present' | undefined;
}

/** A longer request holds material beside the question. Judgement. */
export const rewordedCharsMax = 400;

const quoted = /"[^"]*"|[“„«][^”“»]*[”“»]|`[^`]*`|(?<=^|\s)['‘].*['’](?!\p{L})|(?::\s|\n).*/gsu;
/** Before a colon stands a remark, and behind it the question: no text to work on. */
const label = /^((?:\w+ )?question|quick one|bottom line|hi|hello|help): /i;
/** The request is about its own words: unless quotes say which, none may be exchanged or left out. */
const aboutWords =
  anyOf(`(translate|rewrite|rephrase|proofread)(?!\\s(this|these|my|our|the\\sattached)) spell spelled grammatical(ly)? rhymes? anagram pronounced?
  synonyms? antonym opposite\\sof the\\s(word|phrase) many\\s(letters|syllables) plural etymology how\\s(do\\syou|do\\si|to)\\ssay titled
  is\\s.*\\sin\\s(english|french|german|spanish|italian|portuguese|dutch|latin|russian|arabic|chinese|japanese)(?!\\s\\w)`);

const figure =
  '(?=(total |average )?(revenue|profit|sales|income|price|value|amount|salary|score|costs?|margin|churn|spend|rate|growth|population|share|turnover)\\b)';

/** Phrases whose parts stand apart, or whose sense hangs on their place, and how they are read. */
const idioms: readonly (readonly [RegExp, string])[] = [
  [/\bwhat (?:does|do|is(?! the )) (?:the term )?([^,]+) mean\b/, 'define $1'],
  [/\bwhat (?:the term )?([^,]+) means\b/, 'define $1'],
  [
    /^what (?:exactly )?(?:is|are) (?!the |my |our |some |\d)((?:an? )?(?:(?!(?:in|of|for|per|by|total|average|\S+est) )\S+ ){0,2}[^\s\d]+)(?<! for)(?=$| in [A-Z]\S*$)/,
    'meant $1',
  ],
  [/\bhow much (?:does|do|is|will|would) ((?:[^ ,]+ )+?)(cost|weigh)\b/, 'what is the $2 of $1'],
  [/\bwhat (?:does|do|will|would) ((?:[^ ,]+ )+?)(cost|weigh)\b/, 'what is the $2 of $1'],
  [/\bhow much (?:is|for) (an? |it to )(?!.* worth)/, 'what is the cost of $1'],
  [
    /\bhow (?:does|do|is|are) (.+) (?:differ|different|compare) (?:from|to|with|than) /,
    'difference between $1 and ',
  ],
  [/\bhow (?:does|do|are) (.+ and .+) (?:differ|different|compare)$/, 'difference between $1'],
  [/\bwhat (?:does|do|did|can) ([^,]+) cause$/, 'effects of $1'],
  [/\bhow much (?:is|was|are|were) (?=the |our |my |\d)/, 'what is '],
  [/\bhow many ([a-z]+) (?:is|are|are in|are there in|in|make|equals?) (\d\S* \S+)$/, '$2 in $1'],
  [/\bhow (do|can) i get ((?:[^ ,]+ ){1,4})(?:out of|off) /, 'how to remove $2from '],
  [
    /\bhow long (?:is|was) (?=.* (?:period|time|duration)\b)|\bhow (?:big|high|large) is (?=.* (?:population|rate|fee|budget)\b)/,
    'what is ',
  ],
  [/\b(?:at )?what temperature (?:does|do) (.+) (boil|melt)\b/, 'what is the $2ing point of $1'],
  [/\b(?:what|when) is the (?:best|right) time (?:to|for)\b/, 'when should i'],
  [/\bis it (?:ok|OK|okay|possible) for ((?:\S+ ){1,3})to /, 'can $1'],
  [/\bwhere (?:do we keep|(?:is|are) (.+) kept$)/, 'where is $1'],
  [/\bhow much (?=(?:revenue|profit)\b)(?:(?=.*average)|(?<=average.*))/, 'what '],
  [/^what means /, 'define '],
  [/\bteach me to\b/, 'how to'],
  [/\bhow (?:far|long|heavy|hot) is (?=\S+ \S+ in \S+$)(?=\d)/, 'what is '],
  [/^any (?!idea)/, 'are there any '],
  [/\bhow long (?:does|do) (?:an? |the )?(\w+) take(?= on average)/, 'what is the $1 time'],
  [/\b(?:changed?|differs?) between (.+) and /, 'change from $1 to '],
  [/\bcompare (.+?) (?:with|to|against) /, 'compare $1 and '],
  [
    /\bhow (?:(?:do|can|could|should|would|does|might) (?:i|you|u|one)|(?:do|can) we|i can|best to)\b/,
    'how to',
  ],
  [/\b(?:what can (?:i|we) do|what (?:should|do) i do) to\b/, 'how to'],
  [/\bhow to (?:compute|work out|figure out)\b/, 'how to calculate'],
  [/\bwhere (?:can|do) (?:i|we|you) find\b/, 'where is'],
  [
    /\b(turn|switch|set|back|shut|speed|add|sum|break|write) ((?:[^ ,]+ ){1,3}?)(up|off|down|on(?=$| in| on| for))\b/,
    '$1 $3 $2',
  ],
  [/\bbreak down (?=.* by )|\bbreakdown (?:of )?(?=.*by )|(?<=^(?:wh|how does).*) again$/, ''],
  [new RegExp(`\\b(?:most|largest|biggest|greatest) ${figure}`), 'highest '],
  [new RegExp(`\\b(?:least|smallest) ${figure}`), 'lowest '],
  [/\btop ([a-z]+) by /, '$1 with the highest '],
  [/\b(?:generate[sd]?|earn(?:s|ed)?|br(?:ings?|ought) in|ma[kd]es?)(?= the (?:highest|lowest))/, 'with'],
];

/** A file does not change: what "was" in it "is" in it. */
export function readQuestion(question: string, hasFiles = false): ReadQuestion {
  const text = question.normalize('NFC').trim().replace(label, '$1, ');
  const isLong = text.length > rewordedCharsMax;
  const quotes = isLong ? [text] : (text.match(quoted) ?? []);
  const plain = isLong ? '' : splitWords(text.replace(quoted, ' ¶ ')).join(' ');
  const read = idioms.reduce((said, [form, meant]) => said.replace(form, meant), plain);
  const words = read.split(' ').filter(Boolean).map(readWord);
  const said = words.map((word) => word.text).join(' ');
  const phrases = findPhrases(words);
  const isYesOrNo = wantsYesOrNo(said);
  weighWords(words, phrases, isYesOrNo);
  linkWords(words, phrases);
  const isLiteral = quotes.length === 0 && aboutWords.test(text);
  return {
    text,
    material: JSON.stringify(isLiteral ? said : quotes.map((one) => one.replace(/^["“„«'‘]|["”“»'’]$/g, ''))),
    words,
    said,
    phrases,
    isYesOrNo,
    tense: hasFiles ? undefined : readTense(plain),
  };
}

/** With quotes around what the other question has in quotes, so that leaving them out makes no difference. */
export function quoteAlike(question: ReadQuestion, other: ReadQuestion): ReadQuestion {
  if (question.text.search(quoted) >= 0) return question;
  const text = (other.text.match(quoted) ?? [])
    .filter((quote) => /^\S[\p{L} ]+\P{L}$/u.test(quote))
    .reduce((said, quote) => said.replace(new RegExp(`\\b${quote.slice(1, -1)}\\b`), '"$&"'), question.text);
  return text === question.text ? question : { ...readQuestion(text), tense: question.tense };
}

function readWord(written: string): QuestionWord {
  // The case of a unit, a flag or a file's name counts: mW and MW, Mb and MB.
  const text = /^(M[WVAJN]|M(Wh|Hz|Pa)|[KMGT]B(ps|\/s)?)$|\w\w\.\w|^-/.test(written)
    ? written
    : written.toLowerCase();
  const isName = /\p{Lu}/u.test(written);
  return { text, bases: listBases(text), isName, weight: 'telling', link: '', clause: 0 };
}

/** "Is the pump broken?" wants a yes or no, "Which pump is broken?" does not. */
function wantsYesOrNo(said: string): boolean {
  return (
    /(^|, )(is|are|was|were|am|did|has|have|should|must|may|(do|does)(?! (you|anyone) (know|happen))|(can|could|will|would)(?! (you|u|someone|anyone|i see|i get a list|i have the) )) (?!(there )?anything (unusual|odd|strange|notable|that st|stand))/.test(
      said,
    ) || /^(?!how|write).*\b(know|me|wonder|wondering) (if|whether)\b/.test(said)
  );
}

function weighWords(words: readonly QuestionWord[], phrases: readonly Phrase[], isYesOrNo: boolean): void {
  const weigh = ({ from, to }: Phrase, weight: QuestionWord['weight']): void => {
    for (const word of words.slice(from, to)) word.weight = weight;
  };
  const opensClause = (at: number): boolean =>
    at === 0 ||
    words[at - 1]!.text === ',' ||
    (words[at - 1]!.weight === 'none' &&
      !/^(the|i|we|is|are|what|which)$/.test(words[at - 1]!.text) &&
      opensClause(at - 1));
  for (const phrase of phrases) if (phrase.kind === 'vague') weigh(phrase, 'vague');
  for (const phrase of phrases) if (phrase.kind === 'filler') weigh(phrase, 'none');
  for (const phrase of phrases.filter(
    ({ kind, from }) => kind === 'opener' && opensClause(from) && !(isYesOrNo && from === 1),
  ))
    weigh(phrase, 'none');
  const join = (from: number, to?: number) =>
    words
      .slice(from, to)
      .map(({ text }) => text)
      .join(' ');
  for (const [at, word] of words.entries()) {
    if (word.isName) continue;
    if (links.has(word.text) || word.text === ',') word.weight = 'none';
    const place = `${isYesOrNo ? '?' : ''}${join(0, at)} [${word.text}] ${join(at + 1)}`.trim();
    word.weight = weightsByPlace.find(([form]) => form.test(place))?.[1] ?? word.weight;
  }
}

function linkWords(words: readonly QuestionWord[], phrases: readonly Phrase[]): void {
  let [link, clause] = ['', 0];
  for (const [at, word] of words.entries()) {
    const { text } = word;
    if (/^(,|and|or|but|vs|versus)$/.test(text)) clause += 1;
    if (/^(,|is|are|was|were|do|does|did|can|should|that|which|who|what|how|when|i|we)$/.test(text))
      link = '';
    Object.assign(word, { link, clause });
    if (/^(has|have|had)$/.test(text)) link = '';
    if (!links.has(text) && !tellingLinks.includes(text)) continue;
    // The "of" in "number of" gives no role.
    const isInPhrase = phrases.some(
      ({ from, to, kind }) => from < at && to === at + 1 && kind !== 'saying' && kind !== 'grammar',
    );
    if (!isInPhrase && !(text === 'to' && words[at - 1]?.text === 'how')) link = links.get(text) ?? text;
  }
}

/** By the first verb. None where it says nothing: in an order, beside a year, and of who made a work. */
function readTense(plain: string): ReadQuestion['tense'] {
  if (
    /\b(the (highest|lowest|most|least) (revenue|profit|sales)|(in|for|of) \d{4}|author|writer|inventor|founder|painter|composer|creator|reason|cause of|number of)\b/.test(
      plain,
    )
  )
    return undefined;
  const asked = /(?:^|, |me |know )(?:(?:in|at|on) )?((?:wh|how|is |are |was |were |do|did ).*)/.exec(
    plain.replace(/do you (?=know)/, ''),
  )?.[1];
  if (asked === undefined) return undefined;
  const verb = /\b(?:(was|were|did|had)|is|are|do|does|has|have|can|should)\b/.exec(asked);
  if (/\bgot \w+ed\b/.test(asked)) return 'past';
  if (verb !== null) return verb[1] === undefined ? 'present' : 'past';
  if (/^how (?!many \w+ (work|live))/.test(asked)) return undefined;
  return asked.split(' ').slice(1, 4).some(isPastForm) ? 'past' : 'present';
}
