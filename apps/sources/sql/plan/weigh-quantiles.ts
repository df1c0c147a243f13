/** Computes exact quantiles from values and their counts. DuckDB's own would hold every copy of a value in memory. */
import { quoteName } from '../../../../protocol/sources/index.ts';
import { isAggregate } from '../syntax/functions.ts';
import { parseExpression, printExpression } from '../syntax/parser.ts';
import {
  argumentsOf,
  columnNameOf,
  groupsByAll,
  isColumn,
  listAll,
  lower,
  replaceNode,
  type Syntax,
} from '../syntax/tree.ts';
import { listGroupKeys } from './row-rules.ts';
import type { Reference, SelectScope } from './select-scope.ts';

/** Columns of the view: a value, the number of values up to it in its group, and the number of all. */
interface Ranked {
  readonly value: string;
  readonly rank: string;
  readonly total: string;
}

const valueAt = ({ value, rank }: Ranked, position: string) =>
  `min(${value}) FILTER (${rank} >= ${position})`;

function selectDiscrete(ranked: Ranked, fraction: string): string {
  return valueAt(ranked, `ceil(${ranked.total} * ${fraction})`);
}

function selectMedian(ranked: Ranked): string {
  const middle = [`(${ranked.total} + 1) // 2`, `${ranked.total} // 2 + 1`].map((at) => valueAt(ranked, at));
  return `list_aggregate(list_value(${middle.join()}), 'median')`;
}

function selectContinuous(ranked: Ranked, fraction: string): string {
  const index = `(${ranked.total} - 1) * ${fraction}::DOUBLE`;
  const below = `${valueAt(ranked, `floor(${index}) + 1`)}::DOUBLE`;
  const above = `${valueAt(ranked, `ceil(${index}) + 1`)}::DOUBLE`;
  const share = `min(${index} - floor(${index}))`;
  return `CASE WHEN ${share} = 0 THEN ${below} ELSE ${below} * (1 - ${share}) + ${above} * ${share} END`;
}

const formulas = new Map<string | undefined, typeof selectDiscrete>([
  ['median', selectMedian],
  ['quantile', selectDiscrete],
  ['quantile_disc', selectDiscrete],
  ['quantile_cont', selectContinuous],
]);
/** The types that `quantile_cont` interpolates as doubles. */
const continuousType = /^(?:TINYINT|SMALLINT|INTEGER|BIGINT|DOUBLE)$/;

/** Replaces all of `aggregates`, or returns false and changes nothing. */
export async function weighQuantiles(
  scope: SelectScope,
  reference: Reference,
  aggregates: readonly Syntax[],
) {
  const keys = findPartition(scope, reference);
  const quantiles = [];
  for (const node of aggregates) quantiles.push(await readQuantile(scope, reference, node));
  if (keys === undefined || !quantiles.every((quantile) => quantile !== undefined)) return false;

  const partition = keys.length === 0 ? '' : `PARTITION BY ${keys.join()}`;
  for (const [value, alike] of Map.groupBy(quantiles, (quantile) => quantile.value)) {
    const ranked = { value, rank: scope.createName(), total: scope.createName() };
    const sum = `sum(if(${value} IS NULL, 0, ${scope.prefix}count))`;
    reference.windows.push(
      `(${sum} OVER (${partition} ORDER BY ${value} ROWS UNBOUNDED PRECEDING))::BIGINT AS ${ranked.rank}`,
      `(${sum} OVER (${partition}))::BIGINT AS ${ranked.total}`,
    );

    for (const { node, formula, fractions, isList } of alike) {
      const results = fractions.map((fraction) => formula(ranked, fraction)).join();
      const sql = isList ? `CASE WHEN count(${value}) > 0 THEN list_value(${results}) END` : results;
      replaceNode(node, await parseExpression(scope.db, sql));
    }
  }
  return true;
}

/** The view's columns that form the groups, if the view has exactly the rows that are grouped. */
function findPartition(scope: SelectScope, reference: Reference): string[] | undefined {
  const { select } = scope;
  if (select.where_clause !== null || select.group_sets.length > 1) return undefined;

  const keys = listGroupKeys(scope);
  // GROUP BY ALL also groups by a column that stands beside an aggregate.
  const others = select.select_list.filter((output) => !keys.includes(output));
  if (groupsByAll(select) && listAll(others, (child) => !isAggregate(child)).some(isColumn)) return undefined;

  const columns = keys.filter((key) => key.class !== 'CONSTANT').map((key) => findViewColumn(reference, key));
  return columns.every((column) => column !== undefined)
    ? columns.map(({ name }) => quoteName(name))
    : undefined;
}

function findViewColumn({ table, expressions, hasColumn }: Reference, node: Syntax | undefined) {
  if (node === undefined || !isColumn(node)) return undefined;
  const columns = hasColumn(node) ? table.columns : [...expressions.values()];
  return columns.find(({ name }) => lower(name) === columnNameOf(node));
}

async function readQuantile({ db }: SelectScope, reference: Reference, node: Syntax) {
  const formula = formulas.get(node.function_name);
  const { orders } = node.order_bys!;
  if (formula === undefined || node.filter || node.schema || orders[0]?.type === 'DESCENDING') {
    return undefined;
  }

  // WITHIN GROUP has the value in its ordering.
  const [argument, given, ...rest] = [...orders.map(({ expression }) => expression), ...argumentsOf(node)];
  const column = findViewColumn(reference, argument);
  if (column === undefined || rest.length > 0) return undefined;
  if (formula === selectContinuous && !continuousType.test(column.type)) return undefined;

  const isList = given?.function_name === 'list_value';
  const fractions = given === undefined ? ['0.5'] : [];
  const single = given ? [given] : [];
  for (const syntax of isList ? argumentsOf(given) : single) {
    fractions.push(await printExpression(db, syntax));
  }
  if (!fractions.every((fraction) => /^0?\.\d{1,9}$/.test(fraction))) return undefined;
  return { node, formula, value: quoteName(column.name), fractions, isList };
}
