/**
 * Words the answer to a table question: one sentence with the result, a small table, and how the question was
 * interpreted.
 */

import type { Table } from '../../../../apps/documents/files/table/table.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import { figure, plain, tableOf } from '../markdown.ts';
import { ordinals } from './lexicon.ts';
import type { Aggregate, Compare, Condition, Day, Grouping, Query } from './query.ts';
import type { Entry, QueryOutcome } from './run-query.ts';
import { createFigures, digits } from './units.ts';

export interface WordedAnswer {
  readonly sentence: string;
  readonly table?: string | undefined;
  readonly understood?: string;
}

/** Words the difference between two groups or two results. */
export function describeDifference(
  queries: readonly Query[],
  outcomes: readonly (QueryOutcome | undefined)[],
) {
  const [one, other, ...more] = outcomes.flatMap((outcome) =>
    outcome?.kind === 'groups' ? outcome.entries!.map((entry) => entry.value) : figureOf(outcome),
  );
  if (one === undefined || other === undefined || more.length > 0) return undefined;
  const difference = createFigures(queries[0]!, outcomes[0]!).stress(Math.abs(one - other));
  // Two years, the earlier one first.
  if (queries[0]?.group?.period === undefined || one === 0) return `The difference is ${difference}.`;
  return `It ${other < one ? 'fell' : 'rose'} by ${difference}, or **${figure(Math.abs(other / one - 1) * 100)} %**.`;
}

const figureOf = (outcome?: QueryOutcome): number =>
  outcome?.value ?? outcome?.entries?.[0]?.value ?? Number.NaN;

/** The limits for groups in a table, for runners-up when only the first was requested, and for groups in a sentence. */
const shownMax = 12;
const rivalsMax = 5;
const toldMax = 6;

export function wordAnswer(
  query: Query,
  outcome: QueryOutcome | undefined,
  { name, rowCount }: Table,
): WordedAnswer {
  // Only a sample of the rows is held.
  if (outcome === undefined) {
    return { sentence: `${plain(name)} has ${figure(rowCount)} rows: too many to answer that exactly here.` };
  }
  const { order, group, measure, aggregate } = query;
  const { kind, entries = [], value = Number.NaN, aggregate: made } = outcome;
  const figures = createFigures(query, outcome);
  const what = describeMeasure(query, outcome);
  const where = describeWhere(query.conditions);
  const isMany = kind === 'groups' && entries.length > (order === undefined ? toldMax : 1);
  const sentence = wordSentence();
  return {
    sentence: sentence.charAt(0).toUpperCase() + sentence.slice(1),
    table: isMany && (query.limit ?? 1) === 1 ? listEntries() : undefined,
    understood: describeQuery(query, outcome) + figures.note,
  };

  function wordSentence(): string {
    if (kind === 'figure' ? Number.isNaN(value) : entries.length === 0) {
      return `There is no figure: no row of ${plain(name)}${where} has a value.`;
    }
    if (kind === 'figure') return describeFigure();
    if (kind === 'cells') return `${what}${where}: **${nameSome(entries, shownMax)}**.`;
    if (order !== undefined) return describeFirst();
    const told = entries
      .slice(0, toldMax)
      .map((entry) => `${plain(entry.name)} ${figures.stress(entry.value)}`);
    const rest = entries.length > told.length ? ` and ${entries.length - told.length} more` : '';
    // "For Spain and France" may mean each or both.
    const isNamed = query.conditions.some(
      (condition) => condition.column === group?.column && !condition.isNot,
    );
    const isSummed = /^(?:sum|count)$/.test(made) && query.shareOf === undefined;
    const both = isNamed && isSummed && told.length > 1 ? `; together ${figures.write(value)}` : '';
    const many = `**${entries.length}** of ${describeGroup(group!)} have a ${what}${describeHaving(query)}`;
    return `${query.having === undefined ? what : many}${where}: ${told.join(', ')}${rest}${both}.`;
  }

  function describeFigure(): string {
    const isPlain = query.shareOf === undefined && query.over === undefined;
    if (!isPlain || !/^(?:count|distinct)$/.test(aggregate)) {
      return `${what}${where}: ${figures.stress(value)}.`;
    }
    const noun = aggregate === 'count' ? nounOf(query) : `different values of ${measure!.name}`;
    return `${figures.stress(value)} ${plain(value === 1 ? noun.replace(/s$/, '') : noun)}${where}.`;
  }

  function describeFirst(): string {
    const { limit = 1, rank = 1, labels = [] } = query;
    const extreme = `${describeExtreme(query)} ${what}${where}`;
    const top = entries.slice(0, limit).map((entry) => `**${plain(entry.name)}** (${tell(entry)})`);
    if (limit > 1) return `${extreme}: ${top.join(', ')}.`;
    const asked = [...new Set(entries.map((entry) => entry.value))][rank - 1];
    const first = entries.filter((entry) => entry.value === asked);
    if (first[0] === undefined) return `There are only ${countOf(entries.length, 'value')}${where}.`;
    const names = nameSome(first, toldMax);
    const best = measure?.type === 'date' ? `**${tell(first[0])}**` : figures.stress(first[0].value);
    const isNamed = kind === 'groups' || labels.length > 0;
    if (!isNamed) return `The ${extreme} is ${best} (${names}).`;
    return `**${names}** ${first.length > 1 ? 'have' : 'has'} the ${extreme}: ${best}.`;
  }

  function tell({ text, value }: Entry): string {
    return measure?.type === 'date' && text !== undefined ? plain(text) : figures.write(value);
  }

  function listEntries(): string {
    const most = order === undefined ? shownMax : rivalsMax;
    const shown = entries.length > most + 1 ? entries.slice(0, most) : entries;
    const rows = shown.map((entry) => [plain(entry.name), tell(entry)]);
    const body = tableOf([describeGroup(group!), what], rows);
    return entries.length > shown.length ? `${body}\n\n… and ${entries.length - shown.length} more.` : body;
  }
}

