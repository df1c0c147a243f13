/** Checks an answer against its numbered sources: citations, numbers, dates, quotations and names. No LLM is involved. */
import { oneLine } from '../../../../protocol/models/fence.ts';
import { citation, listCitations, listMarker, splitSentences, withoutCode } from './citations.ts';
import { applyHeader, findNamesakes, isRelabelled, isSameAmount, isStated } from './compare-facts.ts';
import { type Fact, findDeclaredScales, findFacts } from './facts.ts';
import { findDerived } from './find-derived.ts';
import { findFalseQuotations } from './quotations.ts';
import { findMisplacedWords, isTakenFrom, listOwnWords } from './shared-words.ts';
import { hasForeignUnit } from './vocabulary.ts';

export interface CitationFault {
  /** A sentence for the LLM and for the reader. */
  readonly problem: string;
  /** The words of the answer that no source supports. A doubt has none: it asks for a repair, but fails no answer. */
  readonly claims: readonly string[];
  /** The claims are numbers or dates, in digits or in words. */
  readonly isFigure?: boolean;
  /** Where the faulty sentence ends in the answer, if that is known. */
  readonly end?: number;
}

export interface CheckInit {
  /** The text of source `[1]` comes first. */
  readonly sources: readonly string[];
  /** Texts whose facts need no citation. The question comes first. */
  readonly background?: readonly string[];
  /** A fact of a source must be cited. Otherwise an uncited sentence is compared with all sources. @default true */
  readonly needsCitations?: boolean;
  /** Texts that may be quoted but state no facts, such as the words of a search. */
  readonly quotable?: readonly string[];
  /** Receives a sentence for the reader about each number that passes without being stated, or that was not checked. */
  readonly onRemark?: (remark: string) => void;
}

/** Returns at most one fault of each kind for each sentence. */
export function checkCitations(
  answer: string,
  { sources, background = [], needsCitations = true, quotable = [], onRemark }: CheckInit,
): readonly CitationFault[] {
  const factsOf = cacheFacts(sources);
  const textsOf = (numbers: readonly number[]) => numbers.flatMap((number) => sources[number - 1] ?? []);
  const prose = withoutCode(answer);
  const citedAnywhere = listCitations(prose);
  const given = [...background, listCounts(prose, citedAnywhere.length)].flatMap(factsOf);
  const tableScales = findDeclaredScales(prose);
  const sentences = splitSentences(prose).map(({ text, cited, end }) => {
    let checkedSources = sources;
    if (cited.length > 0) checkedSources = textsOf(cited);
    else if (needsCitations) checkedSources = textsOf(citedAnywhere);

    const claim = text.replace(listMarker, '').replaceAll(citation, ' ; ');
    const claimed = findFacts(claim, { tableScales });
    const stated = checkedSources.flatMap(factsOf);
    const hasOwnWords =
      listOwnWords(claim, [...checkedSources, ...claimed.map((fact) => fact.text)]).length > 0;
    const known = [...stated, ...given];
    const unstated = claimed.filter(
      (fact) =>
        !isStated(fact, known, hasOwnWords) &&
        !isStated(
          fact,
          known.map((original) => applyHeader(original, fact)),
          hasOwnWords,
        ),
    );
    return { text, cited, end, own: checkedSources, claim, claimed, stated, unstated, hasOwnWords };
  });
  const { derived, doubts } = findDerived(sentences, background.slice(0, 1).flatMap(factsOf), onRemark);

  return sentences.flatMap(({ text, cited, end, own, claim, claimed, stated, ...sentence }) => {
    const unknown = listCitations(text).filter((number) => sources[number - 1] === undefined);
    const counts = claimed.filter(
      (fact) => !sentence.unstated.includes(fact) && isOwnCount(fact, [...stated, ...given]),
    );
    const itemsMax = Math.max(own.length, countItems(own.join('\n')), countItems(answer));
    const impossible = own.length === 0 ? [] : counts.filter((fact) => Number(fact.readings[0]) > itemsMax);
    const unstated = [...sentence.unstated.filter((fact) => !derived.has(fact)), ...impossible];
    for (const fact of own.length === 0 ? [] : counts) {
      if (!impossible.includes(fact)) {
        onRemark?.(`No source states the count “${fact.text}”, so it was not checked.`);
      }
    }
    if (onRemark && claimed.length === 0 && own.length > 0 && hasForeignUnit(claim)) {
      onRemark(`Numbers in words were not checked in: “${oneLine(text.replaceAll(citation, ''), 80)}”`);
    }
    const copied = claimed.filter(
      (fact) => fact.kind === 'number' && fact.form !== 'word' && !sentence.unstated.includes(fact),
    );
    const doubted = [
      ...claimed.flatMap((fact) => doubts.get(fact) ?? []),
      ...copied.flatMap((fact) => doubtCopy(fact, [...stated, ...given], onRemark) ?? []),
    ];
    let where = 'the sources';
    if (cited.length > 0) where = 'the cited source';
    else if (needsCitations) where = 'a cited source';

    const invented = cited.length === 0 ? [] : findInventedNames(claim, [...sources, ...background]);
    // A number that the cited source states shows that the citation is right.
    const isConfirmed = claimed.some((fact) => fact.form !== 'word' && isStated(fact, stated));
    const mayBeMisplaced = !isConfirmed && own.length > 0 && own.length < sources.length;
    const misplaced = mayBeMisplaced ? findMisplacedNames(claim, own, sources, background) : [];
    const names = [
      ...invented,
      ...misplaced,
      ...(mayBeMisplaced && misplaced.length === 0 ? findMisplacedWords(claim, own, sources) : []),
    ];
    const quotations = findFalseQuotations(
      text.replaceAll(citation, ''),
      [...own, ...background, ...quotable].map((quoted) => ({ text: quoted })),
    );
    const fault = (claims: readonly string[], describe: (list: string) => string) =>
      claims.length === 0 ? [] : [{ problem: describe(oneLine(claims.join('; '), 200)), claims, end }];
    return [
      ...fault(
        unknown.map((number) => `[${number}]`),
        (list) => `No such source: ${list}`,
      ),
      ...(unstated.length + unknown.length > 0
        ? fault(
            unstated.map((fact) => fact.text),
            () =>
              `Not in ${where}: ${oneLine(unstated.map((fact) => describeFact(fact, stated)).join('; '), 200)}`,
          ).map((problem) => ({ ...problem, isFigure: true }))
        : fault(names, (list) => `Not in ${where}: ${list}`)),
      ...doubted.slice(0, 1).map((problem) => ({ problem: oneLine(problem, 300), claims: [] })),
      ...quotations.flatMap((quoted) =>
        fault([quoted], (list) => `Not a quotation from the sources: “${list}”`),
      ),
    ];
  });
}

