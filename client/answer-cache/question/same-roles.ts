/** Whether the same words also play the same parts: "from Rome to Paris" has the words of "from Paris to Rome". */
import type { Both, Counterparts, WordSpan } from './pair-words.ts';
import type { QuestionWord, ReadQuestion } from './read-question.ts';
import { nearLinks, tellingLinks } from './small-words.ts';
import { isPastForm } from './word-forms.ts';

/** Where a word or phrase stands in one question. */
interface Place extends QuestionWord, WordSpan {
  readonly question: ReadQuestion;
}

/** A word or phrase that both questions have. */
type Term = Both<Place>;

const sides = [0, 1] as const;
/** They mean the same before and behind what they are said of. */
const floating =
  /^((?!family|italy|assembly)\w{3,}[^p]ly|(19|20)\d\d|q\d|best|most|least|maximum|minimum|default|summar\w+|\w{3,}est|still|too|overdue|past)$/;
/** The total of averages is not the average of totals. */
const summing =
  /^(average|mean|median|total|sum|highest|lowest|maximum|minimum|max|min|difference|percentage)$/;
/** They belong to the word behind them. */
const binding = /^(not|no|non|without|only|average|mean|total|sum)$/;

/** What has changed, in words; `undefined` when nothing has. */
export function findChangedRole(
  questions: Both<ReadQuestion>,
  pairs: readonly Counterparts[],
): string | undefined {
  const all = pairs.map(({ spans }): Term => {
    const placeIn = (question: ReadQuestion, { from, to }: WordSpan) => ({
      ...question.words[from]!,
      from,
      to,
      question,
    });
    return [placeIn(questions[0], spans[0]), placeIn(questions[1], spans[1])];
  });
  const weighty = all.filter((term) => term.every(({ weight }) => weight !== 'none'));
  // What is asked for may stand anywhere, but "who", "cause" or "weight" may have a part in the sentence.
  const terms = weighty.filter(
    (term) =>
      pairs[all.indexOf(term)]!.by !== 'asking' ||
      term.every(({ text }) =>
        /^(who|caus|weight|height|size|age|length|speed|temperature|distance)/.test(text),
      ),
  );
  const bound = weighty.filter((term) => terms.includes(term) || binding.test(term[0].text));
  const sums = weighty.filter((term) => term.every(({ text }) => summing.test(text)));
  if (terms.some((term) => hasOtherLink(term, terms, all)) || somePair(terms, hasExchangedLinks))
    return 'a preposition';
  if (terms.some((verb) => hasOtherVoice(verb, terms))) return 'who does what';
  const isReordered =
    bound.some((term) => hasOtherHead(term, bound)) ||
    hasOtherFocus(terms) ||
    somePair(sums, (a, b) => isTurned(a, b) && a[0].clause === b[0].clause) ||
    somePair(terms, (a, b) => isTurned(a, b) && isSwapped(a, b));
  return isReordered ? 'the roles of its words, which may turn it round' : undefined;
}

function somePair(terms: readonly Term[], holds: (a: Term, b: Term) => boolean): boolean {
  return terms.some((a, at) => terms.slice(at + 1).some((b) => holds(a, b)));
}

/** "The effect of sleep on stress" and "the effect on sleep of stress". */
function hasExchangedLinks(a: Term, b: Term): boolean {
  const isLinked = [...a, ...b].every(({ link, text }) => link !== '' && !floating.test(text));
  return isLinked && a[0].link !== a[1].link && a[0].link === b[1].link && a[1].link === b[0].link;
}

/** "Which product has the highest price?" asks for a product, "What is the highest product price?" for a price. */
function hasOtherFocus(terms: readonly Term[]): boolean {
  const isWith = (noun: Place, most: Place) =>
    noun.from < most.from && /\b(has|have|had|with)\b/.test(textBetween(noun, most));
  return terms.some(
    (most) =>
      most.every(
        ({ text, from, to }) =>
          to - from === 1 && /^(\w{3,}est|most|least|top|max|min|maximum|minimum)$/.test(text),
      ) &&
      terms.some(
        (noun) =>
          isTurned(noun, most) &&
          sides.some((side) => noun[side].link === '' && isWith(noun[side], most[side])),
      ),
  );
}

function isTurned(a: Term, b: Term): boolean {
  return a[0].from < b[0].from !== a[1].from < b[1].from;
}

