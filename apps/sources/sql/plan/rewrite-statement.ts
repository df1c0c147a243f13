import { clockTypes, loadFunctions } from '../syntax/functions.ts';
import { parseExpression, printExpression } from '../syntax/parser.ts';
import { aliasOf, listSelects } from '../syntax/selects.ts';
import {
  bareNameOf,
  copyTree,
  groupsByAll,
  isSelect,
  keyOf,
  listAll,
  lower,
  replaceNode,
  type Syntax,
} from '../syntax/tree.ts';
import { skipCopies, splitAggregates } from './aggregate-rules.ts';
import { computeAtOwners, dropColumns, filterAtOwners, takeFirstRows } from './row-rules.ts';
import { type Demand, openScope, type Planning } from './select-scope.ts';

const rules = [filterAtOwners, takeFirstRows, computeAtOwners, splitAggregates, skipCopies, dropColumns];

/** Changes `root`, and returns what its references need. */
export async function rewriteStatement(planning: Planning, root: Syntax): Promise<Demand[]> {
  const { db } = planning;
  // Combining an average adds a division.
  await loadFunctions(db, { children: [root, { function_name: '/' }] });
  await dropUnreadStars(planning, root);

  const demands: Demand[] = [];
  for (const [select, nodes] of [...listSelects(root)].reverse()) {
    if (nodes.length === 0) continue;
    const scope = openScope(planning, select, nodes);
    const typed = select === root ? [] : select.select_list.map(copyTree);
    for (const rule of rules) await rule(scope);

    // An outer query may use the name that an output has from its text.
    for (const [at, before] of typed.entries()) {
      const output = select.select_list[at]!;
      if (keyOf(output) !== keyOf(before)) output.alias ||= await printExpression(db, before);
    }
    for (const { node, view } of scope.references) {
      Object.assign(node, { alias: aliasOf(node), table_name: view });
    }
    demands.push(...scope.references);
  }
  return demands;
}

/** Puts the asker's time in place of each clock, and returns whether there was one. */
export async function fixClocks({ db, tables }: Planning, root: Syntax, nowMs: number): Promise<boolean> {
  const nodes = listAll(root);
  const columns = [...tables.values()].flatMap((table) => table.columns.map(({ name }) => name));
  const aliases = nodes.flatMap((node) =>
    [node.alias ?? [], node.aliases ?? [], node.column_name_alias ?? []].flat(),
  );
  const taken = new Set([...columns, ...aliases].map(lower));
  const typeOf = (node: Syntax) =>
    taken.has(bareNameOf(node)!) ? undefined : clockTypes.get(node.function_name ?? bareNameOf(node));

  const clocks = nodes.filter(typeOf);
  for (const node of clocks) {
    replaceNode(node, await parseExpression(db, `'${new Date(nowMs).toISOString()}'::${typeOf(node)}`));
  }
  return clocks.length > 0;
}

/** `EXISTS (SELECT * …)` reads no column. */
async function dropUnreadStars({ db }: Planning, root: Syntax): Promise<void> {
  for (const { subquery_type: kind, subquery } of listAll(root)) {
    const select = subquery?.node;
    if (kind !== 'EXISTS' || !select || !isSelect(select)) continue;
    const isPlain = select.modifiers.length + select.group_sets.length === 0 && !groupsByAll(select);
    const star = keyOf(await parseExpression(db, '*'));
    if (isPlain && select.select_list.every((output) => keyOf(output) === star)) {
      select.select_list = [await parseExpression(db, '1')];
    }
  }
}
