/**
 * Combines the pieces of a question into conditions and groups. Each rule is a pattern over the pieces' tags (see
 * `Tag`) and a replacement.
 */

import { meanOf } from '../../../../analysis/statistics.ts';
import type { Column } from '../../../../apps/documents/files/table/column.ts';
import { findHinted, isMeasure, type NamedColumn, pickColumn, usualQuantity } from './columns.ts';
import { anybody, people } from './lexicon.ts';
import type { Piece } from './piece.ts';
import { type TableWords, tagOfColumn } from './pieces.ts';
import type { Compare, Day, Grouping, Test } from './query.ts';
import { convertTo, unitOf } from './units.ts';
import { closeness, questionWords, type Word } from './words.ts';

type Parts = Readonly<Record<string, Piece | undefined>>;
type Pieces = readonly Piece[];

/** Returns the replacement for the matched pieces, or nothing if the rule does not apply. */
type Place = (matched: Pieces, all: Pieces, parts: Parts) => Pieces | undefined;
interface Rule {
  readonly pattern: RegExp;
  readonly place: Place;
}

/** Apply the rules one after the other, each wherever it fits. */
export function placeAll(pieces: Pieces, table: TableWords): Pieces {
  return rulesFor(table).reduce(applyRule, pieces);
}

function applyRule(pieces: Pieces, { pattern, place }: Rule): Pieces {
  let all = pieces;
  for (let from = 0; ;) {
    pattern.lastIndex = from;
    const match = pattern.exec(all.map((piece) => piece.tag).join(''));
    if (match === null) return all;
    const named = Object.entries(match.indices?.groups ?? {});
    const parts = Object.fromEntries(named.map(([name, span]) => [name, all[span?.[0] ?? -1]]));
    const placed = place(all.slice(match.index, match.index + match[0].length), all, parts);
    from = match.index + (placed?.length ?? 1);
    if (placed !== undefined) all = all.toSpliced(match.index, match[0].length, ...placed);
  }
}

