/** Runs one query over a table. */

import {
  correlation,
  deviationOf,
  meanOf,
  quantileOf,
  sortedOf,
  sum,
} from '../../../../analysis/statistics.ts';
import type { Column } from '../../../../apps/documents/files/table/column.ts';
import type { Table } from '../../../../apps/documents/files/table/table.ts';
import { figure } from '../markdown.ts';
import { nameColumns, nameOfRows } from './columns.ts';
import type { Aggregate, AskedPeriod, Compare, Condition, Day, Grouping, Query } from './query.ts';

export interface Entry {
  readonly name: string;
  readonly value: number;
  /** For a single row: the cell's original text. */
  readonly text?: string;
}

export interface QueryOutcome {
  /** The aggregate that was used. Over many rows, `value` becomes a sum or a mean. */
  readonly aggregate: Aggregate;
  /** Rows that meet the conditions. */
  readonly matched: number;
  /** The computed value. It is absent for lists. */
  readonly value?: number | undefined;
  /** The resulting groups, rows or distinct cells, in order. */
  readonly entries?: readonly Entry[];
  readonly kind: 'figure' | 'groups' | 'rows' | 'cells';
}

type Figure = Pick<Query, 'aggregate' | 'measure' | 'other' | 'change'>;

/** `undefined` where only a sample of the rows is held and the figure would be a guess. */
export function runQuery(query: Query, table: Table): QueryOutcome | undefined {
  return table.sampleCount === undefined ? runOnRows(query, table) : lookUpWhole(query, table);
}

/**
 * Answers from the precomputed statistics of a table that is too large for memory: its row count and whole-column
 * aggregates.
 */
function lookUpWhole(query: Query, { rowCount }: Table): QueryOutcome | undefined {
  const { aggregate, measure } = query;
  if (query.conditions.length > 0 || query.group !== undefined || query.order !== undefined) return undefined;
  const known = measure?.whole?.statistics;
  const figures: Partial<Record<Aggregate, number | null>> = {
    ...known,
    count: rowCount,
    deviation: known?.sd ?? null,
  };
  const value = figures[aggregate] ?? undefined;
  return value === undefined ? undefined : { aggregate, matched: rowCount, kind: 'figure', value };
}

function runOnRows(query: Query, table: Table): QueryOutcome {
  const { measure, group, shareOf, having, order } = query;
  const rows = filterRows(query.conditions, table.rowCount);
  const aggregate = settle(query, rows);
  const common = { aggregate, matched: rows.length };
  const figureOf = (some: readonly number[]): number => compute({ ...query, aggregate }, some);
  const whole = shareOf && filterRows(shareOf, table.rowCount);
  const part = query.per === undefined ? 1 : compute({ aggregate: 'sum', measure: query.per }, rows);
  const value = figureOf(rows) / (whole === undefined ? part : figureOf(whole));
  if (group !== undefined) {
    const own = groupRows(group, rows);
    // "The share of late orders by country" is of each country's; "the share by country" of all orders.
    const isOfEach = query.conditions.some(
      (condition) => !shareOf?.includes(condition) && condition.column !== group.column,
    );
    const groups = whole !== undefined && isOfEach ? groupRows(group, whole) : own;
    const entries = [...groups].map(([name, all]) => {
      const part = figureOf(own.get(name) ?? []);
      return { name, value: whole === undefined ? part : part / figureOf(isOfEach ? all : whole) };
    });
    if (query.over === 'mean') {
      return { ...common, kind: 'figure', value: meanOf(entries.map((entry) => entry.value)) };
    }
    const isKept = ({ value }: Entry) => having === undefined || compare(value, having.compare, having.value);
    return { ...common, kind: 'groups', value, entries: sortEntries(entries.filter(isKept), query) };
  }
  if (order !== undefined && measure !== undefined) {
    const nameRow = namerOf(query, table);
    const { values, cells } = measure;
    const entries = rows.map((row) => ({ name: nameRow(row), value: values![row]!, text: cells[row]! }));
    return { ...common, kind: 'rows', entries: sortEntries(entries, query) };
  }
  if (aggregate !== 'value' || measure === undefined || (rows.length === 1 && isQuantity(measure))) {
    return { ...common, kind: 'figure', value };
  }
  return { ...common, kind: 'cells', entries: filledOf(measure, rows).map((name) => ({ name, value: 1 })) };
}

