/** Finds the columns whose own order decides a result. A cast or a computation has another order. */
import {
  argumentsOf,
  bareNameOf,
  columnNameOf,
  integerOf,
  isColumn,
  isSelect,
  listAll,
  listOwn,
  lower,
  type Syntax,
} from './tree.ts';

const ordersAll = /^(?:min|max|least|greatest|median|quantile(?:_disc)?)$/;
const ordersSecond = /^(?:arg_?(?:min|max)(?:_null)?|(?:min|max)_by)$/;
const keepsText = /^(?:[lr]?trim|nullif|any_value|first|last)$/;

/**
 * Lists the names in lower case, with `*` for all columns. Aliases are followed by their names alone, so the list
 * may be too long.
 */
export function listOrderedNames(root: Syntax): string[] {
  const nodes = listAll(root);
  const names = new Set(nodes.flatMap(listOrderedValues).flatMap(listPlainNames));

  const byAlias = Map.groupBy(nodes, ({ alias }) => lower(alias ?? ''));
  for (const name of names) {
    for (const origin of byAlias.get(name)?.flatMap(listPlainNames) ?? []) names.add(origin);
  }
  return [...names];
}

function listOrderedValues(node: Syntax): Syntax[] {
  const { type = '', function_name: name = '' } = node;
  const children = argumentsOf(node);
  if (/^COMPARE_(?:LESS|GREATER)/.test(type) && node.left) return [node.left, node.right!];
  if (type === 'COMPARE_BETWEEN') return [node.input!];
  if ('modifiers' in node) return listSortKeys(node, node.modifiers as Syntax[]);
  if (node.class === undefined) return [];

  const keys = [node.orders, node.arg_orders, node.order_bys?.orders].flatMap((all) => all ?? []);
  const values = keys.map(({ expression }) => expression);
  if (ordersAll.test(name)) return [...values, ...children];
  return ordersSecond.test(name) ? [...values, ...children.slice(1, 2)] : values;
}

/** A key of ORDER BY may stand for outputs: by their position, their alias, or as ALL. */
function listSortKeys(query: Syntax, modifiers: readonly Syntax[]): Syntax[] {
  const keys = modifiers.flatMap(({ orders = [] }) => orders);
  const outputs = keys.length === 0 ? [] : (listOwn(query).find(isSelect)?.select_list ?? []);

  return keys.flatMap(({ expression }) => {
    if (expression.class === 'STAR') return outputs;
    const position = integerOf(expression);
    if (position !== undefined) return outputs[position - 1] ?? outputs;
    return outputs.find(({ alias = '' }) => lower(alias) === bareNameOf(expression)) ?? expression;
  });
}

function listPlainNames(value: Syntax): string[] {
  if (isColumn(value)) return [columnNameOf(value)];
  if (value.class === 'STAR') return ['*'];

  const isPassedOn = value.type === 'OPERATOR_COALESCE' || keepsText.test(value.function_name ?? '');
  return isPassedOn ? argumentsOf(value).flatMap(listPlainNames) : [];
}