function isFigure({ text }: Place): boolean {
  return /^[^\p{L}]/u.test(text) && !floating.test(text);
}

function textBetween(a: Place, b: Place): string {
  return a.question.words
    .slice(Math.min(a.to, b.to), Math.max(a.from, b.from))
    .map(({ text }) => text)
    .join(' ');
}

function textBefore({ question, from }: Place): string {
  return question.words
    .slice(0, from)
    .map(({ text }) => text)
    .join(' ');
}

/** "Into Spanish" and "from Spanish"; "in 5 days" and "for 5 days". */
function hasOtherLink(term: Term, terms: readonly Term[], all: readonly Term[]): boolean {
  const [one, other] = [term[0].link, term[1].link].sort() as [string, string];
  if (one === other || tellingLinks.includes(term[0].text) || tellingLinks.includes(term[1].text))
    return false;
  // Where the preposition stands, if nothing but an article parts it from the term.
  const starts = term.map(({ question, from, link }) => {
    const at = question.words.findLastIndex(
      (word, at) => at < from && !/^(the|an?|my|our|your|this|these)$/.test(word.text),
    );
    return link !== '' && question.words[at]?.link !== link ? at : -1;
  });
  const isLed = sides.map(
    (side) =>
      starts[side]! >= 0 &&
      !all.some((phrase) => phrase[side].from <= starts[side]! && starts[side]! < phrase[side].to),
  );
  if (isLed[0] && isLed[1]) {
    if (isFigure(term[0])) return !/^(for of|at for|for on|between from|in of)$/.test(`${one} ${other}`);
    const isConversion = `${one} ${other}` === 'in to' && /\d|translat|¶/.test(term[0].question.said);
    return !isConversion && !nearLinks.includes(`${one} ${other}`);
  }
  // "Ask a candidate" and "ask as a candidate".
  if (
    one === '' &&
    /^(as|about)$/.test(other) &&
    isLed.includes(true) &&
    !terms.some((head) => isTurned(head, term))
  )
    return true;
  // "Cook rice" and "cook with rice".
  const isNextTo = (head: Term) =>
    sides.every(
      (side) =>
        head[side].from < term[side].from &&
        /^(from|with|by|to)? ?(the|an?|my|our)?$/.test(textBetween(head[side], term[side])),
    );
  if (
    sides.some((side) => isLed[side] && /^(from|with|by)$/.test(term[side].link)) &&
    !term[0].text.endsWith('ing') &&
    terms.some(isNextTo)
  )
    return true;
  // "A letter into Spanish" is no "Spanish letter".
  return sides.some(
    (side) =>
      isLed[side] &&
      /^(to|from)$/.test(term[side].link) &&
      term[side].weight === 'telling' &&
      terms.some((head) => head[side].to === starts[side] && term[1 - side]!.to === head[1 - side]!.from),
  );
}

/** "White text on a blue ground" and "blue text on a white ground"; "paid and not sent" and "sent and not paid". */
function hasOtherHead(term: Term, terms: readonly Term[]): boolean {
  const isBinding = term.some(({ text }) => tellingLinks.includes(text) || /^(not|no|only)$/.test(text));
  const [left, right] = sides.map((side) =>
    terms.find(
      (next) =>
        next[side].from >= term[side].to &&
        (isBinding ? /^(the|an?|been|)$/ : /^$/).test(textBetween(term[side], next[side])),
    ),
  );
  if (left === undefined || right === undefined || left === right) return false;
  if (isFigure(term[0]) || term[0].text === 'only') return true;
  if (isBinding)
    return (left[1].from < term[1].from && right[0].from < term[0].from) || left[1].clause !== term[1].clause;
  const isApart = (a: Place, b: Place) => a.link !== b.link || a.clause !== b.clause;
  return isApart(term[1], left[1]) && isApart(term[0], right[0]);
}

function isPassive(verb: Place): boolean {
  if (!isPastForm(verb.text)) return false;
  if (verb.link !== '' && verb.question.words[verb.to]?.weight === 'telling') return false;
  if (verb.question.words[verb.to]?.text === 'by' || /\bbeen$/.test(textBefore(verb))) return true;
  return /\b(is|are|was|were|am|be|been|gets?|got)\b(?!.* (who|that|which|have|has|,)( |$))(?!.*\b(the|an?|of|for|in|with|most|without|excluding|including)$)/.test(
    textBefore(verb),
  );
}