function nameSome(entries: readonly Entry[], most: number): string {
  const shown = entries.slice(0, most).map((entry) => plain(entry.name));
  return entries.length > most ? `${shown.join(', ')} and ${entries.length - most} more` : shown.join(', ');
}

const aggregateNames: Record<Aggregate, string> = {
  sum: 'total',
  mean: 'average',
  median: 'median',
  min: 'smallest',
  max: 'largest',
  value: '',
  count: 'number of',
  distinct: 'number of different',
  deviation: 'standard deviation of',
  correlation: 'correlation of',
};

/** Describes a query, for example "average price, for each cut where color is E (120 rows)". */
function describeQuery(query: Query, outcome: QueryOutcome): string {
  const { group, order, limit, shareOf } = query;
  return [
    describeMeasure(query, outcome),
    group === undefined || query.over !== undefined ? '' : `, for each ${describeGroup(group)}`,
    describeWhere(query.conditions),
    shareOf === undefined || group !== undefined
      ? ''
      : `, of ${shareOf.length === 0 ? 'all rows' : `those${describeWhere(shareOf)}`}`,
    describeHaving(query),
    order === undefined ? '' : `, ${order === 'most' ? 'largest' : 'smallest'} first`,
    limit === undefined ? '' : `, the first ${limit}`,
    ` (${countOf(outcome.matched, 'row')})`,
  ].join('');
}

