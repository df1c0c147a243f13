/**
 * Translates a natural-language question into queries over one table. Words that cannot be mapped are reported, not
 * guessed.
 */
import { sortedOf } from '../../../../analysis/statistics.ts';
import { type Clause, charsOf, clauseText, pickNamed, readClauses } from './clause.ts';
import { findColumns, findHinted, type NamedColumn, nameOfRows, usualQuantity } from './columns.ts';
import { owing } from './debts.ts';
import { money, pieces as stock } from './lexicon.ts';
import { otherNames } from './other-names.ts';
import type { Piece } from './piece.ts';
import { cutQuestion, type TableWords } from './pieces.ts';
import type { Aggregate, Condition, Grouping, Query, Understanding } from './query.ts';
import { unitOf } from './units.ts';
import { closeness, questionWords } from './words.ts';

/** Parses a question about a table. Returns `null` if it asks for nothing that the table could answer. */
export function readTableQuestion(question: string, table: TableWords): Understanding | null {
  const pieces = cutQuestion(question, table);
  const clauses = readClauses(pieces, table);
  const chars = clauses.map((clause) => charsOf(clause.said)).join('');
  const isOthers = pieces.some((piece) => piece.tag === '!');
  if (clauses.length === 0 || isOthers || !isAboutTable(chars, table)) return null;
  const made = clauses.map(queriesOf);
  const problems = made.flatMap(({ queries, problem = '' }, at) => {
    const isOpen = queries.length === 0 && made.some((reading) => reading.queries.length > 0);
    return isOpen ? `I left open “${clauseText(clauses[at]!.said)}”. ${problem}` : problem || [];
  });
  return {
    queries: made.flatMap((reading) => reading.queries),
    problem: problems.length === 0 ? undefined : problems.join(' '),
    warning: made.flatMap((reading) => reading.warning ?? []).join(' ') || undefined,
    isAbsent: made.some((reading) => reading.isAbsent),
    isDifference: pieces.some((piece) => piece.tag === 'f'),
  };
}

/**
 * Whether the question is about this table: it asks for something in scope, and has no more unknown words than known
 * ones.
 */