function rulesFor({ columns, span }: TableWords): readonly Rule[] {
  const rule = (text: string, place: Place): Rule => ({ pattern: new RegExp(text, 'dg'), place });
  const before = '(?:(?<before>[QDN])[pig]*)?(?<not>x)?p*';
  const after = '(?<unit>U)?(?:[pi]*(?<after>[QDN]))?';
  return [
    // "The length of the bill" names one column.
    rule('[QN]V?p+[QN]', ([first, ...rest]) => {
      const other = rest.at(-1)!.columns!;
      const both = first!.columns!.filter((find) => other.some((two) => two.named === find.named));
      const isVague = both.length > 0 && first!.columns!.length + other.length > 2;
      const between = rest.filter((piece) => piece.tag === 'V');
      return isVague ? [{ ...first!, tag: tagOfColumn(both), columns: both }, ...between] : undefined;
    }),
    // "The difference between May and June" is of two, not of all from one to the other; "by what percentage did it grow".
    rule('[bs]', (_matched, all) => (all.some(isOfTwo) ? [] : undefined)),
    // "By number of members", "by how much".
    rule('y(?=[hamVws])', () => []),
    // "The murder rate" is the murders, "the survival rate" the share that survived.
    rule('[QV][uQN]', ([named, rate]) => {
      const isRate = /^rates?$/i.test(rate!.text);
      if (rate!.tag !== 'u' && (!isRate || rate!.columns![0]!.fit > 0.9)) return undefined;
      if (named!.tag === 'V') return isRate ? [{ ...rate!, tag: 's' }, named!] : undefined;
      return isRate || isMeasure(rate!.text) ? [named!] : undefined;
    }),
    // "How many died?" of a table of who survived.
    rule('g', ([verb]) => {
      const found = findHinted(verb!.sign!.hints!, columns);
      if (found?.named.isFlag !== true) return undefined;
      return [conditionOf(found.named, [{ type: 'number', compare: 'equal', value: 1 }], found.isTurned)];
    }),
    // "top 5", "the five cheapest", "the top 5 cheapest".
    rule('o#|#o', (matched) => {
      const { value = 0 } = find(matched, '#');
      // In "the last 500 errors", a number above 100 is a value and not a row limit.
      return value > 100 ? undefined : [{ ...find(matched, 'o'), value }];
    }),
    rule('(?<=w|^)#(?=[NR].*o)', ([count]) => [{ ...count!, tag: ' ' }]),
    rule('oo', ([first, second]) => [{ ...second!, value: second!.value ?? first!.value }]),
    rule('(?<by>[ey])[pu]*(?<column>[QNDVRdg])(?:[j,](?<second>[NDVd]))?', placeGroup),
    // "Last month" is the last one in the table, "the last quarter of 2017" that of the year.
    rule('od(?:p*(?<of>@))?', ([end, period], _all, { of }) => {
      const isLast = end!.sign!.order === 'most';
      const part = period!.sign!.period!;
      if (span === undefined || !/^(?:last|first)$/i.test(end!.text) || !/year|quarter|month/.test(part)) {
        return undefined;
      }
      const date = new Date(span[isLast ? 1 : 0]);
      const year = of?.day?.year ?? date.getUTCFullYear();
      const edgeMonth = isLast ? 12 : 1;
      const month = of === undefined ? date.getUTCMonth() + 1 : edgeMonth;
      const parts = { year: {}, quarter: { quarter: Math.ceil(month / 3) }, month: { month } };
      const day = { year, ...Object.entries(parts).find(([name]) => name === part)?.[1] };
      return [{ tag: '@', text: `${end!.text} ${period!.text}`, day }];
    }),
    // "July 1955" where years have a column of their own.
    rule('@', ([piece]) => {
      const { year, ...day } = piece!.day!;
      const isApart =
        year !== undefined && day.month !== undefined && columns.some((column) => column.isMonths);
      return isApart ? [{ year }, day].map((part) => ({ ...piece!, day: part })) : undefined;
    }),
    rule(`${before}[bp](?<value>[#@])U?[jpk](?<high>[#@])${after}`, (matched, all, parts) => {
      const words = matched.flatMap((piece) => ('bjpk'.includes(piece.tag) ? piece.text : [])).join(' ');
      const isRange = /\b(?:between and|from (?:to|until|till|through|up to))$/i.test(words);
      return isRange && all.every((piece) => piece.tag !== 'f') ? compare(matched, all, parts) : undefined;
    }),
    rule('(?<=N.*)k#[NR]', ([how, count, counted]) => {
      const having = { compare: how!.sign!.compare!, value: count!.value! };
      const isKnown = counted!.tag === 'R' || pickColumn(counted!.columns!) !== undefined;
      return isKnown ? [{ ...counted!, tag: '>', having }] : undefined;
    }),
    // "Was May better than April?" sets two times side by side.
    rule('(?<=@)k(?=p*@)', ([piece]) => (/than$/i.test(piece!.text) ? asOrder(piece!) : undefined)),
    rule(`${before}(?<how>k)[pi]*(?<value>[#@a])${after}`, compare),
    rule('(?:(?<before>[QDN])[pig]*)?(?<value>[#@])(?<unit>U)?(?<after>[QDN])?(?<how>l)', compare),
    rule('(?:(?<before>D)[pig]*)?(?:(?<not>x)p*)?(?<value>@)', compare),
    // "Do women earn more than men?"
    rule('k(?=[pi]*V)', ([piece]) => asOrder(piece!)),
    rule('z[pi]*[QND]|[QND][pi]*z', (matched) => {
      const named = pickColumn(find(matched, 'QND').columns!);
      return named === undefined ? undefined : [conditionOf(named, [{ type: 'missing' }])];
    }),
    // "Ended in Queens" is the place of the end.
    rule('[uDN]p+V', ([word, ...rest]) => {
      const { cells = [], ...named } = rest.at(-1)!;
      const own =
        cells.length > 1 ? cells.filter((cell) => isNamedBy(cell.column, questionWords(word!.text))) : [];
      return own.length > 0 ? [...rest.slice(0, -1), { ...named, cells: own }] : undefined;
    }),
    // "With a discount", "had no tip".
    rule('(?<=[hs].*)[pi](?=Q$)Q', ([having, amount]) => {
      const [none] = (/^(?:with|has|have|had)$/i.test(having!.text) ? placeNone(amount!) : undefined) ?? [];
      return (
        none && [
          { ...none, conditions: none.conditions!.map((condition) => ({ ...condition, isNot: true })) },
        ]
      );
    }),
    // "except Spain and France", then cells one by one.
    rule('x[pi]*V(?:[jr,]+V)*', (matched) =>
      matched.flatMap((piece) => (piece.tag === 'V' ? (placeCells(piece, [], true) ?? []) : [])),
    ),
    rule('V', ([piece], all) => placeCells(piece!, all, false)),
    rule('x[pi]*[QND]', (matched) => placeNone(matched.at(-1)!)),
    // "How many books have been returned?"
    rule('(?<=[hs].+)D', ([piece]) => {
      const named = pickColumn(piece!.columns!);
      const isOpen = named !== undefined && named.column.missingCount > 0;
      return isOpen ? [conditionOf(named, [{ type: 'missing' }], true)] : named && [];
    }),
    // "Class 3", "4 cylinders"; how many are wanted stays as it is: "3 customers".
    rule('(?:[QN][pi]*)?#[QN]?', (matched) => {
      const isNumber = (column: NamedColumn): boolean => column.column.type === 'number';
      const piece = matched.findLast(
        (piece) => 'QN'.includes(piece.tag) && pickColumn(piece.columns!, isNumber),
      );
      const named = pickColumn(piece?.columns ?? [], isNumber);
      if (named === undefined) return undefined;
      const test: Test = { type: 'number', compare: 'equal', value: find(matched, '#').value! };
      return matched.flatMap((other) => {
        if (other === piece) return conditionOf(named, [test]);
        return 'QN'.includes(other.tag) ? other : [];
      });
    }),
    // A noun for the rows: "how many requests", "the most films", "the tallest building", but not "the most humidity".
    rule('(?<=[hw=G]|sp*|o)u(?![uQNVR#])|(?<=h)u(?=u)|^u(?=G)', ([piece], all) => {
      const at = all.indexOf(piece!);
      const last = all[at - 1];
      const next = all[at + 1];
      // "Blue chairs", but "passengers survived".
      if (next?.tag === '=' && !/s$|^(?:people|children)$/.test(piece!.text)) return undefined;
      // In "paid late" or "did Tom cancel", the word is a predicate and not a noun for the rows.
      const isPredicate =
        '=G'.includes(last?.tag ?? '-') && all[at - 2]?.tag === 'i' && all[at - 3]?.tag !== 'w';
      if (isPredicate && !/s$/.test(piece!.text)) return undefined;
      const isKnown = all.some((piece) => 'QNDVR=G'.includes(piece.tag));
      const isNoun =
        last?.tag === 'o' ? last.sign?.hints?.includes('*') !== true : isKnown && next?.tag !== 'u';
      return isNoun || (isKnown && /s$/.test(piece!.text)) ? [{ ...piece!, tag: 'R' }] : undefined;
    }),
    // "How long do guests stay?" asks for no number of guests.
    rule('(?<=^(?<how>w)[^o]*)Q(?!.*o)', (_matched, _all, { how }) =>
      findHinted(how!.sign!.hints ?? [], columns) === undefined ? undefined : [],
    ),
    // "How many km?"
    rule('(?<=h)U(?!.*Q)', ([piece]) => {
      const finds = columns.filter((column) => column.isQuantity && column.unit === unitOf(piece!.unit!));
      return finds.length !== 1
        ? undefined
        : [{ ...piece!, tag: 'Q', columns: [{ named: finds[0]!, fit: 1 }] }];
    }),
    // "Who closed the most tickets", with a column `hours_to_close`.
    rule('Q(?=o[RN])', ([verb]) => (/[^e]ed$/.test(verb!.text) ? [] : undefined)),
    // "Who rode the furthest", "which farm yielded the most tonnes", but not "who climbed the most".
    rule('(?<=w[NR]?)u(?=(?<order>o)(?<next>Q)?)', (_matched, _all, { next, order }) =>
      next !== undefined || !order!.sign!.hints!.includes('*') ? [] : undefined,
    ),
    // A verb phrase, as in "did Ruth fill up".
    rule('i[RNQ=]*u', (matched) => {
      const isDone = /^(?:do|does|did)$/i.test(matched[0]!.text) && !/^\p{Lu}/u.test(matched.at(-1)!.text);
      return isDone ? matched.with(-1, { ...matched.at(-1)!, tag: ' ', isLeftOut: true }) : undefined;
    }),
  ];

  function compare(_matched: Pieces, all: Pieces, { before, how, value, high, after, not, ...parts }: Parts) {
    const ends: (readonly [Compare, Piece])[] = [[how?.sign?.compare ?? 'equal', value!]];
    if (high !== undefined) ends.splice(0, 1, ['from', value!], ['upto', high]);
    const unit = parts.unit?.unit;
    const type = value!.day === undefined ? 'number' : 'date';
    const pick = (piece?: Piece) =>
      pickColumn(piece?.columns ?? [], (candidate) => candidate.column.type === type);
    const side = [before, after].find((piece) => pick(piece) !== undefined);
    // "Older than" implies the column. In "people over 60" or "who earn more than 3000", the previous word does.
    const said = all.slice(0, all.indexOf(how ?? value!)).findLast((piece) => !'pib'.includes(piece.tag));
    const hints = how?.sign?.hints ?? (unit === undefined ? hintsOf(said) : []);
    const hinted = side !== undefined || type === 'date' ? undefined : findHinted(hints, columns);
    const isAny = hints.length === 0 || hints.includes('*');
    // "More than four people" is no amount of money.
    const isOfRows = all[all.indexOf(value!) + 1]?.tag === 'R';
    const usual = type === 'number' && isAny && !isOfRows ? findNumbers(value!, unit) : undefined;
    const named = pick(side) ?? hinted?.named ?? (type === 'date' ? findDates(value!.day!) : usual);
    if (named === undefined) return undefined;
    const tests = ends.flatMap(([end, piece]) => {
      return testOf(piece, { compare: hinted?.isTurned === true ? turned[end] : end, named, unit }) ?? [];
    });
    if (tests.length < ends.length) return undefined;
    const condition = conditionOf(named, tests, not !== undefined);
    // Keep a neighbouring piece that names something else, as in "the price of tables over 300".
    return [before, condition, after].flatMap((piece) => (piece === side ? [] : (piece ?? [])));
  }

  /** Finds the first date column whose precision is fine enough for the named day. */
  function findDates({ month, quarter, weekday }: Day): NamedColumn | undefined {
    const dates = columns.filter(({ column }) => column.type === 'date');
    if ((month ?? quarter ?? weekday) === undefined) return dates.find((date) => !date.isMonths);
    return dates.find(({ column }) => column.values!.some((value) => new Date(value).getUTCMonth() > 0));
  }

  /**
   * Finds the column that a number refers to: the only one with that unit, the one whose range includes it, or the
   * default quantity.
   */
  function findNumbers({ value = 0 }: Piece, unit: string | undefined): NamedColumn | undefined {
    const quantities = columns.filter((column) => column.isQuantity);
    const measured = quantities.filter(
      (quantity) => convertTo(1, unit ?? '', quantity.unit ?? '') !== undefined,
    );
    if (measured.length > 0) return measured.length === 1 ? measured[0] : undefined;
    const reaching = quantities.filter(({ column: { values } }) => {
      return values!.some((candidate) => candidate > value) && values!.some((candidate) => candidate < value);
    });
    return reaching.length === 1 ? reaching[0] : usualQuantity(reaching.length > 0 ? reaching : columns);
  }

  function placeGroup(_matched: Pieces, all: Pieces, { by, column, second }: Parts): Pieces | undefined {
    // "Average revenue per order" needs no grouping if each row is an order. "The best by revenue" names the measure.
    if (column!.tag === 'R') return [];
    if (by!.tag === 'y' && column!.tag === 'Q' && all.some((piece) => piece.tag === 'o')) return [column!];
    const group = groupOf(column!, columns);
    const and = second && groupOf(second, columns);
    if (group === undefined) return undefined;
    const named = columns.find((column) => column.column === group.column);
    if (named?.isKey === true && !named.isQuantity && group.period === undefined) return [];
    return [{ tag: 'G', text: column!.text, group: { ...group, and } }];
  }
}

