/** Matches words of a question to cell values, such as "Spain", "women", or "Anna" for "Anna Schmidt". */

import type { Column } from '../../../../apps/documents/files/table/column.ts';
import { commonWords, stopWords, veryCommonWords } from '../../../../protocol/text/common-words.ts';
import type { NamedColumn } from './columns.ts';
import { signs } from './lexicon.ts';
import { otherNames } from './other-names.ts';
import { isTypo, questionWords, type Word } from './words.ts';

export interface CellFind {
  readonly column: Column;
  readonly cells: readonly string[];
}

export interface CellFinds {
  readonly finds: readonly CellFind[];
  /** 0 to 1: how likely the words name these cells. */
  readonly fit: number;
}

/** The maximum number of distinct values per column that can be matched by name. */
const cellsMax = 20_000;
/** Longer cells are prose, not names. */
const cellCharsMax = 60;
/**
 * Above this many distinct cells, almost any word is part of some name, so common words must be capitalized to match.
 */
const fewNames = 200;

/** Minimum length for typo matching, so that "email" does not match "Emil". */
const slipMin = 5;

/** A name that a question may use, and the cells that it matches. */
interface Entry {
  readonly column: Column;
  readonly cells: readonly string[];
  readonly wordCount: number;
}
type Index = Map<string, Set<Entry>>;

const none: CellFinds = { finds: [], fit: 0 };

export function readCells(columns: readonly NamedColumn[]) {
  const index: Index = new Map();
  for (const named of columns) for (const [words, entry] of listEntries(named)) addEntry(index, words, entry);
  const byWord = new Map<string, readonly [ReadonlySet<Entry>, fit: number]>();

  /** Looks up a word: exactly, by stem, and then as a typo. */
  function seek(word: Word): readonly [ReadonlySet<Entry>, fit: number] {
    const exact = index.get(word.plain);
    const stemmed = index.get(`~${word.stem}`);
    if (exact !== undefined || stemmed !== undefined) {
      return [exact ?? stemmed!, exact === undefined ? 0.97 : 1];
    }
    // "Inactive" is no slip of "active".
    if (isCommon(word) || /^(?:un|non|in|dis)/.test(word.plain)) return [new Set(), 0];
    const slip = [...index.keys()].find((key) => key.length >= slipMin && isTypo(word.plain, key));
    return [index.get(slip ?? '') ?? new Set(), 0.75];
  }

  function lookUp(words: readonly Word[]): { entries: readonly Entry[]; fit: number } {
    for (const word of words) if (!byWord.has(word.plain)) byWord.set(word.plain, seek(word));
    const found = words.map((word) => byWord.get(word.plain)!);
    const entries = [...found[0]![0]].filter((entry) => found.every(([set]) => set.has(entry)));
    const whole = entries.filter((entry) => entry.wordCount === words.length);
    const fit = Math.min(...found.map((match) => match[1]));
    if (whole.length > 0) return { entries: whole, fit: (0.94 + 0.02 * words.length) * fit };
    // "Strike" is no slip of a word within a longer name.
    if (fit < 0.9) return { entries: [], fit: 0 };
    const coverage = words.length / Math.min(...entries.map((entry) => entry.wordCount));
    return { entries, fit: fit * (0.6 + 0.25 * coverage) };
  }

  function find(words: readonly Word[], isFirst = false): CellFinds {
    const [first] = words;
    const text = words.map((word) => word.plain).join(' ');
    const { entries, fit } = lookUp(words);
    const isCapital = !isFirst && /^\p{Lu}/u.test(first!.text);
    const kept = entries.filter((entry) => isCapital || isTelling(words, entry));
    const isSign = stopWords.has(text) || !' g'.includes(signs.get(text)?.tag ?? ' ');
    const isPart = entries.every((entry) => entry.wordCount > words.length);
    if (words.length > 1 || !isSign) {
      return kept.length > 0 ? { finds: groupCells(kept, isPart), fit } : findOther(text);
    }
    // "it" and "us" are usually words, not a department and a country, so their case must match.
    const agreeing = /\p{Lu}/u.test(first!.text)
      ? entries.filter((entry) => entry.cells.includes(first!.text))
      : [];
    if (agreeing.length > 0) return { finds: groupCells(agreeing), fit };
    if (/^\p{Lu}{2,}$/u.test(first!.text)) return findOther(text);
    const whole = kept.filter((entry) => entry.wordCount === 1);
    return whole.length === 0 ? none : { finds: groupCells(whole), fit: 0.3 };
  }

  /** "women" for `F`, "Italian" for Italy, "unpaid" for all that is not paid. */
  function findOther(text: string): CellFinds {
    for (const other of otherNames(text)) {
      const found = lookUp(questionWords(other));
      const whole = found.entries.filter(
        (entry) => entry.cells[0]!.length > 2 || /sex|gender|country|nation|region/i.test(entry.column.name),
      );
      if (found.fit > 0.9 && whole.length > 0) return { finds: groupCells(whole), fit: 0.93 };
    }
    const opposite = /^(?:un|non|in|not )-?(\p{L}{4,})$/u.exec(text)?.[1];
    const finds = opposite === undefined ? none : find(questionWords(opposite));
    if (finds.fit < 0.9) return none;
    const others = finds.finds.flatMap((cellFind) => {
      const cells = distinctCells(cellFind.column).filter((cell) => !cellFind.cells.includes(cell));
      return cellFind.column.type === 'text' || cells.length === 0
        ? []
        : [{ column: cellFind.column, cells }];
    });
    return others.length === 0 ? none : { finds: others, fit: 0.92 };
  }

  return { find };
}