function groupRows(group: Grouping, rows: readonly number[]): ReadonlyMap<string, readonly number[]> {
  const groups = Map.groupBy(rows, (row) => nameGroup(group, row));
  groups.delete('');
  return groups;
}

const isQuantity = (column: Column): boolean => nameColumns([column])[0]?.isQuantity === true;

/** The different cells of these rows. */
function filledOf({ cells }: Column, rows: readonly number[]): readonly string[] {
  return [...new Set(rows.map((row) => cells[row]!).filter((cell) => cell !== ''))];
}

/** Chooses the aggregate for several rows: the sum, or the mean if a sum would be meaningless. */
function settle({ aggregate, measure, order, group }: Query, rows: readonly number[]): Aggregate {
  const isRow = order !== undefined && group === undefined;
  if (aggregate !== 'value' || measure === undefined || !isQuantity(measure) || isRow) return aggregate;
  if (rows.length > 1 && nameColumns([measure])[0]?.isLevel === false) return 'sum';
  return filledOf(measure, rows).length <= 1 ? 'value' : 'mean';
}

function compute({ aggregate, measure, other, change }: Figure, rows: readonly number[]): number {
  if (aggregate === 'count' || measure === undefined) return rows.length;
  if (aggregate === 'distinct') return filledOf(measure, rows).length;
  const own = measure.values;
  const others = (other ?? measure).values;
  const filled = own && others ? rows.filter((row) => !Number.isNaN(own[row]! + others[row]!)) : [];
  const values = filled.map((row) => own![row]!);
  if (values.length === 0) return Number.NaN;
  const beside = filled.map((row) => others![row]!);
  if (aggregate === 'correlation') return correlation(values, beside);
  if (change !== undefined) {
    const parts = [...groupRows({ column: other!, period: change }, filled)];
    const ends = parts.sort(([first], [second]) => (first < second ? -1 : 1)).map(([, own]) => own);
    const figureOf = (own: readonly number[]): number => compute({ aggregate, measure }, own);
    return figureOf(ends.at(-1)!) - figureOf(ends[0]!);
  }
  if (aggregate === 'median') return quantileOf(sortedOf(values), 0.5);
  if (aggregate === 'min' || aggregate === 'max') return sortedOf(values).at(aggregate === 'min' ? 0 : -1)!;
  return { sum, mean: meanOf, deviation: deviationOf, value: () => values[0]! }[aggregate](values);
}

export function filterRows(conditions: readonly Condition[], rowCount: number): readonly number[] {
  const tests = conditions.map(testOf);
  const rows = Array.from({ length: rowCount }, (_, row) => row);
  return rows.filter((row) => tests.every((holds) => holds(row)));
}

function testOf({ column: { cells, values }, test, isNot }: Condition): (row: number) => boolean {
  if (test.type === 'missing') return (row) => (cells[row] === '') !== isNot;
  if (test.type === 'cells') {
    const named = new Set(test.cells);
    return (row) => cells[row] !== '' && named.has(cells[row]!) !== isNot;
  }
  const holds = (value: number): boolean =>
    test.type === 'number'
      ? compare(value, test.compare, test.value)
      : test.days.some((day) => fits(value, test.compare, day));
  return (row) => !Number.isNaN(values![row]!) && holds(values![row]!) !== isNot;
}

function compare(value: number, how: Compare, other: number): boolean {
  if (how === 'equal') return value === other;
  if (how === 'above') return value > other;
  if (how === 'below') return value < other;
  return how === 'from' ? value >= other : value <= other;
}

