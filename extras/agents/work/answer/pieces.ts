/** Splits a question into pieces and interprets each for the given table. The most likely split wins. */

import { sortedOf } from '../../../../analysis/statistics.ts';
import type { Table } from '../../../../apps/documents/files/table/table.ts';
import { commonWords } from '../../../../protocol/text/common-words.ts';
import { readCells } from './cells.ts';
import {
  type ColumnFind,
  findColumns,
  findPeople,
  type NamedColumn,
  nameColumns,
  usualQuantity,
} from './columns.ts';
import { readDay, readSpokenNumber } from './days.ts';
import { readDebt } from './debts.ts';
import { anybody, money, ordinals, people, signs, type Tag } from './lexicon.ts';
import type { Piece, Reading } from './piece.ts';
import { currencyOf, unitOf } from './units.ts';
import { closeness, isTypo, questionWords, type Word } from './words.ts';

export type TableWords = Readonly<ReturnType<typeof wordsOfTable>>;

/** Collects a table's vocabulary: its column names, cell values and nouns for rows. */
export function wordsOfTable(table: Pick<Table, 'name' | 'columns'>) {
  const columns = nameColumns(table.columns);
  const counted = columns.flatMap((column) => (column.isQuantity ? [column.words.at(-1)!.stem] : []));
  // A row of shop.csv is no shop where a shop has several, but one of flights.csv is a flight, whatever number it has.
  const isName = ({ words, column, isQuantity, isNumbering }: NamedColumn): boolean =>
    words.length === 1 && !isQuantity && !isNumbering && !/^\S*\d\S*$/.test(column.top[0]?.text ?? '');
  const names = columns.filter((column) => column.isKey || isName(column));
  const keys = names.flatMap((name) => name.words.map((word) => word.stem));
  const file = questionWords(table.name.replace(/(\.\w+)+$/, ''));
  const head = file.findLast((word) => /\p{L}/u.test(word.plain));
  const persons = findPeople(columns);
  const isOfPersons =
    persons ?? columns.find((column) => /(?:\b|_)(?:age|sex|gender)(?:\b|_)/i.test(column.column.name));
  const everybody = persons?.isKey === false ? people : `${people} ${anybody}`;
  const called = questionWords(isOfPersons === undefined ? '' : everybody);
  // "Customers" are no rows where a customer has several.
  const others = columns
    .filter((column) => !column.isKey && !column.isQuantity)
    .flatMap((column) => column.words);
  const rows = called.filter((word) => others.every((other) => closeness(word, other) < 0.8));
  const nouns = [...questionWords('row record entry line case observation transaction'), ...rows, ...file];
  // "Stock" is what `In stock` counts, whatever the file is called.
  const amounts = new Set([...counted, ...questionWords(money).map((word) => word.stem)]);
  const dates = columns.filter(({ column, isMonths }) => column.type === 'date' && !isMonths);
  const times = sortedOf(dates.flatMap(({ column }) => [...column.values!]));
  const cells = readCells(columns);
  // "Porto" of porto.csv may be a city in it.
  const isKnown = head === undefined || amounts.has(head.stem) || keys.includes(head.stem);
  return {
    columns,
    /** The people that the rows describe. */
    persons,
    cells,
    /** The table's earliest and latest timestamp. */
    span: times.length === 0 ? undefined : ([times[0]!, times.at(-1)!] as const),
    /** "Flights" for flights.csv, where the number of a flight is in many rows. */
    fileNoun: isKnown || cells.find([head]).fit > 0.9 ? undefined : head,
    rowNouns: nouns.filter((word) => !amounts.has(word.stem)),
  };
}

/** Maximum words parsed per question and per token. Questions about a single value are rarely longer. */
const questionWordsMax = 60;
const pieceWordsMax = 6;

/** "In the attached list of cities", "over all the months": all rows, no condition. */
const wholeTable =
  /\b(?:in|from|of) (?:the|this|my|our) (?:(?:attached|enclosed) \w+(?: of \w+)?|(?:file|list|table|sheet) of \w+)|\b(?:over|across) all (?:the )?\w+(?= in th|[,.?!]|$)/gi;