/** Names the computed value, for example "average price" or "number of orders". */
function describeMeasure(query: Query, { aggregate, kind, entries, matched }: QueryOutcome): string {
  const isRows = aggregate === 'count' || query.measure === undefined;
  const whole = plain(isRows ? nounOf(query) : query.measure.name);
  if (query.over !== undefined) {
    return `average ${aggregateNames[aggregate]} ${whole} for each ${describeGroup(query.group!)}`;
  }
  if (query.per !== undefined) return `average ${whole} for each of ${plain(query.per.name)}`;
  if (aggregate === 'correlation' && query.other !== undefined) {
    return `correlation of ${whole} with ${plain(query.other.name)}`;
  }
  if (query.change !== undefined) return `change of ${whole} from the first to the last ${query.change}`;
  if (query.shareOf !== undefined) return `share of ${aggregate === 'sum' ? 'total ' : ''}${whole}`;
  // Omit the aggregate's name if each group is one row, or if the sentence already has "largest" or "smallest".
  const isOne = kind === 'groups' && /^(?:sum|mean|min|max)$/.test(aggregate) && entries?.length === matched;
  const isSaid = query.order !== undefined && /^(?:min|max)$/.test(aggregate);
  return isOne || isSaid ? whole : `${aggregateNames[aggregate]} ${whole}`.trim();
}

/** The plural noun for the rows, such as "orders". It falls back to "rows". */
const nounOf = ({ rowNoun = '' }: Query): string => (/s$|^people$/i.test(rowNoun) ? rowNoun : 'rows');

/** Names a rank, for example "second largest" or "latest". */
function describeExtreme({ order, measure, aggregate, rank }: Query): string {
  const place = rank === undefined ? '' : `${ordinals[rank - 1]} `;
  if (measure?.type === 'date' && aggregate === 'value') {
    return place + (order === 'most' ? 'latest' : 'earliest');
  }
  return place + (order === 'most' ? 'largest' : 'smallest');
}

function describeGroup({ column, period, and }: Grouping): string {
  const own = plain(column.name);
  const name = period === undefined || period === 'day' ? own : `${period} of ${own}`;
  return and === undefined ? name : `${name} and ${describeGroup(and)}`;
}

/** Describes a filter on groups, for example " above 10". */
function describeHaving({ having }: Query): string {
  return having === undefined ? '' : `${compares[having.compare].number} ${figure(having.value, digits)}`;
}

function describeWhere(conditions: readonly Condition[]): string {
  return conditions.length === 0 ? '' : ` where ${conditions.map(describeCondition).join(' and ')}`;
}

const compares: Record<Compare, { readonly number: string; readonly date: string }> = {
  equal: { number: '', date: ' in' },
  above: { number: ' above', date: ' after' },
  below: { number: ' below', date: ' before' },
  from: { number: ' at least', date: ' from' },
  upto: { number: ' at most', date: ' up to' },
};

function describeCondition({ column, test, isNot }: Condition): string {
  const is = `${plain(column.name)} is${isNot ? ' not' : ''}`;
  if (test.type === 'missing') return `${is} missing`;
  if (test.type === 'cells') {
    // A partial name such as "Ford" can match many cells.
    if (test.cells.length > toldMax / 2) {
      return `${is} one of ${test.cells.length} with “${plain(test.said)}”`;
    }
    return `${is} ${test.cells.map((cell) => plain(cell)).join(' or ')}`;
  }
  const isOn = test.type === 'date' && (test.days[0]!.day ?? test.days[0]!.weekday) !== undefined;
  const how = isOn && test.compare === 'equal' ? ' on' : compares[test.compare][test.type];
  return `${is}${how} ${test.type === 'date' ? test.days.map(describeDay).join(' or ') : figure(test.value, digits)}`;
}

function describeDay({ decade, year, quarter, month, day, weekday }: Day): string {
  const nameOf = (date: Date, part: 'month' | 'weekday') => date.toLocaleString('en', { [part]: 'long' });
  return [
    // 7 January 2024 was a Sunday.
    weekday === undefined ? '' : nameOf(new Date(2024, 0, 7 + weekday), 'weekday'),
    `${day ?? ''}`,
    month === undefined ? '' : nameOf(new Date(2024, month - 1), 'month'),
    quarter === undefined ? '' : `Q${quarter}`,
    decade === undefined ? `${year ?? ''}` : `the ${decade}s`,
  ]
    .filter(Boolean)
    .join(' ');
}
