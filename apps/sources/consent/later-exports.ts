/** A new table file needs no consent if it repeats an agreed one: its format, its columns and their masks. */
import { extname } from 'node:path';
import { tableName } from '../../documents/client/file-schemas.ts';
import { parquetName } from '../kinds/table/index.ts';
import type { Choices, SeenTable } from './consent-file.ts';
import { type FileShape, listMasked } from './judge-tables.ts';

/** A column without a header. Its number says nothing about its content. */
const unnamedColumn = /^column ?\d+$/;

const formatOf = (file: string) => extname(file).toLowerCase();
const keyOf = ({ columns }: SeenTable) => JSON.stringify(columns);

export function createExportJudge(seen: readonly FileShape[], choices: Choices) {
  const exports = seen.filter(({ file }) => tableName.test(file) || parquetName.test(file));
  const formats = new Set(exports.map(({ file }) => formatOf(file)));
  const agreed = new Set(
    exports.flatMap(({ file, tables }) => tables.map((table) => formatOf(file) + keyOf(table))),
  );
  const listMasks = (table: SeenTable) => listMasked(table, choices).map(({ column }) => column);

  // The file may come from any table with its columns, so it needs the masks of all of them.
  const alike = Map.groupBy(
    seen.flatMap(({ tables }) => tables),
    keyOf,
  );
  const masks = new Map([...alike].map(([key, own]) => [key, new Set(own.flatMap(listMasks))]));

  function isRepeated(file: string, table: SeenTable): boolean {
    const hasHeader = table.columns.some((name) => !unnamedColumn.test(name));
    if (!hasHeader || !agreed.has(formatOf(file) + keyOf(table))) return false;

    const own = listMasks(table);
    return [...masks.get(keyOf(table))!].every((column) => own.includes(column));
  }

  return {
    /** Spares the reading of other files. */
    mayRepeat: (file: string) => formats.has(formatOf(file)),
    repeats: ({ file, tables }: FileShape) =>
      tables.length > 0 && tables.every((table) => isRepeated(file, table)),
  };
}
