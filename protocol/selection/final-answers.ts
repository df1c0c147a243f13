/** Finds the final answer in each of several independent replies, and groups the replies that agree. It needs no LLM. */
import { oneLine } from '../models/fence.ts';
import {
  findData,
  findMarkedAnswer,
  findToolCalls,
  isSameData,
  isSameValue,
  listCodeBlocks,
  listValues,
} from './marked-answers.ts';
import { isSameNumber, listNumbers, readBareNumber, type StatedNumber } from './numbers.ts';

export interface AnswerGroup<Reply> {
  /** The final answer of the group's first reply. */
  readonly label: string;
  readonly replies: readonly Reply[];
  /** True for a listed option, a number or one word. Two such groups really differ; two sentences may mean the same. */
  readonly isExact: boolean;
  /** Code or long prose. Two such replies agree only if they are identical. */
  readonly isOpenEnded: boolean;
}

/** A request, with the fixed labels that its answer must be one of. */
export interface Asked {
  readonly text: string;
  readonly options?: readonly string[] | undefined;
}

export interface FinalAnswer {
  /** `marked`: the reply has it in a tag, a box or a JSON field. `data`: JSON. `open`: code or long prose. */
  readonly kind: 'option' | 'marked' | 'data' | 'open' | 'sentence';
  /** The part of the reply that states it. */
  readonly text: string;
  /** The option that it names. For `open`, the code or the whole reply. */
  readonly value?: string;
  readonly number?: StatedNumber | undefined;
  readonly data?: object;
  /** The first sentence of a reply that ends with no short statement. It answers first, and explains then. */
  readonly opening?: string | undefined;
}

/** A longer last line contains reasoning, and only its last sentence counts. */
const bareLineMax = 80;
/** The answer to a multiple-choice question is looked for in this many sentences at the end of a reply. */
const closingSentences = 3;
/** A longer sentence at the end of a paragraph may be a remark, and not its conclusion. */
const statementMax = 24;
const closingCharsMax = 1_000;
const labelLengthMax = 200;
/** A longer reply is prose, unless it ends with a short statement or a number. */
const shortReplyMax = 300;
/** The first segmenter of a process loads its rules, which would slow down every command. */
let sentences: Intl.Segmenter | undefined;

