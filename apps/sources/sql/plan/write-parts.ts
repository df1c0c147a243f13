/** Writes the SQL of each part for its owners, and of the view through which the asker reads it. */
import { quoteName, quoteText, type SourceName } from '../../../../protocol/sources/index.ts';
import type { Layout, Plan, PlannedPart } from '../../client/whole/plan.ts';
import { isCompared } from '../syntax/compared-names.ts';
import { lower } from '../syntax/tree.ts';
import { type AgreedColumn, scalarType } from './agree-columns.ts';
import type { Cell, Demand, Planning } from './select-scope.ts';

/** Rows are repeated in two steps, because `range` holds each of its lists in memory. */
const copiesPerStep = 512;
/** Different values of these types can be equal, as 0.0 and -0.0 are, or a month and 30 days. */
const looseTypes = ['DOUBLE', 'FLOAT', 'INTERVAL'];

const findColumn = (layout: Layout, name: string) => layout.find((own) => lower(own.name) === lower(name));
const listSent = ({ columns }: Demand) => columns.filter(({ isSender }) => !isSender);
const writeWhere = (filters: readonly string[]) =>
  filters.length === 0 ? '' : ` WHERE ${filters.join(' AND ')}`;

/** Equal parts are sent once, so that their references see the same rows of a growing log. */
export function writeParts(
  planning: Planning,
  demands: readonly Demand[],
  compared: readonly string[],
  filtered: readonly string[],
): Pick<Plan, 'parts' | 'views'> {
  const parts = new Map<string, PlannedPart>();
  const views = demands.map((demand) => {
    const { table, inputs, expressions, aggregates } = demand;
    const columns = listSent(demand).map((column) => ({ ...column, sql: quoteName(column.name) }));
    const values = [...columns, ...expressions.values()];
    const queries = table.layouts.map((layout) => writeQuery(demand, layout));
    const senders = table.columns.filter(
      ({ name, isSender }) => isSender && !table.isFixed && inputs.has(name),
    );

    const key = JSON.stringify(queries);
    const equal = parts.get(key);
    const name = equal?.name ?? planning.createName();
    parts.set(key, {
      name,
      table: table.name,
      queries,
      names: senders.map((column) => column.name as keyof SourceName),
      cells: [...values, ...aggregates.values()].map((cell, at) => ({
        sql: cell.sql,
        type: cell.type,
        isAggregate: at >= values.length,
        isCompared: isCompared(compared, cell.name) || equal?.cells[at]?.isCompared === true,
        isFiltered: isCompared(filtered, cell.name) || equal?.cells[at]?.isFiltered === true,
      })),
      isExpanded: demand.isExpanded || equal?.isExpanded === true,
    });
    return { name: demand.view, sql: writeView(planning, demand, name, values) };
  });
  return { parts: [...parts.values()], views };
}

function writeQuery(demand: Demand, layout: Layout): PlannedPart['queries'][number] {
  const { table, inputs, firstRows } = demand;
  const sent = listSent(demand);
  const toKey = ({ sql, type }: Cell) =>
    scalarType.test(type) && !looseTypes.includes(type) ? sql : `(${sql})::VARCHAR`;
  // A source is not told the names of columns that only other sources have, unless the statement names them.
  const keys = [
    ...sent.map((column) =>
      findColumn(layout, column.name) ? toKey({ ...column, sql: quoteName(column.name) }) : 'NULL',
    ),
    ...demand.expressions.values().map(toKey),
  ];
  const read = table.columns.filter((column) => {
    const isReadAtSource = table.isFixed || !column.isSender;
    const isNeeded = () =>
      inputs.has(lower(column.name)) || (sent.includes(column) && findColumn(layout, column.name));
    return isReadAtSource && isNeeded();
  });

  const cells = [...keys, ...demand.aggregates.values().map(({ sql }) => sql), firstRows ? '1' : 'count(*)'];
  // Without HAVING, an owner that has no rows would invent a group.
  const groups =
    keys.length === 0 ? 'HAVING count(*) > 0' : `GROUP BY ${keys.map((_, at) => at + 1).join(', ')}`;
  const columns = read.map((column) => writeAgreed(column, layout)).join(', ') || '1';
  const from = `FROM ${quoteName(table.name)}${table.isFixed ? '' : writeTypeCheck(read, layout)}`;
  return {
    head: `SELECT ${cells.join(', ')} FROM (SELECT `,
    tail: `${columns} ${from})${writeWhere(demand.filters)} ${firstRows ?? groups}`,
  };
}

/** The owner casts before it filters. A column that it lacks is null. */
function writeAgreed({ name, type }: AgreedColumn, layout: Layout): string {
  const own = findColumn(layout, name);
  const quoted = quoteName(name);
  if (own?.type === type) return quoted;
  const castType = type.startsWith('ENUM') ? 'VARCHAR' : type;
  return `CAST(${own ? quoteName(own.name) : 'NULL'} AS ${castType}) AS ${quoted}`;
}

/** A file may change after its types were read, and a cast would then round its values silently. */
function writeTypeCheck(read: readonly AgreedColumn[], layout: Layout): string {
  const own = read.flatMap(({ name }) => findColumn(layout, name) ?? []);
  if (own.length === 0) return '';
  const found = own.map(({ name }) => `typeof(${quoteName(name)})`).join();
  const expected = own.map(({ type }) => quoteText(type)).join();
  return ` WHERE if([${found}] = [${expected}], true, error('a column changed its type during the query'))`;
}

/** The part's table has the columns `machine`, `source`, `c0`, `c1` and so on, and `copies`. */
function writeView({ prefix }: Planning, demand: Demand, part: string, values: readonly Cell[]): string {
  const { columns, expressions, aggregates, isExpanded, windows } = demand;
  const cellOf = (name: string) => `part.c${values.findIndex((cell) => cell.name === name)}`;
  const once = (cell: string) => (isExpanded ? `CASE WHEN part.copy = 0 THEN ${cell} END` : cell);
  const outputs = [
    ...columns.map(({ name, isSender }) => (isSender ? name : `${cellOf(name)} AS ${quoteName(name)}`)),
    ...expressions.values().map(({ name }) => `${cellOf(name)} AS ${name}`),
    ...aggregates.values().map(({ name }, at) => `${once(`part.c${values.length + at}`)} AS ${name}`),
  ];
  if (outputs.length === 0 || windows.length > 0) outputs.push(`part.copies AS ${prefix}count`);

  const rows = `FROM ${part}${writeWhere(demand.senderFilters)}`;
  const steps = `SELECT *, unnest(range(0, copies, ${copiesPerStep})) AS step ${rows}`;
  const copies = `SELECT *, unnest(range(step, least(step + ${copiesPerStep}, copies))) AS copy FROM (${steps})`;
  const view = `SELECT ${outputs.join(', ')} FROM (${isExpanded ? copies : rows}) AS part`;
  return windows.length === 0 ? view : `SELECT *, ${windows.join(', ')} FROM (${view})`;
}
