/**
 * Finds the rows of a table that a query can need, as data that a database can bind. The query still runs whole over
 * those rows, so a condition that is left out here costs only time.
 */
import type { DuckDBConnection } from '@duckdb/node-api';
import type { Column } from '../../../../protocol/sources/index.ts';
import type { Comparison, RowSelection } from '../../kinds/row-selection.ts';
import { isPure, loadFunctions } from './functions.ts';
import { readComparisons } from './read-comparisons.ts';
import {
  createColumnTest,
  dependsOnContext,
  findFirstRows,
  listOutputKeys,
  listSelects,
  listUnpadded,
  readsAllColumns,
} from './selects.ts';
import {
  bareNameOf,
  collectNames,
  columnNameOf,
  groupsByAll,
  isColumn,
  listAll,
  listConjuncts,
  lower,
  type Select,
  type Syntax,
} from './tree.ts';

/** A SELECT that reads the table as `from`, and the columns that it sees unchanged. */
interface Reader {
  readonly select: Select;
  readonly from: Syntax;
  readonly columns: readonly Column[];
  /** The names under which it sees any of the table's values. */
  readonly names: readonly string[];
}

/** Only the columns in `comparable` are compared or ordered. */
export async function selectRows(
  db: DuckDBConnection,
  root: Syntax,
  table: {
    readonly name: string;
    readonly columns: readonly Column[];
    readonly comparable: readonly Column[];
  },
): Promise<RowSelection> {
  await loadFunctions(db, root);
  const selects = listSelects(root);
  const names = table.columns.map(({ name }) => lower(name));
  const selections: RowSelection[] = [];

  for (const [select, references] of selects) {
    for (const from of references.filter((reference) => lower(reference.table_name!) === lower(table.name))) {
      const reader = { select, from, columns: table.comparable, names };
      selections.push(await selectForReader(db, skipProjection(reader, [...selects.keys()])));
    }
  }
  if (selections.length === 1) return selections[0]!;
  return { anyOf: selections.length === 0 ? [[]] : selections.flatMap(({ anyOf }) => anyOf) };
}

/** Whether an expression has the same value for all rows, as a test of a column's type has. */
function readsNoValue(expression: Syntax): boolean {
  const isOpaque = ({ function_name: name }: Syntax) => name === 'typeof' || name === 'error';
  return listAll([expression], (child) => !isOpaque(child)).every((node) => isPure(node) && !isColumn(node));
}

/** Looks through a subquery that only lists or casts columns, as each part of a whole statement has. */
function skipProjection(reader: Reader, selects: readonly Select[]): Reader {
  const { select, from, columns } = reader;
  const outer = selects.find(({ from_table }) => from_table.subquery?.node === select);
  const hasClauses =
    select.modifiers.length + select.group_sets.length + from.column_name_alias!.length > 0 ||
    Boolean(groupsByAll(select) || select.having || select.qualify);
  if (outer === undefined || select.from_table !== from || hasClauses) return reader;

  const outputs = select.select_list.filter((output) => output.alias || !readsNoValue(output));
  const nameOf = (output: Syntax) => lower(output.alias || (bareNameOf(output) ?? ''));
  const hasClearNames = new Set(['', ...outputs.map(nameOf)]).size === outputs.length + 1;
  if (
    !hasClearNames ||
    !listAll(outputs).every(isPure) ||
    !listConjuncts(select.where_clause).every(readsNoValue)
  ) {
    return reader;
  }

  const unchanged = outputs.filter(({ alias }) => !alias).map(nameOf);
  return {
    select: outer,
    from: outer.from_table,
    columns: columns.filter(({ name }) => unchanged.includes(lower(name))),
    names: outputs.filter((output) => !readsNoValue(output)).map(nameOf),
  };
}

async function selectForReader(
  db: DuckDBConnection,
  { select, from, columns, names }: Reader,
): Promise<RowSelection> {
  const isAlone = select.from_table === from && from.column_name_alias!.length === 0;
  const isUnpadded = () => isAlone || listUnpadded(select.from_table).includes(from);
  if (dependsOnContext(select) || !isUnpadded()) return { anyOf: [[]] };

  const isOwn = createColumnTest(select, from, names);
  const findColumn = (node: Syntax) =>
    isOwn(node) ? columns.find(({ name }) => lower(name) === columnNameOf(node)) : undefined;
  const comparisons: Comparison[] = [];
  const rest: Syntax[] = [];
  for (const conjunct of listConjuncts(select.where_clause)) {
    const own = await readComparisons(db, conjunct, findColumn);
    if (own === undefined) rest.push(conjunct);
    else comparisons.push(...own);
  }

  const anyOf = [comparisons];
  const first = isAlone && rest.every(readsNoValue) ? findFirstRows(select) : undefined;
  if (first?.keys.every(({ node }) => findColumn(node))) {
    const keys = first.keys.map(({ node, ...order }) => ({ ...order, column: findColumn(node)!.name }));
    return { anyOf, first: { count: first.count, keys } };
  }

  const skipped = [from, ...listOutputKeys(select)];
  const read = collectNames(listAll({ ...select, where_clause: rest }, (child) => !skipped.includes(child)));
  const isUnnamedRow = read.has('unnamed_subquery');
  return {
    anyOf,
    needsOnlyCount: !readsAllColumns(select, from) && !isUnnamedRow && !names.some((name) => read.has(name)),
  };
}
