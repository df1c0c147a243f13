/** Parses the pieces of one question into a clause: the operation, its columns, and its filters. */
import { findColumns, findPeople, type NamedColumn, pickColumn } from './columns.ts';
import { groupOf, placeAll } from './grammar.ts';
import type { Piece } from './piece.ts';
import type { TableWords } from './pieces.ts';
import type { AskedPeriod, Condition, Day, Grouping, Test } from './query.ts';
import { questionWords } from './words.ts';

type Pieces = readonly Piece[];
export type Clause = ReturnType<typeof readClause>;

export const charsOf = (pieces: Pieces): string => pieces.map((piece) => piece.tag).join('');
export const clauseText = (pieces: Pieces): string => pieces.map((piece) => piece.text).join(' ');

/** The maximum number of questions answered from one message. */
const clausesMax = 6;

export function readClauses(pieces: Pieces, table: TableWords): readonly Clause[] {
  const read: Clause[] = [];
  for (const clause of joinEchoes(splitSentences(pieces)).slice(0, clausesMax)) {
    read.push(shareParts(readClause(clause, table), read.at(-1), clause));
  }
  return read.map((clause, at) => shareParts(clause, read[at + 1]));
}

/** Splits a question at sentence ends, and at an "and" that introduces another request. */
function splitSentences(pieces: Pieces): readonly Pieces[] {
  const clauses: Piece[][] = [[]];
  pieces.forEach((piece, at) => {
    const left = charsOf(clauses.at(-1)!);
    const right = charsOf(pieces.slice(at + 1)).replaceAll(' ', '');
    const isNew = /[ahmosw].*[QNDVRdgu]/.test(left) && /^[pigj]*(?:[whm]|[aos][^jr,;]*[QNDR])/.test(right);
    if (piece.tag === ';' || ('j,'.includes(piece.tag) && isNew)) clauses.push([]);
    else clauses.at(-1)!.push(piece);
  });
  return clauses;
}

/**
 * Merges follow-ups such as "… and how much?" or "… and who was it?" into the previous clause, which answers them
 * anyway.
 */