/** Returns `undefined` if the reply is empty, or if the question lists options and the reply chooses none. */
export function readFinalAnswer(
  { text: question, options: labels }: Asked,
  whole: string,
): FinalAnswer | undefined {
  const reply = whole.split('</think>').at(-1)!.trim();
  const lines = reply.split('\n').map((line) => line.trim());
  const marked = findMarkedAnswer(reply);
  const data = findData(marked ?? reply);
  if (labels !== undefined) {
    return readLabel(labels, [lines.at(-1)!, ...(data ? listValues(data) : [marked ?? ''])]);
  }
  const options = listOptions(question);
  if (options.size > 0) {
    const choice = readChoice(options, reply) ?? (marked ? readChoice(options, marked) : undefined);
    if (choice !== undefined || data === undefined) return choice;
  }
  if (marked !== undefined && data === undefined) {
    return {
      kind: 'marked',
      text: marked,
      number: /^[[({'"]/.test(marked) ? undefined : findNumber(question, marked),
    };
  }
  // The closing mark of a formula or a code block states nothing.
  const line = lines.findLast((line) => !/^(?:```|\$\$$|\\]$)/.test(line) && line !== '') ?? '';
  const text = line.length <= bareLineMax ? line : listLastSentences(line).at(-1)!;
  const number = findNumber(question, text);
  // JSON in the middle of a reply may be a step towards the number that ends it.
  const endsInBlock = /(?:```|[\]}])$/.test(reply);
  if (marked !== undefined) return { kind: 'marked', text: marked, ...(data && { data }) };
  if (data !== undefined && (endsInBlock || number === undefined)) {
    return { kind: 'data', text: JSON.stringify(data), data };
  }
  if (text === '') return undefined;
  const code = listCodeBlocks(reply).join('').trim();
  const isLongWithoutNumber = !number && text.split(' ').length > 4;
  const isCode = code !== '' && !readBareNumber(code) && (endsInBlock || isLongWithoutNumber);
  if (isCode) {
    return {
      kind: 'open',
      text: endsInBlock ? code : text,
      value: code
        .split('\n')
        .map((line) => line.trimEnd())
        .join('\n'),
    };
  }
  const isSigned = lines.length > 2 && lines.slice(-3, -1).some((line) => /^\D{1,30},$/.test(line));
  const isLong = reply.length > shortReplyMax && (text.length > bareLineMax || /[!?]$/.test(text));
  const opening =
    isLong || (line.length > bareLineMax && text.length > statementMax)
      ? listLastSentences(reply.slice(0, closingCharsMax))[0]
      : undefined;
  if (number === undefined && (isSigned || isLong)) return { kind: 'open', text, value: reply, opening };
  return { kind: 'sentence', text, number, opening };
}

/** The first of the texts that is a label, apart from its case, emphasis and full stop. */
function readLabel(labels: readonly string[], texts: readonly string[]): FinalAnswer | undefined {
  const keyOf = (text: string) => text.replaceAll(/[*`"]|\.$/g, '').toLowerCase();
  for (const text of texts) {
    const value = labels.includes(text) ? text : labels.find((label) => text && keyOf(label) === keyOf(text));
    if (value !== undefined) return { kind: 'option', text, value };
  }
  return undefined;
}

function readChoice(options: ReadonlyMap<string, string>, reply: string): FinalAnswer | undefined {
  // Finds where a paragraph ends with an option such as `(B)`.
  const endings = [...reply.matchAll(/\([A-Z]\)[.*]* *(?=\n\s*\n)/g)].map((end) => end.index + end[0].length);
  // A model may run on after its answer, and make up a further question with options of its own.
  const ownList = endings[0] === undefined ? -1 : reply.slice(endings[0]).search(/^A\. .*\nB\. /m);
  const isOver = (end: number) => ownList < 0 || end <= endings[0]! + ownList;
  const lastEnding = endings.findLast(isOver);
  const candidates = [
    ...(lastEnding === undefined ? [] : listLastSentences(reply.slice(0, lastEnding)).slice(-1)),
    ...(ownList < 0 ? listLastSentences(reply).slice(-closingSentences) : []),
  ];
  for (const text of candidates.reverse()) {
    const value = findOption(options, text);
    if (value !== undefined) return { kind: 'option', text, value };
  }
  return undefined;
}

function listLastSentences(text: string): readonly string[] {
  sentences ??= new Intl.Segmenter('en', { granularity: 'sentence' });
  return [...sentences.segment(text.trim().slice(-closingCharsMax).toWellFormed())]
    .map(({ segment }) => segment.trim())
    .filter((sentence) => sentence !== '');
}

/**
 * Two answers agree if they have the same option, number, JSON or code, or if one only adds words of the question: "Tokyo" and "The
 * capital of Japan is Tokyo." A reply without a final answer is in no group.
 *
 * @returns the groups, the largest first
 */
export function groupAnswers<Reply>(
  question: Asked,
  replies: readonly Reply[],
  textOf: (reply: Reply) => string,
): readonly AnswerGroup<Reply>[] {
  const asked = new Set(listTokens(question.text));
  const stated = replies.flatMap((reply) => {
    const answer = readFinalAnswer(question, textOf(reply));
    const calls = question.options === undefined ? findToolCalls(textOf(reply)) : undefined;
    return answer === undefined ? [] : [{ reply, ...answer, calls, tokens: listTokens(answer.text) }];
  });
  const groups: (typeof stated)[] = [];
  for (const answer of stated.toSorted((a, b) => a.tokens.length - b.tokens.length)) {
    const group = groups.find(([first]) => agrees(first!, answer, asked));
    if (group === undefined) groups.push([answer]);
    else group.push(answer);
  }
  const labels = new Set<string>();
  return groups
    .map((group) => ({ shortest: group[0]!, members: stated.filter((answer) => group.includes(answer)) }))
    .sort(
      (a, b) =>
        b.members.length - a.members.length || stated.indexOf(a.members[0]!) - stated.indexOf(b.members[0]!),
    )
    .map(({ shortest, members }, at) => {
      const { kind, value = '' } = shortest;
      const text = kind === 'option' || kind === 'open' ? value : members[0]!.text;
      const label = kind === 'option' ? text : oneLine(text, labelLengthMax).trim();
      // The options of a ballot must differ, also if two long answers begin alike.
      const isUsable = label !== '' && !labels.has(label);
      labels.add(label);
      // Calls that differ only in sentences may mean the same, so a good score for one must not refute the other.
      const hasVariant =
        shortest.calls !== undefined &&
        stated.some((answer) => !members.includes(answer) && isSameData(shortest.calls, answer.calls));
      return {
        label: isUsable ? label : `Answer ${at + 1}: ${oneLine(label, labelLengthMax - 20)}`.trim(),
        replies: members.map(({ reply }) => reply),
        isExact: isBare(shortest) && !hasVariant,
        isOpenEnded: kind === 'open',
      };
    });
}

type Stated = FinalAnswer & { readonly tokens: readonly string[]; readonly calls: object | undefined };

/** `short` has no more words than `long`. */
function agrees(short: Stated, long: Stated, asked: ReadonlySet<string>): boolean {
  // A tool acts on every argument, so each call must contain the other, including its sentences.
  if (short.calls && long.calls) {
    return isSameData(short.calls, long.calls, true) && isSameData(long.calls, short.calls, true);
  }
  const kinds = [short.kind, long.kind];
  if (kinds.includes('option') || kinds.includes('open')) return short.value === long.value;
  if (short.data && long.data && isSameData(short.data, long.data)) return true;
  if (kinds.includes('data')) return false;
  // Sentences with the same number may still differ, as "45 days" and "45 months" do. A bare number agrees with both.
  if (short.number && long.number && [short, long].some(({ text }) => readBareNumber(text))) {
    return isSameNumber(short.number, long.number);
  }
  if (kinds.includes('marked') && isSameValue(short.text, long.text)) return true;
  if (kinds.every((kind) => kind === 'marked') && isBare(long)) return false;
  return isRestated(short.tokens, long.tokens, asked);
}

function isBare({ kind, text, tokens }: Stated): boolean {
  if (kind === 'option' || kind === 'data' || kind === 'open') return kind !== 'open';
  const isLiteral = kind === 'marked' && /^[[({'"]|^\S*$/.test(text);
  return isLiteral || tokens.length === 1 || readBareNumber(text) !== undefined;
}

/** The texts of a list such as "(A) … (B) …" or "A. …", by letter. Empty unless the letters run from A to at least B. */
function listOptions(question: string): ReadonlyMap<string, string> {
  // Finds the letters of options: `(A) ` or `A) ` anywhere, and `A. ` at the start of a line.
  const markers = [...question.matchAll(/(?<!\S)\(?([A-Z])\)\s|^\s*([A-Z])\.\s/gm)];
  const listed: typeof markers = [];
  for (const marker of markers) {
    const place = (marker[1] ?? marker[2]!).charCodeAt(0) - 65;
    if (place === 0 && listed.length < 2) listed.length = 0;
    if (place === listed.length) listed.push(marker);
  }
  const texts = listed.map((marker, at) => {
    const text = question.slice(marker.index + marker[0].length, listed[at + 1]?.index).split('\n')[0]!;
    return [marker[1] ?? marker[2]!, listTokens(text).join(' ')] as const;
  });
  return new Map(texts.length < 2 ? [] : texts);
}

/** The one option that a sentence names: by its letter in brackets, by a letter at either end, or by its text alone. */
function findOption(options: ReadonlyMap<string, string>, sentence: string): string | undefined {
  const plain = sentence.replaceAll(/[*_`$]/g, '');
  const words = listTokens(plain).join(' ');
  const lettersOf = (pattern: RegExp) => [...plain.matchAll(pattern)].map((match) => match[1]!);
  for (const letters of [
    // A letter in brackets, such as `(B)`, comes first. Then comes one that ends or begins the text.
    lettersOf(/(?<![\p{L}\p{N}])[({[]([A-Z])[)}\]]/gu),
    [...lettersOf(/(?<!\S)([A-Z])[.)!]*$/gu), ...lettersOf(/^([A-Z])[.):]/gu)],
    [...options].filter(([, text]) => text === words).map(([letter]) => letter),
  ]) {
    const named = new Set(letters.filter((letter) => options.has(letter)));
    if (named.size > 0) return named.size === 1 ? `(${[...named][0]})` : undefined;
  }
  return undefined;
}