function isCommon({ plain }: Word): boolean {
  return commonWords.has(plain) || veryCommonWords.has(plain) || signs.has(plain);
}

/** Whether these words are distinctive enough to identify a name in this column. */
function isTelling(words: readonly Word[], { column, wordCount }: Entry): boolean {
  const isPart = wordCount > words.length;
  const ends = [words[0]!.plain, words.at(-1)!.plain];
  if (isPart && ends.some((word) => stopWords.has(word) || word.length < 3)) return false;
  return column.distinctCount <= fewNames || !words.every(isCommon) || (!isPart && words.length > 1);
}

/** Lists the names under which a column's cells can be matched. A yes/no column is matched by its own name. */
function listEntries(named: NamedColumn): readonly (readonly [readonly Word[], Entry])[] {
  const { column } = named;
  if (named.isFlag) {
    const cells = [...new Set(column.cells.filter((_, row) => column.values![row] === 1))];
    const words = named.words.filter((word) => !/^(?:is|has|was|are)$/.test(word.plain));
    return cells.length === 0 ? [] : [[words, { column, cells, wordCount: words.length }]];
  }
  if (column.type !== 'category' && column.type !== 'text') return [];
  return distinctCells(column).map((cell) => {
    const words = questionWords(cell).filter((word) => /[\p{L}\d]/u.test(word.plain));
    return [words, { column, cells: [cell], wordCount: words.length }];
  });
}

function addEntry(index: Index, words: readonly Word[], entry: Entry): void {
  for (const key of words.flatMap((word) => [word.plain, `~${word.stem}`])) {
    const entries = index.get(key) ?? new Set();
    index.set(key, entries.add(entry));
  }
}

function distinctCells(column: Column): readonly string[] {
  const cells = new Set(column.cells.filter((cell) => cell !== '' && cell.length <= cellCharsMax));
  return [...cells].slice(0, cellsMax);
}

function groupCells(entries: readonly Entry[], isPart = false): readonly CellFind[] {
  const byColumn = Map.groupBy(entries, (entry) => entry.column);
  const finds = [...byColumn].map(([column, own]) => ({
    column,
    cells: own.flatMap((entry) => entry.cells),
  }));
  if (finds.length < 2 || !isPart) return finds;
  // Half a name is the one that more rows have: "Disney" makes films, and is in the title of one.
  const countOf = ({ column, cells }: CellFind): number => {
    const named = new Set(cells);
    return column.cells.reduce((count, cell) => count + Number(named.has(cell)), 0);
  };
  return finds.toSorted((a, b) => countOf(b) - countOf(a));
}