function asOrder(piece: Piece): Pieces {
  const { compare, hints = ['*'] } = piece.sign!;
  return [{ ...piece, tag: 'o', sign: { tag: 'o', order: compare === 'above' ? 'most' : 'least', hints } }];
}

const isOfTwo = ({ tag, sign }: Piece): boolean => tag === 'f' || sign?.aggregates?.[0] === 'correlation';

const find = (pieces: Pieces, tags: string): Piece => pieces.find((piece) => tags.includes(piece.tag))!;

function hintsOf(said: Piece | undefined): readonly string[] {
  if (said?.tag === 'g') return said.sign!.hints!;
  const [word] = questionWords(said?.text ?? '').slice(-1);
  return word !== undefined && personStems.has(word.stem) ? ['age'] : [];
}
const personStems = new Set(
  questionWords(`${people} ${anybody} women men girls boys children kids adults`).map((word) => word.stem),
);

const turned = { equal: 'equal', above: 'below', below: 'above', from: 'upto', upto: 'from' } as const;

function testOf(
  { day, value, sign }: Piece,
  { compare, named, unit }: { compare: Compare; named: NamedColumn; unit: string | undefined },
): Test | undefined {
  if (day !== undefined) return { type: 'date', compare, days: [day] };
  if (value === undefined) {
    const known = named.column.values!.filter((value) => !Number.isNaN(value));
    // "Above average".
    return sign?.aggregates?.[0] === 'mean' ? { type: 'number', compare, value: meanOf(known) } : undefined;
  }
  const isSame = unit === undefined || named.unit === undefined || unit === named.unit;
  const own = isSame ? value : convertTo(value, unit, named.unit!);
  return own === undefined ? undefined : { type: 'number', compare, value: own };
}