export function cutQuestion(question: string, table: TableWords): readonly Piece[] {
  // "Quick one for Monday - which …", "my boss wants to know the …"
  const asked = question
    .replace(/(?<=\p{L})\s+[-–—]+\s+(?=\p{L})/gu, ': ')
    .replace(/[^.?!:,;]*\b(?:to know|wondering|curious)\b/gi, '')
    .replace(wholeTable, '');
  const words = questionWords(asked).slice(0, questionWordsMax);
  /** The likeliest way to read all from each word on. */
  const best: { total: number; pieces: readonly Piece[] }[] = [];
  best[words.length] = { total: 0, pieces: [] };
  for (let at = words.length - 1; at >= 0; at -= 1) {
    for (let count = 1; count <= Math.min(pieceWordsMax, words.length - at); count += 1) {
      const reading = readSpan(words, { at, count, table });
      if (reading === undefined) continue;
      const total = reading.fit * count + best[at + count]!.total;
      if (total <= (best[at]?.total ?? -1)) continue;
      const said = words.slice(at, at + count).map((word) => word.text);
      best[at] = { total, pieces: [{ ...reading.piece, text: said.join(' ') }, ...best[at + count]!.pieces] };
    }
  }
  return best[0]!.pieces;
}

/** Lists the possible readings of a span of words. The most likely wins, and the alternatives stay attached to it. */
function readSpan(
  words: readonly Word[],
  { at, count, table }: { at: number; count: number; table: TableWords },
): Reading | undefined {
  const span = words.slice(at, at + count);
  const text = span.map((word) => word.plain).join(' ');
  if (count === 1 && /^[?;.!:,]$/.test(text)) return { piece: { tag: text === ',' ? ',' : ';' }, fit: 1 };
  const day = table.columns.some((column) => column.column.type === 'date') ? readDay(words, at) : undefined;
  if (day?.[1] === count) return { piece: { tag: '@', day: day[0] }, fit: 0.97 };
  if (span.some((word) => /^[?;.!:,]$/.test(word.plain))) return undefined;
  const before = words[at - 1]?.plain ?? '';
  // "The price" and "price of" name a column by one word only.
  const ends = [span[0]!, span.at(-1)!].map((word) => signs.get(word.plain)?.tag ?? '-');
  const isLoose = / |[pieyjr]/.test(ends.join(''));
  // "Who", also where a column is called so.
  const named = signs.get(text)?.tag === 'w' ? [] : findColumns(span, table.columns);
  const columns = count > 1 && isLoose ? named.filter((columnFind) => columnFind.fit > 0.95) : named;
  const cells = table.cells.find(span, at === 0);
  const own = signs.get(text);
  const sign = own ?? signs.get(span[0]!.plain);
  const certainty = own?.tag === ' ' ? [0.45, 0.9] : [0.93, 0.98];
  // "Bird strikes" of birdstrikes.csv.
  if (count > 1 && text.replaceAll(' ', '') === table.fileNoun?.plain) {
    return { piece: { tag: 'R' }, fit: 1.01 };
  }
  const readings: (Reading | undefined)[] = [
    own === undefined
      ? undefined
      : { piece: { tag: own.tag, sign: own }, fit: certainty[count > 1 ? 1 : 0]! },
    readSpokenNumber(span, before, table.span),
    readUnit(span, before, table),
    readDebt(text, table.columns),
    count === 1 ? readWord(words, at, table) : readNamedCell(span, table),
    cells.fit > 0 ? { piece: { tag: 'V' }, fit: cells.fit } : undefined,
    columns.length > 0 ? { piece: { tag: tagOfColumn(columns) }, fit: columns[0]!.fit } : undefined,
  ];
  const found = readings.filter((reading) => reading !== undefined).sort((a, b) => b.fit - a.fit)[0];
  if (found === undefined) return count === 1 ? { piece: { tag: 'u' }, fit: 0 } : undefined;
  return { fit: found.fit, piece: { sign, columns, cells: cells.finds, ...found.piece } };
}

export function tagOfColumn(finds: readonly ColumnFind[]): Tag {
  const { named, fit } = finds[0]!;
  if (named.isFlag) return 'V';
  // If a text column and a numeric column match equally well, prefer the numeric one.
  if (finds.some((columnFind) => columnFind.named.isQuantity && columnFind.fit === fit)) return 'Q';
  return named.column.type === 'date' ? 'D' : 'N';
}