/** The only number of a text that the question does not contain, with its sign. */
function findNumber(question: string, text: string): StatedNumber | undefined {
  const stated = [...new Map(listNumbers(text).map((number) => [number.key, number])).values()];
  const given = new Set(stated.length > 1 ? listNumbers(question).map(({ key }) => key) : []);
  const found = stated.filter(({ key }) => !given.has(key));
  return found.length === 1 ? found[0] : undefined;
}

/** An answer made only of the question's words, such as one of two names, must match exactly. */
function isRestated(short: readonly string[], long: readonly string[], asked: ReadonlySet<string>): boolean {
  if (short.every((token) => asked.has(token))) return short.join(' ') === long.join(' ');
  let matched = 0;
  for (const token of long) {
    if (token === short[matched]) matched += 1;
    else if (!asked.has(token) || !/^\p{L}/u.test(token)) return false;
  }
  return matched === short.length;
}

/** Words, numbers and symbols. Signs and decimal points are part of an answer; emphasis and punctuation are not. */
function listTokens(text: string): readonly string[] {
  // The `!` of `!=` and the point of `.5` are kept.
  const tokens = /\p{N}+(?:[.,]\p{N}+)*|[\p{L}\p{M}]+|!(?==)|\.(?=\p{N})|[^\s*_"“”.,:;!?。]/gu;
  return text.toLowerCase().match(tokens) ?? [];
}