/** "Who paid?" and "Who was paid?". */
function hasOtherVoice(verb: Term, terms: readonly Term[]): boolean {
  if (isPassive(verb[0]) === isPassive(verb[1])) return false;
  // Nobody may do it: "shops were opened" and "shops opened".
  if (
    verb.every(({ text }) =>
      /^(opened|closed|started|ended|happened|occurred|increased|changed|shipped|sold)$/.test(text),
    ) &&
    verb.every(({ question }) => !/\b(by|who)\b/.test(question.said))
  )
    return false;
  const isDoer = (noun: Place, action: Place): boolean => {
    if (isPassive(action))
      return noun.link === 'by' || (noun.from <= 1 && noun.question.said.endsWith(' by'));
    return noun.from < action.from && !/\b(do|does|did|can|should|i|we|to)\b/.test(textBetween(noun, action));
  };
  return terms.some(
    (noun) =>
      noun !== verb &&
      !/\b(last|this|next)$/.test(textBefore(noun[0])) &&
      !/^(last|next)$/.test(noun[0].text) &&
      !floating.test(noun[0].text) &&
      noun.every(({ link }) => link === '' || link === 'by') &&
      isDoer(noun[0], verb[0]) !== isDoer(noun[1], verb[1]),
  );
}

/** Of two terms that stand the other way round in the second question: has each taken the other's part? */
function isSwapped(a: Term, b: Term): boolean {
  const gaps = sides.map((side) => textBetween(a[side], b[side]));
  const unitOf = ({ question, to }: Place) =>
    question.words[to]?.weight === 'telling' ? question.words[to].text : '';
  if (
    isFigure(a[0]) &&
    isFigure(b[0]) &&
    a[0].link === b[0].link &&
    [a, b].some(([one]) => !/^\p{L}/u.test(unitOf(one)))
  )
    return true;
  // "How many km are 5 miles?": the figure keeps its unit.
  if ([...a, ...b].some((one) => /how many$/.test(textBefore(one)) && /\d/.test(one.question.said)))
    return false;
  const isLevel = sides.map((side) => a[side].link === b[side].link);
  if (!isLevel[0] && !isLevel[1]) {
    if ([a, b].some(([{ text }]) => /^(summar|chart|graph|line|bar|pie)/.test(text))) return false;
    const isKept = (term: Term) => term[0].link === term[1].link;
    return !isKept(a) && !isKept(b) && (a[0].link === b[1].link || a[1].link === b[0].link);
  }
  // "What depends on the survey?" and "What does the survey depend on?".
  if (
    sides.some((side) =>
      [a, b].some(
        (term) =>
          term[side].link !== '' &&
          term[1 - side]!.link === '' &&
          a[1 - side]!.question.said.endsWith(` ${term[side].link}`),
      ),
    )
  )
    return true;
  // "The price of bread" is "the bread price"; "a region with products" is not "a product has regions".
  if (!isLevel[0] || !isLevel[1])
    return /\b(has|have|had)\b/.test(gaps[isLevel[0] ? 0 : 1]!) && /\bwith\b/.test(gaps[isLevel[0] ? 1 : 0]!);
  // The order of a list counts only where it sorts, draws axes or tells a story.
  if (sides.some((side) => a[side].clause !== b[side].clause))
    return (
      gaps.some((gap) => /\b(then|first)\b/.test(gap)) ||
      gaps.every((gap) => /, .*\b(i|we|is|are)\b/.test(gap)) ||
      /\b((sort|order|rank|group)\w* .*by|plot|chart|graph)\b/.test(textBefore(a[0]))
    );
  // "How to reset a password" and "password reset steps".
  if (
    [a, b].some((term) => term.some((one) => /\bhow to$/.test(textBefore(one)))) &&
    a.some(({ question }) => /(steps|process|procedure|instructions)$/.test(question.said))
  )
    return false;
  if ([a, b].some((term) => isPassive(term[0]) !== isPassive(term[1]))) return false;
  if (
    [a, b].filter((term) => term.some(({ text }) => floating.test(text) || tellingLinks.includes(text)))
      .length === 1
  )
    return false;
  if (a[0].link !== a[1].link && (gaps[0] === '') !== (gaps[1] === '')) return false;
  // "Which tickets are open?" asks for the open tickets.
  return gaps.filter((gap) => /\b(is|are|was|were|be)\b/.test(gap)).length !== 1;
}