/** Reads a cell value next to its column's name, as in "basic plan" or "class 7B". */
function readNamedCell(span: readonly Word[], { cells, columns }: TableWords): Reading | undefined {
  for (const at of [1, span.length - 1]) {
    for (const isTurned of [false, true]) {
      const left = span.slice(0, at);
      const right = span.slice(at);
      const [name, cell] = isTurned ? [right, left] : [left, right];
      const named = findColumns(name, columns).filter((column) => column.fit >= 0.75);
      const { finds: found, fit } = cells.find(cell);
      // A name may include a word such as "plus" that would otherwise be grammar.
      const isWhole = fit > 0.9 || fit < 0.4;
      const finds = found.filter(
        (cellFind) => isWhole && named.some((two) => two.named.column === cellFind.column),
      );
      if (finds.length > 0) return { piece: { tag: 'V', cells: finds, columns: [] }, fit: 0.99 };
    }
  }
  return undefined;
}

/** Reads a unit that follows a number, or the unit in which a result is requested. */
function readUnit(span: readonly Word[], before: string, { columns }: TableWords): Reading | undefined {
  const text = span.map((word) => word.plain).join(' ');
  const money = currencyOf(text);
  const isPriced = money !== undefined && columns.some((column) => column.unit === money);
  const named = isPriced ? money : (unitOf(text) ?? money);
  const unit = span.length > 2 ? undefined : named;
  const isMeasured = /^\d/.test(before) || (/^(?:in|to|into|as|many)$/.test(before) && text.length > 1);
  if (unit === undefined || !isMeasured) return undefined;
  return { piece: { tag: 'U', unit }, fit: /^(?:in$|\d)/.test(before) ? 0.95 : 0.9 };
}

/** Interprets a single word as a rank, a row's name or a typo. */
function readWord(words: readonly Word[], at: number, table: TableWords): Reading | undefined {
  const { plain, stem } = words[at]!;
  // "Film" for movies.csv; "does not work" is no worker of staff.csv.
  const isVerb = /[xi]/.test(signs.get(words[at - 1]?.plain ?? '')?.tag ?? '');
  const likeFile = table.fileNoun === undefined || isVerb ? 0 : closeness(words[at]!, table.fileNoun);
  if (stem === table.fileNoun?.stem) return { piece: { tag: 'R' }, fit: 1.01 };
  if (table.persons?.isKey === false && anybody.split(' ').includes(plain)) {
    return { piece: { tag: 'N', columns: [{ named: table.persons, fit: 1 }] }, fit: 0.82 };
  }
  const rank = ordinals.indexOf(plain) + 1;
  if (rank > 1 && signs.get(words[at + 1]?.plain ?? '')?.tag === 'o') {
    return { piece: { tag: 'n', value: rank }, fit: 0.97 };
  }
  if (/^[$€£]$/.test(plain)) return { piece: { tag: ' ' }, fit: 0.5 };
  const pluralFitMin = plain.length > 7 ? 0.75 : 0.85;
  // "In 2024" of a file that is called so.
  const fitMin = plain.endsWith('s') ? pluralFitMin : 0.98;
  if (likeFile >= 0.85 || table.rowNouns.some((noun) => closeness(words[at]!, noun) >= fitMin)) {
    return /^\d+$/.test(plain) ? { piece: { tag: ' ' }, fit: 0.98 } : { piece: { tag: 'R' }, fit: 0.82 };
  }
  if (anybody.split(' ').includes(plain)) return { piece: { tag: 'R' }, fit: 0.5 };
  // "Amount" of a table whose money is called gross or fee.
  const usual = /^amounts?$/.test(plain) ? usualQuantity(table.columns) : undefined;
  if (usual !== undefined) return { piece: { tag: 'Q', columns: [{ named: usual, fit: 1 }] }, fit: 0.45 };
  if (signs.has(plain) || commonWords.has(plain) || plain.length < 5) return undefined;
  const slip = [...signs].find(([name]) => isTypo(plain, name));
  return slip === undefined ? undefined : { piece: { tag: slip[1].tag, sign: slip[1] }, fit: 0.55 };
}
