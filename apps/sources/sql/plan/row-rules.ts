/** The rules that work row by row: filter, first rows, compute at the owner, and drop columns. */
import { isAggregate, isPure } from '../syntax/functions.ts';
import {
  findFirstRows,
  isPlainJoin,
  listAliased,
  listOutputKeys,
  listUnpadded,
  namesNoAlias,
} from '../syntax/selects.ts';
import {
  collectNames,
  groupsByAll,
  integerOf,
  isColumn,
  keyOf,
  listAll,
  listChildren,
  listConjuncts,
  listOwn,
  lower,
  replaceNode,
  type Syntax,
  toColumn,
} from '../syntax/tree.ts';
import { addCell, findOwner, isSenderColumn, printForOwner, type SelectScope } from './select-scope.ts';

/** Moves each conjunct of WHERE that reads one reference. */
export async function filterAtOwners(scope: SelectScope): Promise<void> {
  const { select, movable, only } = scope;
  const rest: Syntax[] = [];
  for (const conjunct of listConjuncts(select.where_clause)) {
    const owner = findOwner(conjunct, movable, only);
    if (owner === undefined) {
      rest.push(conjunct);
      continue;
    }

    const sql = await printForOwner(scope, owner, conjunct);
    const columns = listAll(conjunct).filter(isColumn);
    owner.filters.push(sql);
    if (columns.every((column) => isSenderColumn(owner, column))) owner.senderFilters.push(sql);
  }
  select.where_clause = rest.length > 1 ? { ...select.where_clause, children: rest } : (rest[0] ?? null);
}

/** The first rows of all are among the first rows of each owner. That does not hold for groups. */
export async function takeFirstRows(scope: SelectScope): Promise<void> {
  const { select, only, isGrouped } = scope;
  if (only === undefined || isGrouped || select.where_clause !== null) return;
  const first = findFirstRows(select);
  if (!first?.keys.every(({ node }) => findOwner(node, [only]))) return;

  const terms: string[] = [];
  for (const { node, isDescending, hasNullsFirst } of first.keys) {
    const key = await printForOwner(scope, only, node);
    const direction = isDescending ? ' DESC' : '';
    const nullsOrder = hasNullsFirst ? ' NULLS FIRST' : '';
    terms.push(`${key}${direction}${nullsOrder}`);
  }
  only.firstRows = `${terms.length > 0 ? `ORDER BY ${terms.join(', ')} ` : ''}LIMIT ${first.count}`;
  only.isExpanded = false;
}

/** Moves the largest expressions that read one reference. After grouping, only the keys can move. */
export async function computeAtOwners(scope: SelectScope): Promise<void> {
  const { select, isGrouped, lateClauses, movable } = scope;
  if (movable.length === 0) return;
  await moveJoinConditions(scope, select.from_table);
  await moveExpressions(scope, [select.where_clause]);
  if (select.group_sets.length > 1) return;

  const keys = listGroupKeys(scope).map(keyOf);
  const mayMove = (node: Syntax) => !isGrouped || keys.includes(keyOf(node));
  await moveExpressions(scope, [select.group_expressions, select.select_list], mayMove);
  await moveExpressions(scope, lateClauses, (node) => mayMove(node) && namesNoAlias(select, node));
}

/** A join's own condition sees both sides before either is padded. */
async function moveJoinConditions(scope: SelectScope, from: Syntax): Promise<void> {
  if (!isPlainJoin(from)) return;
  const sides = [from.left!, from.right!];
  for (const side of sides) await moveJoinConditions(scope, side);

  const unpadded = sides.flatMap(listUnpadded);
  const movable = scope.references.filter(({ node }) => unpadded.includes(node));
  await moveExpressions({ ...scope, movable }, [from.condition]);
}

export async function moveExpressions(scope: SelectScope, root: object, mayMove = (_: Syntax) => true) {
  const node: Syntax = root;
  if (node.class === 'LAMBDA' || isColumn(node) || isAggregate(node)) return;

  const owner = node.class !== undefined && mayMove(node) ? findOwner(node, scope.movable) : undefined;
  const cell = owner && (await addCell(scope, owner, 'expressions', node));
  if (cell !== undefined) return replaceNode(node, toColumn(cell.name));
  for (const child of listChildren(node)) {
    if (child !== node.subquery) await moveExpressions(scope, child, mayMove);
  }
}

/** The expressions of GROUP BY, where a column beats an alias. */
export function listGroupKeys({ select, references }: SelectScope): Syntax[] {
  if (groupsByAll(select)) return select.select_list.filter((output) => listOwn(output).every(isPure));

  return select.group_expressions.map((key) => {
    const aliased = listAliased(select, key);
    if (aliased.length === 1 && !references.some(({ hasColumn }) => hasColumn(key))) return aliased[0]!;
    return select.select_list[(integerOf(key) ?? 0) - 1] ?? key;
  });
}

/** Keeps the columns that the SELECT, or a query inside it, still names. */
export function dropColumns({ select, references }: SelectScope): void {
  const outputKeys = listOutputKeys(select);
  const names = collectNames(listAll(select).filter((node) => !outputKeys.includes(node)));
  for (const reference of references) {
    if (!reference.readsAll) {
      reference.columns = reference.columns.filter(({ name }) => names.has(lower(name)));
    }
  }
}