/** Compares a timestamp with a named day. A day without a year matches in every year. */
function fits(atMs: number, how: Compare, day: Day): boolean {
  const date = new Date(atMs);
  const year = date.getUTCFullYear();
  const month = date.getUTCMonth() + 1;
  const asked = [day.decade, day.year, day.quarter, day.month, day.day, day.weekday];
  const own = [year - (year % 10), year, Math.ceil(month / 3), month, date.getUTCDate(), date.getUTCDay()];
  const at = asked.findIndex((part, index) => part !== undefined && part !== own[index]);
  if (at >= 0) return how !== 'equal' && compare(own[at]!, how, asked[at]!);
  return how !== 'above' && how !== 'below';
}

/** Weekday and month abbreviations in calendar order, for sorting. */
const calendar = 'mon tue wed thu fri sat sun jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');

/** Returns the name of a row's group, or an empty string if its cell is empty. */
function nameGroup({ column: { cells, values }, period, and }: Grouping, row: number): string {
  const name = period === undefined ? cells[row]! : namePeriod(values![row]!, cells[row]!, period);
  const other = and === undefined || name === '' ? '' : nameGroup(and, row);
  return and === undefined ? name : other && `${name}, ${other}`;
}

function namePeriod(atMs: number, cell: string, period: AskedPeriod): string {
  if (Number.isNaN(atMs)) return '';
  // "March" without a year, and a year alone.
  if (/^(?:\p{L}+|\d{4})$/u.test(cell) && /day|month|year/.test(period)) return cell;
  const date = new Date(atMs);
  const text = new Date(atMs).toISOString();
  const monday = new Date(atMs - ((date.getUTCDay() + 6) % 7) * 86_400_000);
  const [decade, year, month, day] = [3, 4, 7, 10].map((length) => text.slice(0, length));
  const names: Record<AskedPeriod, string> = {
    decade: `${decade}0s`,
    year: year!,
    month: month!,
    day: day!,
    quarter: `${text.slice(0, 4)} Q${Math.ceil((date.getUTCMonth() + 1) / 3)}`,
    week: `week of ${monday.toISOString().slice(0, 10)}`,

    weekday: date.toLocaleString('en', { weekday: 'long', timeZone: 'UTC' }),
    hour: `${text.slice(11, 13)}:00`,
  };
  return names[period];
}

/** Sorts by value if an order was requested, periods chronologically, and other groups by descending size. */
function sortEntries(entries: readonly Entry[], { order, group }: Query): readonly Entry[] {
  const kept = entries.filter((entry) => !Number.isNaN(entry.value));
  const placeOf = ({ name }: Entry): number => calendar.indexOf(name.slice(0, 3).toLowerCase());
  if (order === undefined && group?.period !== undefined) {
    return kept.sort((a, b) => placeOf(a) - placeOf(b) || (a.name < b.name ? -1 : 1));
  }
  return kept.sort((a, b) => (order === 'least' ? a.value - b.value : b.value - a.value));
}

/**
 * Returns a function that labels a row: by the requested columns, or else by its name, with its row number if that is
 * ambiguous.
 */
function namerOf({ labels = [], measure, rowNoun }: Query, { columns, rowNumbers }: Table) {
  const named = nameOfRows(nameColumns(columns.filter((column) => column !== measure)), rowNoun);
  const names = columns.filter((column) => /^(?:first|given|last|family|sur)[ _]?name$/i.test(column.name));
  const usual = names.length === 2 || named === undefined ? names : [named.column];
  const told = labels.length > 0 ? labels : usual;
  const tell = ({ name, type, values, cells }: Column, row: number): string =>
    type === 'number' ? `${name} ${figure(values![row]!)}` : cells[row]!;
  const isSure = labels.length > 0 || named?.isKey === true;
  return (row: number): string => {
    const cells = told.flatMap((column) => tell(column, row) || []);
    return [...cells, ...(isSure && cells.length > 0 ? [] : [`row ${rowNumbers[row]}`])].join(', ');
  };
}
