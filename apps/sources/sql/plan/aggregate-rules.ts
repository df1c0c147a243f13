/** The rules for aggregates: partial aggregates, and skipping the copies of rows. */
import { isAggregate, isPure } from '../syntax/functions.ts';
import { parseExpression } from '../syntax/parser.ts';
import { listOutputKeys } from '../syntax/selects.ts';
import { argumentsOf, listAll, listChildren, listOwn, replaceNode, type Syntax } from '../syntax/tree.ts';
import { moveExpressions } from './row-rules.ts';
import { addCell, findOwner, printForOwner, readType, type SelectScope } from './select-scope.ts';
import { weighQuantiles } from './weigh-quantiles.ts';

interface Split {
  /** What the owners compute. @default the aggregate itself */
  readonly partials?: readonly string[];
  combine(...partials: string[]): string;
}

const count: Split = { combine: (counts) => `coalesce(sum(${counts}), 0)::BIGINT` };
const combineWith = (name: string): Split => ({ combine: (partial) => `${name}(${partial})` });
const splits = new Map<string | undefined, Split>([
  ['count', count],
  ['count_star', count],
  ['count_if', combineWith('sum')],
  [
    'avg',
    {
      partials: ['sum', 'count'],
      combine: (sums, counts) => `sum(${sums})::DOUBLE / sum(${counts})::DOUBLE`,
    },
  ],
  ...['sum', 'min', 'max', 'any_value', 'bool_and', 'bool_or'].map(
    (name) => [name, combineWith(name)] as const,
  ),
]);
const numberType = /^(?:\w*INT|U?INTEGER|DOUBLE|FLOAT|DECIMAL\(\d+,\d+\))$/;

/**
 * Lets the owners aggregate the rows that are equal in all other cells. Only a row's first copy carries the partial
 * value, so this also holds in joins and beside a median.
 */
export async function splitAggregates(scope: SelectScope): Promise<void> {
  const { select, lateClauses, aggregates } = scope;
  const inLambdas = listAll(
    listOwn([select.select_list, lateClauses]).filter((node) => node.class === 'LAMBDA'),
  );

  for (const node of aggregates) {
    if (inLambdas.includes(node) || node.schema) continue;
    if (await splitAggregate(scope, node)) aggregates.delete(node);
    else await moveExpressions(scope, listChildren(node));
  }
}

async function splitAggregate(scope: SelectScope, node: Syntax): Promise<boolean> {
  const name = node.function_name;
  const children = argumentsOf(node);
  const split = splits.get(name);
  const isPlain =
    children.length <= 1 && !node.distinct && !node.export_state && !node.order_bys!.orders.length;
  const owner = findOwner([children, node.filter], scope.movable, scope.only);
  if (split === undefined || !isPlain || owner === undefined) return false;
  if (name === 'avg') {
    const type = await readType(scope, owner, await printForOwner(scope, owner, children[0]!));
    if (!numberType.test(type)) return false;
  }

  const names: string[] = [];
  for (const partial of split.partials ?? [name!]) {
    const cell = await addCell(scope, owner, 'aggregates', { ...node, function_name: partial });
    if (cell === undefined) return false;
    names.push(cell.name);
  }
  replaceNode(node, await parseExpression(scope.db, split.combine(...names)));
  return true;
}

/** The rows of a single table need not be repeated if no remaining aggregate can tell. */
export async function skipCopies(scope: SelectScope): Promise<void> {
  const { select, only, isGrouped, lateClauses, aggregates } = scope;
  const isDistinct = select.modifiers[0]?.type === 'DISTINCT_MODIFIER';
  if (only === undefined || (!isGrouped && !isDistinct)) return;

  // A macro or a subquery may hide a further aggregate.
  const outputKeys = listOutputKeys(select);
  const isKnown = (node: Syntax) =>
    isPure(node) || isAggregate(node) || (isGrouped && node.class === 'WINDOW') || outputKeys.includes(node);
  if (!listOwn([select.select_list, lateClauses]).every(isKnown)) return;

  const counting = [...aggregates].filter(({ distinct }) => !distinct);
  if (counting.length === 0 || (await weighQuantiles(scope, only, counting))) only.isExpanded = false;
}