function conditionOf({ column }: Pick<NamedColumn, 'column'>, tests: readonly Test[], isNot = false): Piece {
  return { tag: '=', text: column.name, conditions: tests.map((test) => ({ column, test, isNot })) };
}

/**
 * Resolves a value that occurs in two columns: picks the column named by the previous word, or the one not yet used.
 */
function placeCells(piece: Piece, all: Pieces, isNot: boolean): Pieces | undefined {
  const { cells = [], text } = piece;
  const taken = all.flatMap((piece) => piece.conditions ?? []).map((condition) => condition.column);
  const before = questionWords(all[all.indexOf(piece) - 1]?.text ?? '');
  const named = cells.find(({ column }) => isNamedBy(column, before));
  const find = named ?? cells.find(({ column }) => !taken.includes(column)) ?? cells[0];
  return find && [conditionOf(find, [{ type: 'cells', cells: find.cells, said: text }], isNot)];
}

function isNamedBy({ name }: Column, words: readonly Word[]): boolean {
  return questionWords(name).some((named) => words.some((word) => closeness(word, named) >= 0.8));
}

/** Builds the condition for a missing or zero value, as in "without a phone number" or "not returned". */
function placeNone({ columns = [] }: Piece): Pieces | undefined {
  const named = pickColumn(columns);
  if (named === undefined) return undefined;
  if (named.column.missingCount > 0) return [conditionOf(named, [{ type: 'missing' }])];
  const hasNone = named.isQuantity && named.column.values!.includes(0);
  return hasNone ? [conditionOf(named, [{ type: 'number', compare: 'equal', value: 0 }])] : undefined;
}

export function groupOf(piece: Piece, columns: readonly NamedColumn[]): Grouping | undefined {
  const { tag, sign, columns: finds = [] } = piece;
  if (tag === 'd') {
    const dates = columns.find((column) => column.column.type === 'date');
    const isThere = dates?.isMonths !== true || /month|quarter/.test(sign!.period!);
    return dates !== undefined && isThere ? { column: dates.column, period: sign!.period! } : undefined;
  }
  const named = pickColumn(finds, (candidate) => !candidate.isQuantity) ?? pickColumn(finds);
  return named && { column: named.column, period: named.column.type === 'date' ? 'day' : undefined };
}
