/** Finds the columns on which a statement joins or filters, or whose distinct values it counts. Masking makes such values equal. */
import {
  argumentsOf,
  collectNames,
  groupsByAll,
  integerOf,
  isColumn,
  isSelect,
  listAll,
  listOwn,
  lower,
  type Select,
  type Syntax,
} from './tree.ts';

/** Stands for all columns. */
const anyName = '*';
/** The parser writes `LIKE` and `GLOB` with tildes. */
const textTest =
  /~~|like_escape$|^(?:contains|prefix|suffix|starts_with|ends_with|regexp_matches|regexp_full_match)$/;

export const isCompared = (compared: readonly string[], name: string) =>
  compared.includes(anyName) || compared.includes(lower(name));

/** Lists the compared names, in lower case. Aliases are followed by their names alone, so the list may be too long. */
export function listComparedNames(root: Syntax): string[] {
  const nodes = listAll(root);
  const names = new Set(nodes.flatMap(listComparedValues).flatMap(listValueNames));
  if (nodes.some(({ ref_type }) => ref_type === 'NATURAL')) names.add(anyName);
  return addOrigins(names, nodes);
}

/** The same for the columns that a condition tests. */
export function listFilteredNames(root: Syntax): string[] {
  const nodes = listAll(root);
  return addOrigins(new Set(nodes.flatMap(listConditions).flatMap(listValueNames)), nodes);
}

function listConditions(node: Syntax): Syntax[] {
  if (/^COMPARE_/.test(node.type ?? '') || textTest.test(node.function_name ?? '')) return [node];
  const clauses = isSelect(node)
    ? [node.where_clause, node.having, node.qualify]
    : [node.filter, node.condition];
  return clauses.flatMap((clause) => clause ?? []);
}

function addOrigins(names: Set<string>, nodes: readonly Syntax[]): string[] {
  const listAliases = (node: Syntax) =>
    node.class && node.alias ? [node.alias] : (node.column_name_alias ?? node.aliases ?? []);
  const definitions = Map.groupBy(
    nodes.flatMap((node) => listAliases(node).map((alias) => ({ alias, node }))),
    ({ alias }) => lower(alias),
  );
  for (const name of names) {
    for (const { node } of definitions.get(name) ?? []) {
      const origins = node.type === 'BASE_TABLE' ? [anyName] : listValueNames(node.subquery?.node ?? node);
      for (const origin of origins) names.add(origin);
    }
  }
  return [...names];
}

/** A count, and a test for null, are the same for masked values. */
function listValueNames(value: Syntax): string[] {
  const keepsValue = ({ function_name, type }: Syntax) =>
    function_name !== 'count' && type !== 'OPERATOR_IS_NULL' && type !== 'OPERATOR_IS_NOT_NULL';
  const nodes = listAll(value, (child, parent) => keepsValue(parent) && child !== parent.subquery);
  return nodes.some((node) => node.class === 'STAR') ? [anyName] : [...collectNames(nodes)];
}

function listComparedValues(node: Syntax): Syntax[] {
  if (node.using_columns?.length) return [{ using_columns: node.using_columns }];
  if (node.distinct || node.function_name === 'approx_count_distinct') return argumentsOf(node);
  if (node.subquery_type === 'ANY') return [node.child!, ...listOutputs(node.subquery!.node)];
  if (node.setop_type === 'INTERSECT' || node.setop_type === 'EXCEPT') return listOutputs(node);
  if (node.class === 'COMPARISON') {
    const sides = [node.left!, node.right!];
    return sides.every((side) => listAll(side).some(isColumn)) ? sides : [];
  }

  const isCount = ({ function_name: name }: Syntax) => name === 'count' || name === 'count_star';
  if (!isSelect(node) || !listOwn(node.select_list).some(isCount)) return [];
  return listAll([node.from_table, node.cte_map]).flatMap(listDistinctKeys);
}

/** The values by which a query merges equal rows. */
function listDistinctKeys(query: Syntax): Syntax[] {
  if (query.setop_all === false) return listOutputs(query);
  if (!isSelect(query)) return [];
  if (query.modifiers[0]?.type === 'DISTINCT_MODIFIER' || groupsByAll(query)) return query.select_list;
  return query.group_expressions.map((key) => query.select_list[(integerOf(key) ?? 0) - 1] ?? key);
}

const listOutputs = (query: Syntax) =>
  listOwn(query).flatMap((syntax) => (syntax as Select).select_list ?? []);
