/** Checks an answer against its numbered sources: citations, numbers, dates, quotations and names. No LLM is involved. */
import { oneLine } from '../../protocol/fence.ts';
import { type Fact, findFacts, isStated } from './facts.ts';
import { findFalseQuotations } from './quotations.ts';
import { findMisplacedWords, isTakenFrom } from './shared-words.ts';

export interface CitationFault {
  /** A sentence for the LLM and for the reader. */
  readonly problem: string;
  /** The words of the answer that no source supports. */
  readonly claims: readonly string[];
  /** Where the faulty sentence ends in the answer, if that is known. */
  readonly end?: number;
}

export interface CheckInit {
  /** The text of source `[1]` comes first. */
  readonly sources: readonly string[];
  /** Texts whose facts need no citation, such as the question. */
  readonly background?: readonly string[];
  /** A fact of a source must be cited. Otherwise an uncited sentence is compared with all sources. @default true */
  readonly needsCitations?: boolean;
}

const code = /```[\s\S]*?```|`[^`\n]*`/g;
const citation = /\[(\d{1,4}(?:\s*[,;–-]\s*\d{1,4})*)\](?!\()/g;
const listMarker = /^\s*(?:#+\s*)?(?:[-*•]|\d+[.)])\s+/;
/** The longest range, as in `[2-5]`, that counts as a citation. */
const rangeMax = 50;

/** Replaces code with spaces, so that positions stay as they are. */
const withoutCode = (text: string) => text.replaceAll(code, (found) => found.replaceAll(/[^\n]/g, ' '));

function readNumbers(list: string): readonly number[] {
  return list.split(/[,;]/).flatMap((part) => {
    const [first = 0, last = first] = part.split(/[–-]/).map(Number);
    return last > first && last - first <= rangeMax
      ? Array.from({ length: last - first + 1 }, (_, at) => first + at)
      : [first];
  });
}

/** The numbers that a text cites, in the order of their first use. */
export function listCitations(text: string): readonly number[] {
  return [...new Set([...withoutCode(text).matchAll(citation)].flatMap((match) => readNumbers(match[1]!)))];
}

/** Gives each citation outside code the number that `renumber` returns, or `[?]` for `undefined`. */
export function replaceCitations(text: string, renumber: (cited: number) => number | undefined): string {
  const prose = withoutCode(text);
  return text.replaceAll(citation, (whole, list: string, at: number) =>
    prose[at] === '['
      ? readNumbers(list)
          .map((cited) => `[${renumber(cited) ?? '?'}]`)
          .join('')
      : whole,
  );
}

/** Returns at most one fault of each kind for each sentence. */
export function checkCitations(
  answer: string,
  { sources, background = [], needsCitations = true }: CheckInit,
): readonly CitationFault[] {
  const facts = new Map<string, readonly Fact[]>();
  const factsOf = (text: string) => facts.get(text) ?? facts.set(text, findFacts(text, true)).get(text)!;
  const textsOf = (numbers: readonly number[]) => numbers.flatMap((number) => sources[number - 1] ?? []);
  const prose = withoutCode(answer);
  const citedAnywhere = listCitations(prose);
  const counts = listCounts(prose, citedAnywhere.length);
  const given = [...background, counts];

  return splitSentences(prose).flatMap(({ text, cited, end }) => {
    const own = cited.length > 0 ? textsOf(cited) : needsCitations ? textsOf(citedAnywhere) : sources;
    const unknown = listCitations(text).filter((number) => sources[number - 1] === undefined);
    const claim = text.replace(listMarker, '').replaceAll(citation, ' ; ');
    const known = [...own, ...given].flatMap(factsOf);
    const claimed = findFacts(claim);
    const unstated = claimed.filter((fact) => !isStated(fact, known));
    const where = cited.length > 0 ? 'the cited source' : needsCitations ? 'a cited source' : 'the sources';
    const invented = cited.length === 0 ? [] : findInventedNames(claim, [...sources, ...background]);
    // A number that the cited source states shows that the citation is right.
    const isConfirmed = claimed.some((fact) => fact.form !== 'word' && isStated(fact, own.flatMap(factsOf)));
    const mayBeMisplaced = !isConfirmed && own.length > 0 && own.length < sources.length;
    const misplaced = mayBeMisplaced ? findMisplacedNames(claim, own, sources, background) : [];
    const names = [
      ...invented,
      ...misplaced,
      ...(mayBeMisplaced && misplaced.length === 0 ? findMisplacedWords(claim, own, sources) : []),
    ];
    const quotations = findFalseQuotations(
      text.replaceAll(citation, ''),
      [...own, ...background].map((one) => ({ text: one })),
    );
    const fault = (claims: readonly string[], describe: (list: string) => string) =>
      claims.length === 0 ? [] : [{ problem: describe(oneLine(claims.join('; '), 200)), claims, end }];
    return [
      ...fault(
        unknown.map((number) => `[${number}]`),
        (list) => `No such source: ${list}`,
      ),
      ...fault(
        unstated.length + unknown.length > 0 ? unstated.map((fact) => fact.text) : names,
        (list) => `Not in ${where}: ${list}`,
      ),
      ...quotations.flatMap((quoted) =>
        fault([quoted], (list) => `Not a quotation from the sources: “${list}”`),
      ),
    ];
  });
}

/** Counts the sentences that take something from a cited source, but have no citation of their own. */
export function countUncited(answer: string, { sources, background = [] }: CheckInit): number {
  const prose = withoutCode(answer);
  const cited = listCitations(prose).flatMap((number) => sources[number - 1] ?? []);
  const [stated, given] = [cited, background].map((texts) => texts.flatMap((text) => findFacts(text, true)));
  return splitSentences(prose).filter(({ text }) => {
    // Headings, introductions and table rows share the citations of the lines beside them.
    if (listCitations(text).length > 0 || /^\s*[#|]|:\W*$/.test(text)) return false;
    const claim = text.replace(listMarker, '');
    const isFromSource = (fact: Fact) =>
      fact.form === 'word'
        ? stated!.some(({ unit, readings }) => unit === fact.unit && readings[0] === fact.readings[0])
        : isStated(fact, stated!) && !isStated(fact, given!);
    return findFacts(claim).some(isFromSource) || isTakenFrom(claim, cited);
  }).length;
}

/** An answer may count its own items or sources: "three contracts renew: …". */
function listCounts(prose: string, citedCount: number): string {
  const lists = prose.split(/\n\s*\n/).flatMap((block) => {
    const lines = block.split('\n');
    return [
      lines.filter((line) => listMarker.test(line)).length,
      lines.filter((line) => line.startsWith('|')).length - 2,
    ];
  });
  return [...lists, citedCount].filter((count) => count > 1).join('; ');
}

/** Each sentence with the sources that it cites, or else those of the next sentence in its line that cites any. */
function splitSentences(prose: string) {
  const segmenter = new Intl.Segmenter('en', { granularity: 'sentence' });
  return [...prose.matchAll(/[^\n]+/g)].flatMap(({ 0: line, index: lineAt }) => {
    const parts: { text: string; end: number }[] = [];
    for (const { segment } of segmenter.segment(line)) {
      const last = parts.at(-1);
      // A citation after the full stop belongs to the sentence before it, as does the rest of a quotation, a date or "no. 4".
      const isOpen =
        last !== undefined &&
        (/(^|[^\d.,])\d{1,2}\. $/.test(last.text) ||
          (/(?<!\p{L})\p{L}{1,4}\. $/u.test(last.text) && /^\d/.test(segment)) ||
          (last.text.match(/["“”„«»]/g)?.length ?? 0) % 2 === 1);
      const head =
        last === undefined
          ? ''
          : isOpen
            ? segment
            : (/^(\s*\[?[\d,;\s–-]+\]\.?)+\s*/.exec(segment)?.[0] ?? '');
      if (last !== undefined) [last.text, last.end] = [last.text + head, last.end + head.length];
      const rest = segment.slice(head.length);
      if (rest !== '') parts.push({ text: rest, end: (last?.end ?? lineAt) + rest.length });
    }
    const cited = parts.map(({ text }) => listCitations(text));
    return parts.map(({ text, end }, at) => ({
      text,
      cited: cited.slice(at).find(({ length }) => length > 0) ?? [],
      end: end - (text.length - text.replace(/[\s|]+$/, '').length),
    }));
  });
}

/** Runs of capitalised words inside a sentence, such as a firm's name, of which no word occurs in any text. */
function findInventedNames(claim: string, texts: readonly string[]): readonly string[] {
  const runs: string[] = claim.match(/(?<=\p{Ll},? \**)\p{Lu}\p{Ll}{2,}(?: \p{Lu}\p{Ll}{2,})+/gu) ?? [];
  const known = runs.length === 0 ? '' : texts.join(' ').toLowerCase();
  return runs.filter((run) =>
    run
      .toLowerCase()
      .split(' ')
      .every((word) => !known.includes(word)),
  );
}

/** The capitalised words of a claim, if none of them is in its own sources and one is in another source. */
function findMisplacedNames(
  claim: string,
  own: readonly string[],
  all: readonly string[],
  background: readonly string[],
): readonly string[] {
  const isIn = (texts: readonly string[], word: string) =>
    texts.some((text) => text.toLowerCase().includes(word.toLowerCase()));
  const isName = (word: string) =>
    all.some((text) => text.includes(word)) && !all.some((text) => text.includes(word.toLowerCase()));
  const names = (claim.match(/(?<![\p{L}\p{N}])\p{Lu}\p{Ll}{2,}/gu) ?? []).filter(
    (word) => !isIn(background, word) && isName(word),
  );
  // The first word of a sentence is capitalised anyway, so it is not enough alone.
  const hasName = names.some((word) => !claim.replace(/^\P{L}+/u, '').startsWith(word));
  return hasName && !names.some((word) => isIn(own, word)) ? names : [];
}
