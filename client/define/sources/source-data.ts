/** The tables and the log of a source in code, as its node takes them for a request. */
import * as z from 'zod';
import { codeColumnTypes, type TimeWindow } from '../../../protocol/sources/index.ts';
import { aFunction, fail } from '../agent/options.ts';

type Cell = string | number | bigint | boolean | Date | null | undefined;
type Rows = readonly Readonly<Record<string, Cell>>[];

export interface SourceTable {
  /** A time window applies to the first column of the type `time`. */
  readonly columns: Readonly<Record<string, keyof typeof codeColumnTypes>>;
  /** The implementation may leave out the rows outside the window. */
  rows(window: TimeWindow): Rows | Promise<Rows>;
}

export interface SourceData {
  /** Tables for SQL, by name. Their credentials are masked. */
  readonly tables?: Readonly<Record<string, SourceTable>>;
  /** Lines that begin with their time, the oldest first. Their credentials are masked. */
  log?(window: TimeWindow): readonly string[] | Promise<readonly string[]>;
}

export const sourceDataShape = {
  tables: z
    .record(
      z.string(),
      z.strictObject({
        columns: z.record(z.string(), z.enum(Object.keys(codeColumnTypes))),
        rows: aFunction,
      }),
    )
    .optional(),
  log: aFunction.optional(),
};

/** Calls only the functions that the request may need. */
export async function collectData(
  source: SourceData,
  { kind, sql, since, until }: TimeWindow & { readonly kind: string; readonly sql?: string | undefined },
) {
  // A comparison also needs the past, and a follower the last line that it has read.
  const window = kind === 'changes' || kind === 'follow' ? { until } : { since, until };
  const isNamed = (name: string) => sql?.toLowerCase().includes(name.toLowerCase()) ?? true;

  const tables = Object.entries(source.tables ?? {}).map(async ([name, table]) => {
    const rows = kind !== 'describe' && kind !== 'follow' && isNamed(name) ? await table.rows(window) : [];
    if (!Array.isArray(rows)) fail(`The table ${name} must return a list of rows.`);
    const columns = Object.entries(table.columns);
    return { name, columns, rows: rows.map((row) => columns.map(([column]) => toText(row[column]))) };
  });
  return {
    tables: await Promise.all(tables),
    log: isNamed('lines') || isNamed('requests') ? await source.log?.(window) : undefined,
  };
}

function toText(cell: Cell): string | null {
  if (cell === undefined || cell === null) return null;
  if (cell instanceof Date) return cell.toISOString();
  return typeof cell === 'object' ? JSON.stringify(cell) : String(cell);
}
