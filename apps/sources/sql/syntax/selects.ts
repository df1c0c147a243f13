/** How a SELECT reads its tables. The planner, and the narrowing of a database's rows, both rely on these facts. */
import { isPure } from './functions.ts';
import {
  bareNameOf,
  groupsByAll,
  integerOf,
  isSelect,
  listAll,
  listChildren,
  listOwn,
  lower,
  readsUnnamedColumns,
  type Select,
  type Syntax,
} from './tree.ts';

export interface FirstRows {
  /** The limit plus the offset. */
  readonly count: number;
  readonly keys: readonly {
    readonly node: Syntax;
    readonly isDescending: boolean;
    readonly hasNullsFirst: boolean;
  }[];
}

export const aliasOf = (table: Syntax) => table.alias || table.table_name!;
export const listOrderings = (select: Select) => select.modifiers.flatMap(({ orders = [] }) => orders);

/** Each SELECT, outer ones first, with its references to tables that are no common table expressions. */
export function listSelects(root: Syntax): Map<Select, Syntax[]> {
  const referencesBySelect = new Map<Select, Syntax[]>();

  function visit(node: Syntax, outerNames: readonly string[], outer: Select | undefined): void {
    const hidden = [...outerNames];
    for (const { key, value } of node.cte_map?.map ?? []) {
      visit(value, hidden, outer);
      hidden.push(lower(key));
    }

    const select = isSelect(node) ? node : outer;
    if (isSelect(node)) referencesBySelect.set(node, []);
    if (node.type === 'BASE_TABLE' && !hidden.includes(lower(node.table_name!))) {
      referencesBySelect.get(select!)!.push(node);
    }
    for (const child of listChildren(node)) {
      const isRecursion = node.cte_name !== undefined && child === node.right;
      if (child !== node.cte_map) {
        visit(child, isRecursion ? [...hidden, lower(node.cte_name!)] : hidden, select);
      }
    }
  }

  visit(root, [], undefined);
  return referencesBySelect;
}

export const isPlainJoin = (from: Syntax) =>
  from.type === 'JOIN' && !from.alias && ['REGULAR', 'CROSS'].includes(from.ref_type!);

/** The tables that keep their columns' names, and whose rows no outer join pads with nulls. */
export function listUnpadded(from: Syntax): Syntax[] {
  if (from.type === 'BASE_TABLE') return from.column_name_alias!.length === 0 ? [from] : [];
  if (!isPlainJoin(from)) return [];
  const left = ['INNER', 'LEFT', 'SEMI', 'ANTI'].includes(from.join_type!) ? listUnpadded(from.left!) : [];
  const right = ['INNER', 'RIGHT'].includes(from.join_type!) ? listUnpadded(from.right!) : [];
  return [...left, ...right];
}

/** Returns a test of whether a column of `select` is one of `names` in `table`. A `USING` column belongs to neither side. */
export function createColumnTest(select: Select, table: Syntax, names: readonly string[]) {
  const own = new Set(names.map(lower));
  const shared = listOwn(select.from_table).flatMap(({ using_columns = [] }) => using_columns.map(lower));
  const alias = lower(aliasOf(table) ?? '');

  return (node: Syntax): boolean => {
    const path = node.column_names?.map(lower) ?? [];
    if (!own.has(path.at(-1)!)) return false;
    return path.length === 1 ? !shared.includes(path[0]!) : path.length === 2 && path[0] === alias;
  };
}

/** The outputs that have this column's name as their alias. */
export const listAliased = (select: Select, node: Syntax) =>
  select.select_list.filter(({ alias }) => alias && lower(alias) === bareNameOf(node));

export const namesNoAlias = (select: Select, node: Syntax) =>
  listAll(node).every((syntax) => listAliased(select, syntax).length === 0);

/** The keys of ORDER BY that mean outputs: `ALL`, and aliases, which beat columns there. */
export function listOutputKeys(select: Select): Syntax[] {
  return listOrderings(select)
    .map(({ expression }) => expression)
    .filter((key) => {
      const isColumnsStar = key.class === 'STAR' && key.columns && !key.expr;
      return listAliased(select, key).length > 0 || isColumnsStar;
    });
}

/** Whether a star, a position or a whole row may read columns that the SELECT does not name. */
export function readsAllColumns(select: Select, table: Syntax): boolean {
  const outputKeys = listOutputKeys(select);
  const alias = lower(aliasOf(table) ?? '');
  const isWholeRow = (node: Syntax) =>
    [node.column_names?.at(-1), node.schema, node.relation_name].some(
      (word) => word && lower(word) === alias,
    );
  return (
    table.column_name_alias!.length > 0 ||
    listOwn(select).some((node) => readsUnnamedColumns(node) && !outputKeys.includes(node)) ||
    listAll(select).some(isWholeRow)
  );
}

/** With a sample, a collation or a natural join, an expression does not mean the same on its table alone. */
export const dependsOnContext = (select: Select) =>
  listAll(select).some((node) => node.sample || node.class === 'COLLATE' || node.ref_type === 'NATURAL');

/** Set if the SELECT makes one row of each filtered row, and keeps only the first ones. */
export function findFirstRows(select: Select): FirstRows | undefined {
  const { select_list: outputs, modifiers } = select;
  const { limit_type: unit, limit, offset } = modifiers.at(-1) ?? {};
  const limitCount = integerOf(limit) ?? Number.NaN;
  const offsetCount = offset ? (integerOf(offset) ?? Number.NaN) : 0;
  const count = limitCount + offsetCount;
  // The count is NaN if the limit or the offset is not a constant.
  const hasCount = count >= 0;
  if (unit !== 'ROW_COUNT' || !hasCount || modifiers[0]!.type === 'DISTINCT_MODIFIER') return undefined;
  if (select.group_sets.length > 0 || groupsByAll(select) || select.having || select.qualify) {
    return undefined;
  }

  const isPlainStar = (node: Syntax) =>
    node.class === 'STAR' && !node.columns && node.replace_list!.length + node.rename_list!.length === 0;
  if (!listAll(outputs).every((node) => isPure(node) || isPlainStar(node))) return undefined;

  const keys: FirstRows['keys'][number][] = [];
  for (const { expression, type: direction, null_order: nulls } of listOrderings(select)) {
    const node = resolveOrderKey(select, expression);
    if (node === undefined) return undefined;
    keys.push({ node, isDescending: direction === 'DESCENDING', hasNullsFirst: nulls.includes('FIRST') });
  }
  return { count, keys };
}

function resolveOrderKey(select: Select, key: Syntax): Syntax | undefined {
  const position = integerOf(key);
  if (position !== undefined) {
    return listAll(select.select_list).some(readsUnnamedColumns)
      ? undefined
      : select.select_list[position - 1];
  }

  const aliased = listAliased(select, key);
  if (aliased.length === 1) return aliased[0];
  return namesNoAlias(select, key) ? key : undefined;
}