function joinEchoes(clauses: readonly Pieces[]): readonly Pieces[] {
  const joined: Pieces[] = [];
  for (const clause of clauses) {
    const chars = charsOf(clause).replace(/[ pigjr,]/g, '');
    const before = joined.at(-1) ?? [];
    // "… and what that average was".
    const isSaid = chars === 'wa' && charsOf(before).includes('a');
    const isEcho =
      /^[whmRD]*$/.test(chars) || ((isSaid || /^w[^ahos]*$/.test(chars)) && clause.some(isPronoun));
    if (isEcho && /o/.test(charsOf(before))) {
      joined[joined.length - 1] = [...before, ...clause.filter((piece) => 'wNDQ'.includes(piece.tag))];
    } else if (/[ahmoswfkl]|[QNDV].*[QNDV@#]|[QNDVRu].*[ey]/.test(chars) || /g.*V/.test(charsOf(clause))) {
      joined.push(clause);
    }
  }
  return joined;
}

function isPronoun({ text }: Piece): boolean {
  return /^(?:them|they|those|these|their|it|its|that|there|then|he|she|his|her)$/i.test(text);
}

/**
 * Lets a clause inherit missing parts from its neighbour, as in "the average and the median of the price for each
 * region".
 */
function shareParts(own: Clause, other: Clause | undefined, said: Pieces = []): Clause {
  // "Which shop sold the most lamps and which the most soap?"
  const isSame = own.subjects.length === 0 && said.length > 0 && other?.chars.includes('wN') === true;
  const clause = isSame ? { ...own, subjects: other.subjects } : own;
  const isBare = !/[QNDRd]|w.*g/.test(clause.chars);
  if (other === undefined || (!isBare && !said.some(isPronoun))) return clause;
  const hasOwn = clause.conditions.length > 0 || clause.base.length > 0;
  const { base, listed } = hasOwn ? clause : other;
  // "How many of them" and "and how many in May" inherit the previous clause's conditions.
  const isOfThem = !hasOwn || /\b(?:of (?:them|those|these)|how (?:many|much) in)\b/i.test(clauseText(said));
  const isFree = ({ column }: Condition): boolean =>
    clause.conditions.every((condition) => condition.column !== column);
  const conditions = [...(isOfThem ? other.conditions.filter(isFree) : []), ...clause.conditions];
  const measures = isBare ? other.measures : clause.measures;
  return { ...clause, measures, conditions, base, listed, group: clause.group ?? other.group };
}

function readClause(raw: Pieces, table: TableWords) {
  // "The length of a trip" is that of each row.
  const spoken = raw.flatMap((piece, at) => {
    const isEach = piece.tag === 'u' && /^(?:of|per) an?$/i.test(`${raw[at - 2]?.text} ${raw[at - 1]?.text}`);
    if (' ,;'.includes(piece.tag)) return [];
    return isEach ? [{ ...piece, tag: 'R' as const }] : [piece];
  });
  const placed = placeAll(spoken, table);
  const pieces = placed.filter((piece) => piece.isLeftOut !== true);
  const { columns } = table;
  const asked = pieces.filter((piece) => 'aohmsf'.includes(piece.tag));
  // "What is the total?" of a table with a column of that name.
  const implied = pieces.filter(
    (piece) => 'QND'.includes(piece.tag) && 'aoh'.includes(piece.sign?.tag ?? '-'),
  );
  const nouns = pieces.filter((piece) => piece.tag === 'R').map((piece) => piece.text);
  return {
    columns,
    pieces,
    said: raw,
    chars: charsOf(pieces),
    leftOut: placed
      .filter((piece) => piece.isLeftOut === true || piece.tag === 'u')
      .map((piece) => piece.text),
    /** The requested aggregates, in the order of the question. */
    operators: asked.length > 0 ? asked : implied.map((piece) => ({ ...piece, tag: piece.sign!.tag })),
    /** Quantities that are named outside conditions. */
    measures: pieces.flatMap((piece) => (piece.tag === 'Q' ? (pickNamed(piece) ?? []) : [])),
    /** The subjects of the question, such as "which customer", "how many products" or "when". */
    subjects: pieces.flatMap((piece) => subjectOf(piece, pieces, columns) ?? []),
    group: pieces.find((piece) => piece.tag === 'G')?.group,
    ...splitConditions(pieces),
    rowNoun: nouns.find((noun) => !/^(?:rows?|records?)$/i.test(noun)),
  };
}

/** Returns the column that a piece names, if it is unambiguous. */
export function pickNamed({ columns = [], tag }: Piece, isCounted = false): NamedColumn | undefined {
  // "How many orders?" counts their numbers, not their dates.
  const key = columns.find((column) => isCounted && column.named.isNumbering && column.fit > 0.75);
  if (key !== undefined) return key.named;
  return (
    (tag === 'Q' ? pickColumn(columns, (candidate) => candidate.isQuantity) : undefined) ??
    pickColumn(columns)
  );
}

function subjectOf(piece: Piece, all: Pieces, columns: readonly NamedColumn[]): Grouping | undefined {
  if (piece.tag === 'd') return groupOf(piece, columns);
  const word = piece.tag === 'w' ? piece.text.toLowerCase() : '';
  // "Who directed it" asks for the director.
  const isPerson = word.startsWith('who') && all[all.indexOf(piece) + 1]?.tag !== 'N';
  const isTime = word === 'when' && all.every((piece) => piece.tag !== 'D');
  const isCounted = /^(?:|.*[hs]p*)$/.test(charsOf(all.slice(0, all.indexOf(piece))));
  const texts = columns.filter((column) => !column.isQuantity);
  const named =
    ('ND'.includes(piece.tag) ? pickNamed(piece, isCounted) : undefined) ??
    (isPerson ? findPeople(columns) : undefined) ??
    (isTime ? columns.find((column) => column.column.type === 'date') : undefined) ??
    (word === 'where'
      ? ['place', 'area'].flatMap((word) => findColumns(questionWords(word), texts))[0]?.named
      : undefined);
  return named && { column: named.column };
}

/**
 * Splits the conditions of a share question into those of the part and those of the total. In "What share of the orders
 * from Spain was late", Spain defines the total.
 */
function splitConditions(pieces: Pieces) {
  const { conditions, listed } = mergeConditions(pieces.flatMap((piece) => piece.conditions ?? []));
  const [, before = '', shared = ''] = /^(.*?s)([pQNR]*=)/.exec(charsOf(pieces)) ?? [];
  const first = before.length + shared.length - 1;
  const verb = pieces.findIndex(({ tag, conditions }, at) => {
    const test = conditions?.[0]?.test;
    // "… of men survived".
    const isDone = at > first && test?.type === 'cells' && test.said.endsWith('ed');
    return at >= before.length && ('iwg'.includes(tag) || isDone);
  });
  const isBase = ({ column, test }: Condition): boolean => {
    const at = pieces.findIndex((piece) =>
      piece.conditions?.some((condition) => condition.column === column),
    );
    // "Of the women in Dublin": the women of all in Dublin.
    const isPlace = verb < 0 && at > first && pieces[at - 1]?.tag === 'p';
    return test.type === 'date' || isPlace || at < verb;
  };
  const base = before === '' ? [] : conditions.filter(isBase);
  const isAll = base.length === conditions.length;
  return {
    conditions: isAll ? conditions : conditions.filter((condition) => !base.includes(condition)),
    /** For a share: the conditions that define the total. */
    base: isAll ? [] : base,
    /** Values of one column that are reported separately: "for tables and for chairs". */
    listed,
  };
}

/** Merges conditions on the same column, so that "Spain and France" matches rows with either value. */
function mergeConditions(conditions: readonly Condition[]) {
  const merged: Condition[] = [];
  let listed: Grouping | undefined;
  for (const condition of conditions) {
    const { column, isNot } = condition;
    const at = merged.findIndex((condition) => condition.column === column && condition.isNot === isNot);
    const cellsOf = ({ test }: Condition): string => (test.type === 'cells' ? test.cells.join('\n') : '');
    const opposite = merged.findIndex(
      (candidate) => candidate.column === column && cellsOf(candidate) === cellsOf(condition),
    );
    // "Smokers and non-smokers" means all rows, grouped by that column.
    if (merged[opposite]?.isNot === !isNot && cellsOf(condition) !== '') {
      merged.splice(opposite, 1);
      listed = { column };
      continue;
    }
    const test = at < 0 ? undefined : mergeTests(merged[at]!.test, condition.test);
    if (test === undefined) merged.push(condition);
    else merged[at] = { ...condition, test };
    if (isNot || test === undefined) continue;
    if (test.type === 'cells') listed = { column };
    if (test.type === 'date' && test.days.length > 1) listed = { column, period: periodOf(test.days[0]!) };
  }
  return { conditions: merged, listed };
}

function mergeTests(first: Test, other: Test): Test | undefined {
  if (first.type === 'cells' && other.type === 'cells') {
    const cells = [...new Set([...first.cells, ...other.cells])];
    return { type: 'cells', cells, said: `${first.said}, ${other.said}` };
  }
  if (
    first.type !== 'date' ||
    other.type !== 'date' ||
    first.compare !== 'equal' ||
    other.compare !== 'equal'
  ) {
    return undefined;
  }
  const last = first.days.at(-1)!;
  const next = other.days[0]!;
  // "In March in 2024" is one month.
  const isOne = Object.keys(last).every((key) => !(key in next));
  return {
    ...first,
    days: isOne ? [...first.days.slice(0, -1), { ...last, ...next }] : [...first.days, next],
  };
}

function periodOf(day: Day): AskedPeriod {
  const finest = (['weekday', 'day', 'month', 'quarter'] as const).find((part) => day[part] !== undefined);
  return finest ?? 'year';
}
