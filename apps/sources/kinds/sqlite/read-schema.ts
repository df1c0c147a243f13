/** The tables and views of a SQLite file, with what their columns are computed from. It reads no rows. */
import { hash } from 'node:crypto';
import type { DatabaseSync } from 'node:sqlite';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import type { TableShape } from '../../consent/judge-tables.ts';
import { createDatabaseVisitor } from './visit-database.ts';

type Definition = { readonly name: string; readonly type: string; readonly sql: string };

/** One token of SQL: a comment, a string, a quoted name, a word, a parenthesis or a comma. */
const token =
  /--.*|\/\*[\s\S]*?\*\/|'(?:[^']|'')*'|"(?:[^"]|"")*"|`[^`]*`|\[[^\]]*\]|[\w$\P{ASCII}]+|[(),]/gu;

const toName = (text: string) =>
  text
    .replace(/^["'`[](.*).$/s, '$1')
    .replaceAll('""', '"')
    .toLowerCase();

/** `version` also shows a change that has been undone. */
export function readSchema(path: string): Promise<{ tables: TableShape[]; version: unknown }> {
  const { visit, close } = createDatabaseVisitor(path);
  return visit((db) => {
    const all = db
      .prepare(`SELECT name, l.type, sql FROM pragma_table_list AS l JOIN sqlite_schema AS s USING (name, type)
        WHERE name NOT GLOB 'sqlite_*' ORDER BY name`)
      .all() as Definition[];
    const byName = new Map(all.map((definition) => [definition.name.toLowerCase(), definition]));
    return {
      tables: all.map((definition) =>
        definition.type === 'view' ? describeView(db, definition, byName) : describeTable(db, definition),
      ),
      version: db.prepare('PRAGMA schema_version').get()!.schema_version,
    };
  }).finally(close);
}

function describeTable(db: DatabaseSync, { name, sql }: Definition): TableShape {
  const rows = db.prepare('SELECT name, hidden FROM pragma_table_xinfo(?)').all(name);
  const columns = rows.map((row) => String(row.name));
  const declarations = splitDeclarations(sql);

  const derived = columns.flatMap((column, at) => {
    if (rows[at]!.hidden === 0) return [];
    const used = columns.filter((other) => declarations[at]?.includes(other.toLowerCase()) ?? true);
    return { column, from: used.map((other) => ({ table: name, column: other })) };
  });
  return { name, columns, derived };
}

/** The names in each column's declaration. SQLite has no catalogue of what a generated column reads. */
function splitDeclarations(sql: string): string[][] {
  const declarations: string[][] = [[]];
  let depth = 0;
  for (const [text] of sql.matchAll(token)) {
    if (text === '(') depth += 1;
    else if (text === ')') depth -= 1;
    else if (text === ',' && depth === 1) declarations.push([]);
    else if (depth > 1) declarations.at(-1)!.push(toName(text));
  }
  return declarations;
}

function describeView(
  db: DatabaseSync,
  view: Definition,
  byName: ReadonlyMap<string, Definition>,
): TableShape {
  const used = new Set([view]);
  for (const { type, sql } of used) {
    for (const [text] of type === 'view' ? sql.matchAll(token) : []) {
      used.add(byName.get(toName(text)) ?? view);
    }
  }

  return {
    name: view.name,
    columns: listViewColumns(db, view.name),
    definition: hash('sha256', view.sql),
    reads: [...used].map(({ name }) => name),
  };
}

function listViewColumns(db: DatabaseSync, name: string): string[] {
  try {
    return db
      .prepare('SELECT name FROM pragma_table_xinfo(?)')
      .all(name)
      .map((row) => String(row.name));
  } catch (error) {
    // SQLITE_ERROR: the view names a missing table or function, so no query can read it either.
    if (fieldsOf(error).errcode === 1) return [];
    throw error;
  }
}
