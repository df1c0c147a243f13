/** Lets the server filter, order and limit. Its statement has only the catalogue's names, and bound values. */
import { quoteName } from '../../../../protocol/sources/index.ts';
import { createCellJudge, type TableNames } from '../../../masking/masker/secret-cells.ts';
import type { Comparison, RowSelection } from '../row-selection.ts';
import { uuidForm } from './column-types.ts';
import type { RelationColumn } from './read-catalogue.ts';

type Bind = (value: unknown, type: string) => string;

/** The types that the server compares as DuckDB does, with the type in which a value is bound. */
const boundTypes = new Map([
  ...['int2', 'int4', 'int8'].map((type) => [type, 'int8'] as const),
  ...['text', 'varchar'].map((type) => [type, 'text'] as const),
  ...['numeric', 'bool', 'uuid', 'date', 'timestamp', 'timestamptz'].map((type) => [type, type] as const),
]);
/** Every rule for whole cells takes it for a credential. */
const secretSample = '3f7a9c1e5b'.repeat(4);

const isText = ({ type }: RelationColumn) => (boundTypes.get(type) ?? 'text') === 'text';
/** DuckDB gets a number without a fixed scale rounded. */
const isExact = ({ type, declared }: RelationColumn) =>
  boundTypes.has(type) && (type !== 'numeric' || Number(/\((\d+),\d/.exec(declared)?.[1]) <= 38);

/** Leaves out each column in which a cell may be masked whole, by its name or by a setting's name beside it. */
export function listComparable(columns: readonly RelationColumn[], names: TableNames): RelationColumn[] {
  const judge = createCellJudge(names);
  const neighbours: string[] = columns.map((column) => (isText(column) ? 'password' : ''));
  const mayBeMasked = (at: number) =>
    judge(neighbours.with(at, secretSample)).some(({ position }) => position === at);
  // DuckDB cannot tell names apart by their case.
  const isUnique = (name: string) =>
    names.columns.filter((column) => column.toLowerCase() === name.toLowerCase()).length === 1;
  return columns.filter((column, at) => isExact(column) && isUnique(column.name) && !mayBeMasked(at));
}

export function writeCondition(
  { anyOf }: RowSelection,
  columns: readonly RelationColumn[],
  bind: Bind,
): string {
  const write = (comparison: Comparison) =>
    writeComparison(comparison, columns.find(({ name }) => name === comparison.column)!, bind);
  return anyOf.map((all) => `(${all.map(write).join(' AND ') || 'true'})`).join(' OR ');
}

function writeComparison(
  { operator, values: given }: Comparison,
  column: RelationColumn,
  bind: Bind,
): string {
  const name = quoteName(column.name);
  const type = boundTypes.get(column.type)!;
  if (operator === 'IS NULL' || operator === 'IS NOT NULL') return `${name} ${operator}`;

  const values = given
    .filter((value) => type !== 'uuid' || uuidForm.test(value))
    .map((value) => (type === 'timestamptz' ? value.replace(/(?:\+00)?$/, '+00') : value));
  if (operator !== 'IN' && operator !== 'NOT IN') return `${name} ${operator} ${bind(values[0], type)}`;

  const list = bind(values, `${type}[]`);
  // The column's own collation has the index, but it may ignore case.
  const isEqual = `${name} = ANY(${list})${type === 'text' ? ` AND ${name} COLLATE "C" = ANY(${list})` : ''}`;
  return operator === 'IN' ? isEqual : `${name} IS NOT NULL AND NOT (${isEqual})`;
}

/** ORDER BY and LIMIT, or `undefined` if all rows are needed. */
export function writeFirstRows(
  { first }: RowSelection,
  columns: readonly RelationColumn[],
): string | undefined {
  if (first === undefined) return undefined;
  const terms: string[] = [];
  for (const key of first.keys) {
    const column = columns.find(({ name }) => name === key.column)!;
    if (isText(column)) return undefined;
    // A key has no nulls, and its index is used only with the server's own place for them.
    const nulls = column.isKey ? '' : ` NULLS ${key.hasNullsFirst ? 'FIRST' : 'LAST'}`;
    terms.push(`${quoteName(column.name)}${key.isDescending ? ' DESC' : ''}${nulls}`);
  }
  return `${terms.length === 0 ? '' : `ORDER BY ${terms.join()}`} LIMIT ${first.count}`;
}
