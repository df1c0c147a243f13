/** The syntax tree of DuckDB's `json_serialize_sql`, and ways to walk and change it. */

/** Any object of the tree. Only expressions have a `class`. */
export interface Syntax {
  class?: string;
  type?: string;
  alias?: string;

  column_names?: string[];
  literal?: { kind: string; text: string };
  function_name?: string;
  /** In `text.lower()`, the column stands here. */
  schema?: string;
  catalog?: string;
  /** Only for a name of more than three parts. */
  qualified_name?: { path: string[] };
  arguments?: { name: string; expression: Syntax }[];
  /** The operands of an operator or a set operation. */
  children?: Syntax[];
  child?: Syntax | null;
  left?: Syntax;
  right?: Syntax;
  input?: Syntax;
  lower?: Syntax;
  upper?: Syntax;
  expr?: Syntax | null;
  filter?: Syntax | null;
  distinct?: boolean;
  export_state?: boolean;
  order_bys?: { orders: Ordering[] };
  orders?: Ordering[];
  arg_orders?: Ordering[];
  limit?: Syntax | null;
  offset?: Syntax | null;
  limit_type?: string;

  relation_name?: string;
  columns?: boolean;
  replace_list?: unknown[];
  rename_list?: unknown[];

  table_name?: string;
  column_name_alias?: string[];
  aliases?: string[];
  sample?: object | null;
  show_type?: string;
  join_type?: string;
  ref_type?: string;
  condition?: Syntax | null;
  using_columns?: string[];

  subquery?: { node: Syntax };
  subquery_type?: string;
  setop_type?: string;
  setop_all?: boolean;
  cte_name?: string;
  cte_map?: { map: { key: string; value: Syntax }[] };
}

export interface Ordering {
  type: string;
  null_order: string;
  expression: Syntax;
}

export interface Select extends Syntax {
  select_list: Syntax[];
  from_table: Syntax;
  where_clause: Syntax | null;
  group_expressions: Syntax[];
  group_sets: unknown[];
  aggregate_handling: string;
  having: Syntax | null;
  qualify: Syntax | null;
  modifiers: Syntax[];
}

export const lower = (name: string) => name.toLowerCase();
export const isSelect = (node: Syntax): node is Select => node.type === 'SELECT_NODE';
export const isColumn = (node: Syntax) => node.class === 'COLUMN_REF';
export const columnNameOf = (node: Syntax) => lower(node.column_names!.at(-1)!);
export const groupsByAll = (select: Select) => select.aggregate_handling === 'FORCE_AGGREGATES';

/** The name of a column that is written without its table. */
export const bareNameOf = (node: Syntax) =>
  node.column_names?.length === 1 ? columnNameOf(node) : undefined;

export const integerOf = (node: Syntax | null | undefined) =>
  node?.literal?.kind === 'INTEGER' ? Number(node.literal.text.replaceAll('_', '')) : undefined;

export const textOf = (node: Syntax | undefined) =>
  node?.literal?.kind === 'STRING' ? node.literal.text : undefined;

/** The arguments of a function, or the operands of an operator. */
export const argumentsOf = (node: Syntax) =>
  node.arguments?.map(({ expression }) => expression) ?? node.children ?? [];

export const toColumn = (name: string): Syntax => ({
  class: 'COLUMN_REF',
  type: 'COLUMN_REF',
  alias: '',
  column_names: [name],
});

export function listChildren(node: object): Syntax[] {
  return Object.entries(node)
    .filter(([key, value]) => key !== 'type_expr' && typeof value === 'object' && value !== null)
    .map(([, value]) => value);
}

/** The node and the objects below it, parents first. */
export function listAll(root: object, enters = (_child: object, _parent: Syntax) => true): Syntax[] {
  const found: Syntax[] = [];
  function visit(node: Syntax): void {
    found.push(node);
    for (const child of listChildren(node)) if (enters(child, node)) visit(child);
  }
  visit(root);
  return found;
}

/** Like `listAll`, without nested queries. */
export const listOwn = (root: object) =>
  listAll(root, (child, parent) => child !== parent.subquery && child !== parent.cte_map);

export function listConjuncts(node: Syntax | null | undefined): Syntax[] {
  if (!node) return [];
  return node.type === 'CONJUNCTION_AND' ? node.children!.flatMap(listConjuncts) : [node];
}

/** Every word of these nodes that may name a column, in lower case. */
export function collectNames(nodes: readonly Syntax[]): Set<string> {
  const words = nodes.flatMap((node) =>
    [
      node.column_names,
      node.using_columns,
      node.schema,
      node.catalog,
      node.qualified_name?.path,
      node.relation_name,
    ].flat(),
  );
  return new Set(words.flatMap((word) => (word ? lower(word) : [])));
}

export const readsUnnamedColumns = (node: Syntax) =>
  ['STAR', 'POSITIONAL_REFERENCE', 'PIVOT', 'SHOW_REF'].includes(node.type!) || node.ref_type === 'NATURAL';

/** Changes a node in place. It keeps its alias. */
export function replaceNode(node: Syntax, by: Syntax): void {
  const { alias } = node;
  for (const key of Object.keys(node)) delete node[key as keyof Syntax];
  Object.assign(node, by, { alias });
}

/**
 * A key that is equal for expressions that differ only in their alias, or in how they write their columns. The key
 * is itself a syntax tree, as JSON.
 */
export const keyOf = (node: Syntax) =>
  JSON.stringify({ ...node, alias: '' }, (key, value) =>
    key === 'column_names' ? [value.at(-1).replace(/[A-Z]/g, lower)] : value,
  );

/** Drops the positions in the text. Also drops the second copy of each name, which would undo a renaming. */
export function readTree<Tree = Syntax>(json: string): Tree {
  return JSON.parse(json, (key, value) => {
    const isCopy = key === 'qualified_name' && value.path.length <= 3;
    return isCopy || key.startsWith('query_location') ? undefined : value;
  });
}

export const copyTree = <Tree extends Syntax>(node: Tree) => readTree<Tree>(JSON.stringify(node));