/** A count in words that no source states. "One" and "two" are too often no facts. */
function isOwnCount(fact: Fact, known: readonly Fact[]): boolean {
  const isKnown = known.some((candidate) => candidate.kind === 'number' && isSameAmount(fact, candidate));
  return fact.form === 'word' && Number(fact.readings[0]) > 2 && !isKnown;
}

/** The most things that a text can list. A conjunction may join the last two. */
const countItems = (text: string) => text.split(/[,;|、\n]+|\. /).length + 1;

/** Returns the facts of a source, and finds them once. A table's scale may be declared in another passage. */
export function cacheFacts(sources: readonly string[]): (text: string) => readonly Fact[] {
  let tableScales: readonly number[] | undefined;
  const facts = new Map<string, readonly Fact[]>();
  return (text) => {
    tableScales ??= [...new Set(sources.flatMap(findDeclaredScales))];
    return facts.get(text) ?? facts.set(text, findFacts(text, { isSource: true, tableScales })).get(text)!;
  };
}

/** Where only the scale, unit or sign differs, the digits alone would not show the fault. */
function describeFact(fact: Fact, stated: readonly Fact[]): string {
  const namesake = findNamesakes(fact, stated).find(({ phrase }) => phrase !== undefined);
  return namesake === undefined ? fact.text : `${fact.phrase} (it has ${namesake.phrase})`;
}

/** Returns a doubt if a stated number disagrees with its header, currency code or period. A dropped minus gets a remark. */
function doubtCopy(fact: Fact, known: readonly Fact[], onRemark: CheckInit['onRemark']): string | undefined {
  const origins = known
    .filter((candidate) => candidate.kind === 'number' && isSameAmount(fact, candidate))
    .map((original) => applyHeader(original, fact));
  const [first] = origins;
  if (first === undefined) return undefined;
  if (!origins.some((origin) => isSameAmount(fact, origin) && !isRelabelled(fact, [origin]))) {
    return `The unit or scale of ${fact.phrase} may be wrong. The source has ${first.phrase}.`;
  }
  if (
    !fact.sign &&
    origins.every(({ sign, isInTable, text }) => {
      // In a table, brackets mark a negative amount, except around a year.
      const isBracketedAmount = sign === '(' && isInTable && !/^\d{4}$/.test(text);
      return sign === '-' || isBracketedAmount;
    })
  ) {
    onRemark?.(`The source gives ${fact.phrase} as a negative number. Its direction was not checked.`);
  }
  return undefined;
}

/** Counts the sentences that take something from a cited source, but have no citation of their own. */
export function countUncited(answer: string, { sources, background = [] }: CheckInit): number {
  const prose = withoutCode(answer);
  const cited = listCitations(prose).flatMap((number) => sources[number - 1] ?? []);
  let facts: readonly (readonly Fact[])[] | undefined;
  let isInCitedList = false;
  return splitSentences(prose).filter(({ text }) => {
    if (isInCitedList && listMarker.test(text)) return false;
    isInCitedList = /:\W*$/.test(text) && listCitations(text).length > 0;
    // Headings, introductions and table rows share the citations of the lines beside them.
    if (listCitations(text).length > 0 || /^\s*[#|]|:\W*$/.test(text)) return false;
    const claim = text.replace(listMarker, '');
    facts ??= [cited, background].map((texts) =>
      texts.flatMap((text) => findFacts(text, { isSource: true })),
    );
    const [stated, given] = facts;
    const isFromSource = (fact: Fact) =>
      fact.form === 'word'
        ? stated!.some(({ noun, readings }) => noun === fact.noun && readings[0] === fact.readings[0])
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

/** Runs of capitalised words inside a sentence, such as a firm's name, of which no word occurs in any text. */
function findInventedNames(claim: string, texts: readonly string[]): readonly string[] {
  // Finds `Ada Lovelace` in `written by Ada Lovelace`.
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
  // Finds each capitalized word of three or more letters.
  const names = (claim.match(/(?<![\p{L}\p{N}])\p{Lu}\p{Ll}{2,}/gu) ?? []).filter(
    (word) => !isIn(background, word) && isName(word),
  );
  // The first word of a sentence is capitalised anyway, so it is not enough alone.
  const hasName = names.some((word) => !claim.replace(/^\P{L}+/u, '').startsWith(word));
  return hasName && !names.some((word) => isIn(own, word)) ? names : [];
}