function isAboutTable(chars: string, { columns }: TableWords): boolean {
  const countOf = (tags: RegExp): number => chars.match(tags)?.length ?? 0;
  const known = countOf(columns.length > 0 ? /[QNDVRd@#=]/g : /[ahmos]/g);
  const strange = countOf(/u/g);
  const isKnown = known > 0 && known + countOf(/[aho]/g) >= strange;
  return isKnown || (strange < 2 && /[ahmos]/.test(chars));
}

/** A query before the parts that all queries of a clause share. */
type Part = Partial<Query> & Pick<Query, 'aggregate'>;
/** The partial queries, or a sentence that says what was not understood. */
type Parts = readonly Part[] | string;

function queriesOf(clause: Clause): Understanding {
  const { pieces, chars, conditions, base, rowNoun, leftOut } = clause;
  const strange = pieces.filter((piece) => piece.tag === 'u').map((piece) => piece.text);
  const absent = strange.length > 0 ? `The table has nothing called “${strange.join('” or “')}”.` : undefined;
  const parts = findProblem(clause) ?? readParts(clause);
  // "Blue chairs", "Atlantis": these are no details, and neither is what should have been computed.
  const isAbsent = strange.some((text) => /^\p{Lu}/u.test(text));
  const isTold = /[hQ=]|R.*[NDd]|[NDd].*R/.test(chars) && !/wR*u/.test(chars);
  const isDetail = strange.length === 0 || (isTold && !isAbsent && !pieces.some(isTelling));
  if (typeof parts === 'string') return { queries: [], problem: absent ?? parts, isAbsent };
  if (!isDetail) return { queries: [], problem: absent, isAbsent };
  const unit = pieces.find((piece) => piece.tag === 'U')?.unit;
  const common = { conditions: [...base, ...conditions], unit: unitOf(unit ?? '') ?? unit, rowNoun };
  const warning = `The table has nothing called “${leftOut.join('” or “')}”, so the figure takes no account of that.`;
  const queries = parts.map((part) => atLast(clause, { ...common, ...part }));
  return { queries, warning: leftOut.length === 0 ? undefined : warning };
}

/**
 * Restricts a stock quantity such as population to the latest year, unless the question names a year or groups by it.
 */
function atLast({ columns, subjects }: Clause, query: Query): Query {
  const { conditions, group, measure, shareOf } = query;
  const isState = columns.some((column) => column.isState && column.column === measure);
  const date = columns.find(
    (column) => column.column.type === 'date' && !column.isMonths && !column.isKey,
  )?.column;
  const isTimed = [...conditions, ...subjects, group, group?.and].some((named) => named?.column === date);
  const isPlain = /^(?:sum|value)$/.test(query.aggregate) && query.change === undefined;
  if (!isState || date === undefined || isTimed || !isPlain) return query;
  const last = date.cells[date.values!.indexOf(sortedOf(date.values!).at(-1)!)]!;
  const then: Condition = { column: date, test: { type: 'cells', cells: [last], said: last }, isNot: false };
  return { ...query, conditions: [...conditions, then], shareOf: shareOf && [...shareOf, then] };
}

/** Whether an unknown word restricts the rows, as in "blue chairs" or "women", and so must not be ignored. */
function isTelling({ tag, text }: Piece, at: number, all: readonly Piece[]): boolean {
  const next = all[at + 1];
  const isNoun = 'uVR'.includes(next?.tag ?? '-') || next?.conditions?.[0]?.test.type === 'cells';
  return tag === 'u' && ((isNoun && !text.endsWith('s')) || otherNames(text.toLowerCase()).length > 0);
}

/** Describes the first piece of the clause that is unused or ambiguous. */
function findProblem({ pieces, columns, measures }: Clause): string | undefined {
  const lost = pieces.find((piece) => 'klbxzey#@V'.includes(piece.tag));
  if (lost !== undefined) return `I do not know what “${lost.text}” belongs to.`;
  const vague = pieces.find((piece) => 'QND'.includes(piece.tag) && pickNamed(piece) === undefined);
  const names = vague?.columns?.slice(0, 4).map((column) => column.named.column.name);
  if (names !== undefined) return `“${vague!.text}” may be ${names.join(' or ')}.`;
  // "How tall" of a table without heights.
  const asked =
    measures.length > 0 ? undefined : pieces.find((piece) => piece.tag === 'w' && piece.sign?.hints);
  const isKnown = asked === undefined || findHinted(asked.sign!.hints!, columns) !== undefined;
  return isKnown ? undefined : `“${asked.text}” by which column?`;
}

function readParts(clause: Clause): Parts {
  const { operators, subjects, group, listed, chars, conditions, pieces } = clause;
  const has = (tag: string): boolean => operators.some((piece) => piece.tag === tag);
  const orders = operators.filter((piece) => piece.tag === 'o');
  const aggregates = aggregatesOf(clause);
  if (orders.length === 1 && has('f')) return readGrowth(clause, orders[0]!);
  if (orders.length === 1 && has('s')) return 'Ask for the figure of each first.';
  if (has('s')) return readShare(clause);
  if (orders.length > 0) {
    // "Mean, median and max of the price" are figures of one column.
    const isPlain = aggregates.length > 0 && subjects.length === 0 && (group ?? listed) === undefined;
    if (isPlain && orders.every((piece) => piece.sign?.hints?.includes('*'))) {
      return readAggregates(clause, [...aggregates, ...orders.map((order) => extremeOf(order.sign?.order))]);
    }
    const read = orders.map((piece) => readOrder(clause, piece));
    return (
      read.find((result) => typeof result === 'string') ?? read.filter((result) => typeof result !== 'string')
    );
  }
  // "Directors of more than ten films."
  const many = pieces.find((piece) => piece.having !== undefined);
  const named = pickNamed(pieces.find((piece) => piece.tag === 'N') ?? { tag: 'N', text: '' });
  if (many !== undefined && named !== undefined) {
    const counted = pickNamed(many, true);
    const aggregate = counted === undefined || counted.isKey ? 'count' : 'distinct';
    return [{ aggregate, measure: counted?.column, group: { column: named.column }, having: many.having }];
  }
  if (aggregates.includes('distinct')) {
    if (subjects[0] === undefined) return 'Different what?';
    return [{ aggregate: has('h') ? 'distinct' : 'value', measure: subjects[0].column }];
  }
  const typical = aggregates.includes('mean') ? readTypical(clause) : undefined;
  if (typical !== undefined) return typical;
  if (has('h') && !(aggregates.includes('mean') && groupOf(clause) === undefined)) return readCount(clause);
  // "Customers who spent more than 500 in total."
  const having = /N.*=.*a/.test(chars)
    ? conditions.find((condition) => condition.test.type === 'number')
    : undefined;
  if (having?.test.type === 'number') {
    const common = { measure: having.column, group: subjects[0], having: having.test };
    const others = conditions.filter((condition) => condition !== having);
    return aggregates.map((aggregate) => ({ ...common, aggregate, conditions: others }));
  }
  if (aggregates.length > 0) return readAggregates(clause, aggregates);
  const isDebt = pieces.some((piece) => owing.test(piece.text));
  const debt = isDebt ? (measureOf(clause) ?? usualQuantity(clause.columns)) : undefined;
  if (debt !== undefined) {
    const each = groupOf(clause) ?? (chars.includes('w') ? subjects[0] : undefined);
    return [{ aggregate: 'sum', measure: debt.column, group: each }];
  }
  if (!has('m') && !has('f')) return readCells(clause);
  const measure = measureOf(clause) ?? usualQuantity(clause.columns);
  if (measure === undefined) return 'How much of what?';
  // "How much is it", "how much does it cost": a price, no total.
  const text = clauseText(pieces);
  const isPriced = measure.isLevel || conditions.some((condition) => isOfGoods(condition.column.name));
  const isPrice =
    /^how much (?:does|do)\b.*\bcost\b/i.test(text) || (isPriced && /^how much (?:is|are)\b/i.test(text));
  return [{ aggregate: isPrice ? 'mean' : 'value', measure: measure.column, group: groupOf(clause) }];
}

/** "How much does a member pay on average?" is the mean of the members' totals, not of the rows. */
function readTypical(clause: Clause): Parts | undefined {
  const { chars, pieces, columns } = clause;
  const at = /^[hm][^i]*ia?(?=N)/.exec(chars)?.[0].length;
  const each = at === undefined || clause.group !== undefined ? undefined : pickNamed(pieces[at]!);
  if (each === undefined || each.isKey) return undefined;
  const group = { column: each.column };
  if (chars.startsWith('h') && clause.measures.length === 0) {
    return readCount({
      ...clause,
      group,
      subjects: clause.subjects.filter((subject) => subject.column !== each.column),
    });
  }
  const measure = measureOf(clause) ?? usualQuantity(columns);
  const isOfOne = measure === undefined || measure.isLevel || /\bcosts?\b/i.test(clauseText(pieces));
  return isOfOne ? undefined : [{ aggregate: 'sum', measure: measure.column, group, over: 'mean' }];
}

function aggregatesOf({ operators }: Clause): readonly Aggregate[] {
  return operators.flatMap((piece) => piece.sign?.aggregates ?? []);
}

const extremeOf = (order?: 'most' | 'least'): Aggregate => (order === 'most' ? 'max' : 'min');

/** Maximum number of groups, such as customers, for which listing each average is useful. A heuristic. */
const listedMax = 25;

/** Returns the clause's grouping. Values joined by "or", as in "open or overdue", are not grouped. */
function groupOf({ group, listed, chars }: Clause): Grouping | undefined {
  return group ?? (chars.includes('r') ? undefined : listed);
}

/** Returns the column that the clause names, or else the one implied by a verb or a phrase such as "how tall". */
function measureOf({ measures, pieces, columns }: Clause): NamedColumn | undefined {
  const hints = pieces.flatMap((piece) => ('wgm'.includes(piece.tag) ? (piece.sign?.hints ?? []) : []));
  return measures[0] ?? findHinted(hints, columns)?.named;
}

function nameOf({ columns }: Clause, grouping: Grouping | undefined): NamedColumn | undefined {
  return columns.find((column) => column.column === grouping?.column);
}

/** Whether the grouping column is unique, so that each group is one row. */
function isRow(clause: Clause, grouping: Grouping): boolean {
  return grouping.period === undefined && nameOf(clause, grouping)?.isKey === true;
}

function readShare(clause: Clause): Parts {
  const { base, measures, subjects, group, listed } = clause;
  const conditions = [...base, ...clause.conditions];
  const each = group ?? listed ?? (clause.conditions.length === 0 ? subjects[0] : undefined);
  if (clause.conditions.length === 0 && each === undefined) return 'The share of what?';
  const named = each === undefined ? nameOf(clause, subjects[0]) : undefined;
  const measure = measures[0] ?? (named?.isKey === false ? named : undefined);
  let aggregate: 'count' | 'sum' | 'distinct' = 'count';
  if (measure !== undefined) aggregate = measure.isQuantity ? 'sum' : 'distinct';
  const isOfEach = clause.conditions.some((condition) => condition.column !== each?.column);
  const shareOf = conditions.filter(
    (condition) => base.includes(condition) || (isOfEach && condition.column === each?.column),
  );
  return [{ aggregate, measure: measure?.column, conditions, shareOf, group: each }];
}

/** Interprets a question about growth, such as "Which country grew the most?" */
function readGrowth(clause: Clause, { sign }: Piece): Parts {
  const { columns, subjects, group = subjects[0], operators } = clause;
  const date = columns.find((column) => column.column.type === 'date')?.column;
  const measure = measureOf(clause) ?? usualQuantity(columns) ?? columns.find((column) => column.isState);
  if (date === undefined || group === undefined || group.column === date || measure === undefined) {
    return 'Ask for the figure of each first.';
  }
  const isFall = operators.some((piece) => /^(?:decrease|drop|fall|fell|decline)/i.test(piece.text));
  const order = (sign?.order === 'most') === isFall ? 'least' : 'most';
  const years = new Set(Array.from(date.values!, (value) => new Date(value).getUTCFullYear()));
  const aggregate = measure.isLevel ? 'mean' : 'sum';
  const change = years.size > 1 ? 'year' : 'month';
  return [{ aggregate, measure: measure.column, other: date, group, order, change }];
}

/** Interprets "how many" as a count of rows, a count of distinct names, or the sum of a quantity. */
function readCount(clause: Clause): Parts {
  const { subjects, pieces, columns, measures, chars } = clause;
  const over = aggregatesOf(clause).includes('mean') ? ('mean' as const) : undefined;
  const common = { group: groupOf(clause), over };
  // "How many passengers embarked" counts those, not where.
  const [subject] = /h(?:R|u(?!N))/.test(chars) ? [] : subjects;
  // "How many chairs were sold?" asks for pieces, "how many drinks does each branch sell" for different ones.
  const counted = pieces[pieces.findIndex((piece) => piece.tag === 'h') + 1];
  const isSold = /^how many \S+ (?:did|have|has|were)\b.*\bs(?:ell|old)\b/i.test(clauseText(pieces));
  const named = !isSold && subject === undefined ? piecesOf(clause, counted) : undefined;
  const stock = isSold ? usualPieces(columns) : named;
  // "How many people died?" asks for a sum if the table has a column of deaths.
  const verb = pieces.find((piece) => piece.tag === 'g' && piece.sign?.isCount === true);
  const done = findHinted(verb?.sign?.hints ?? [], columns)?.named;
  const quantity = measures.find((measure) => !measure.isProduct) ?? done ?? stock;
  if (quantity !== undefined) {
    return [{ ...common, aggregate: quantity.isLevel ? 'value' : 'sum', measure: quantity.column }];
  }
  if (subject === undefined || subject.column.type === 'date') return [{ ...common, aggregate: 'count' }];
  if (!isRow(clause, subject)) return [{ ...common, aggregate: 'distinct', measure: subject.column }];
  return [{ ...common, aggregate: 'count', rowNoun: pieces.find((piece) => piece.tag === 'N')?.text }];
}

function readAggregates(clause: Clause, wanted: readonly Aggregate[]): Parts {
  // The only mark, temperature or rating of a table without money.
  const levels = clause.columns.filter((column) => column.isQuantity && column.isLevel);
  const only = levels.length === 1 ? levels[0] : undefined;
  const usual = measureOf(clause) ?? usualQuantity(clause.columns) ?? only;
  const isStrange = usual === undefined || clause.chars.includes('u');
  const measures = clause.measures.length > 0 || isStrange ? clause.measures : [usual];
  const group = groupOf(clause);
  const [measure, other] = measures.map((measure) => measure.column);
  if (measure === undefined) return 'Of which column?';
  if (wanted.includes('correlation')) {
    return other === undefined ? 'With what?' : [{ aggregate: 'correlation', measure, other, group }];
  }
  // "Average sales per month" may be those of a month as well, and "per customer" those of a customer.
  const each = nameOf(clause, clause.group);
  const isSingle = each !== undefined && group?.period === undefined && each.column.distinctCount > listedMax;
  const isOfMany = clause.group?.period !== undefined || each?.isNumbering === true || isSingle;
  return measures.flatMap(({ column, isLevel }): readonly Part[] => {
    const parts = wanted.map((aggregate): Part => ({ aggregate, measure: column, group }));
    if (!wanted.includes('mean') || isLevel || !isOfMany) return parts;
    // "Per customer" in a table that has their number in each row.
    if (isSingle && each.isQuantity) return [{ aggregate: 'sum', measure: column, per: each.column }];
    return [{ aggregate: 'sum', measure: column, group, over: 'mean' }, ...(isSingle ? [] : parts)];
  });
}

/** Interprets a question that asks for cells, such as "What is Anna's job?" or "Which customers are in Spain?" */
function readCells(clause: Clause): Parts {
  const { measures, subjects, conditions, chars, columns, rowNoun } = clause;
  const measure = measureOf(clause);
  const group = groupOf(clause);
  const isAsked = conditions.length > 0 || group !== undefined;
  if (measure !== undefined && !isAsked && measures.length > 0) {
    return `Ask for the total, the average, the largest or the smallest ${measure.column.name}.`;
  }
  if (measure !== undefined) {
    const grouped = measure.isLevel ? 'mean' : 'sum';
    const aggregate = group === undefined ? 'value' : grouped;
    return [{ aggregate, measure: measure.column, group }];
  }
  const isList = /^[^w]*$|R/.test(chars);
  if (isList && group !== undefined) return readCount(clause);
  const subject = subjects[0] ?? (isList ? nameOfRows(columns, rowNoun) : undefined);
  if (subject === undefined || !isAsked) return 'I did not find which column is asked for.';
  return [{ aggregate: 'value', measure: subject.column }];
}

/** Interprets a superlative, which selects the top rows or groups. */
function readOrder(clause: Clause, piece: Piece): Part | string {
  const { pieces, chars, columns, rowNoun } = clause;
  const { hints = [], order = 'most', isCount = false } = piece.sign!;
  // "The highest and the lowest invoice."
  const next = pieces.slice(pieces.indexOf(piece) + 1).find((piece) => !'jo'.includes(piece.tag));
  // "The most common age" is no quantity, "the price of the largest flat" not what is compared.
  const isName = isCount && clause.subjects.length === 0 && clause.measures.length > 0;
  const isTold = /Q[pi]+og*[RN=]/.test(chars);
  const subjects = isName ? [{ column: clause.measures[0]!.column }] : clause.subjects;
  const measures = isName ? [] : clause.measures;
  const hinted = measures.length > 0 && !isTold ? undefined : findHinted(hints, columns);
  // If all groups have equally many rows, "the busiest" cannot mean the row count. Use a quantity column.
  const even = isCount && subjects.some(isEven) ? usualQuantity(columns) : undefined;
  const implied = isName ? undefined : (measureOf(clause) ?? piecesOf(clause, next) ?? even);
  const compared = hinted?.named ?? measures[0] ?? implied;
  const isMany = /^(?:most|fewest|least|more|less|fewer)\b/i.test(piece.text);
  const isNumber = isCount || hints.includes('rows') || chars.includes('h');
  // "Which book was borrowed the most (in May)?", with a column `borrowed_on`.
  const counted = next === undefined || next.tag === 'p' ? pieces[pieces.indexOf(piece) - 1] : next;
  const isCounted =
    compared === undefined &&
    (isNumber || (isMany && 'R=ND'.includes(counted?.tag ?? '-') && !owing.test(counted!.text)));
  const named = subjects.filter((subject) => subject.column !== compared?.column);
  // "Which book was borrowed most often?", but "which match had the most visitors?"
  const isBest = measures.length === 0 && /^(?:most|least|best|worst)$/i.test(piece.text);
  const name = rowNoun !== undefined && (isCount || isBest) ? nameOfRows(columns) : undefined;
  // "What did I spend the most on?"
  const [kind] = /op$/.test(chars) && isMany ? findColumns(questionWords('category'), columns) : [];
  const usualName = name?.isKey === false ? name : kind?.named;
  const entity: Grouping | undefined =
    named[0] ?? clause.group ?? clause.listed ?? (usualName && { column: usualName.column });
  // "Is Anna our best customer?" is about all customers.
  const isAmongAll = ({ column, test, isNot }: Condition): boolean =>
    column === entity?.column && !isNot && test.type === 'cells' && test.cells.length === 1;
  const conditions = [...clause.base, ...clause.conditions].filter((condition) => !isAmongAll(condition));
  const opposite = order === 'most' ? 'least' : 'most';
  const way = hinted?.isTurned === true ? opposite : order;
  const rank = pieces.find((piece) => piece.tag === 'n')?.value;
  const limit = piece.value ?? pieces.find((piece) => piece.tag === ' ')?.value;
  const common = { order: way, limit, rank, conditions } as const;
  if (entity !== undefined && isCounted) {
    const other = named.find(
      (candidate) => candidate.column !== entity.column && candidate.column.type !== 'date',
    );
    const isRows = other === undefined || isRow(clause, other);
    const measure = isRows ? undefined : other.column;
    return { ...common, aggregate: isRows ? 'count' : 'distinct', measure, group: entity };
  }
  const isAny = hints.includes('*') || hints.includes('rows');
  const usual = isAny ? usualQuantity(columns, isOfGoods(entity?.column.name)) : undefined;
  const column = compared ?? usual;
  if (column === undefined) return `“${piece.text}” by which column?`;
  // "The highest price per category" is one of each.
  if (clause.group !== undefined && named.length === 0) {
    return { aggregate: extremeOf(way), measure: column.column, group: clause.group };
  }
  // "Which area has the biggest flats" compares all flats, "the biggest flat" one.
  const test = next?.conditions?.[0]?.test;
  const isOfAll = (test?.type === 'cells' && test.said.endsWith('s')) || /than$/i.test(piece.text);
  const isOne = next?.tag === 'R' || (next?.tag === '=' && !isMany && !isOfAll);
  const isSingle = isOne || column.column.type === 'date';
  if (entity === undefined || isRow(clause, entity) || isSingle) {
    const told = isTold && column !== measures[0] ? measures : [];
    const own = told.length > 0 && named.length === 0 ? [nameOfRows(columns) ?? told[0]!] : named;
    const labels = [...own, ...told].map((candidate) => candidate.column);
    return { ...common, aggregate: 'value', measure: column.column, labels };
  }
  const [asked] = aggregatesOf(clause);
  return { ...common, aggregate: asked ?? summaryOf(column), measure: column.column, group: entity };

  /** Chooses the aggregate for a ranking: the mean for levels such as speed or grade, and the sum for amounts. */
  function summaryOf(summed: NamedColumn): Aggregate {
    const isOfTime = entity?.column.type === 'date';
    const isSummed = /[*+]|rows/.test(hints.join()) || measures.length > 0 || isOfTime;
    const isGood = /^(?:best|worst|better|worse)$/i.test(piece.text);
    const isCounted = !isGood || findHinted(`${money} ${stock}`.split(' '), [summed]) !== undefined;
    return !summed.isLevel && !isCount && isSummed && isCounted ? 'sum' : 'mean';
  }
}

/** Finds the quantity column for a phrase such as "the most chairs", so that it counts pieces instead of orders. */
function piecesOf({ pieces, columns }: Clause, said: Piece | undefined): NamedColumn | undefined {
  const [counted] = said?.conditions ?? [];
  const isSold =
    pieces.some((piece) => /^(?:sell|sold)$/i.test(piece.text)) || isOfGoods(counted?.column.name);
  return isSold && counted?.test.type === 'cells' ? usualPieces(columns) : undefined;
}

const usualPieces = (columns: readonly NamedColumn[]): NamedColumn | undefined =>
  usualQuantity(
    columns.filter((column) => !column.isLevel),
    true,
  );

const isEven = ({ column: { top, distinctCount, cells } }: Grouping): boolean =>
  distinctCount < cells.length && top.every((frequent) => frequent.count === top[0]!.count);

/** Whether a column's name denotes goods that are counted by the piece. */
function isOfGoods(name = ''): boolean {
  const [goods] = questionWords('product');
  return questionWords(name).some((word) => closeness(goods!, word) >= 0.85);
}
