/** Generated requests, and plain DuckDB over all of them. It is the oracle for queries, and shares no code with them. */
import { DuckDBInstance } from '@duckdb/node-api';

export interface Visit {
  readonly second: number;
  readonly customer: number;
  readonly path: string;
  readonly status: number;
  readonly ms: number;
}

export const visitTime = (second: number) => new Date(Date.UTC(2026, 2, 9, 0, 0, second)).toISOString();

export const toAccessLine = ({ second, customer, path, status, ms }: Visit) =>
  `192.0.2.${customer} - c${customer} [09/Mar/2026:${visitTime(second).slice(11, 19)} +0000] "GET ${path} HTTP/1.1" ${status} 512 "-" "curl/8" ms=${ms}\n`;

/** The table `visits` has the fields of `Visit`. */
export async function queryCentralCopy(visits: readonly Visit[], sql: string): Promise<unknown[][]> {
  const instance = await DuckDBInstance.create(':memory:', { threads: '1' });
  const db = await instance.connect();
  try {
    const structure = '[{"second":"INT","customer":"INT","path":"TEXT","status":"INT","ms":"INT"}]';
    await db.run(`CREATE TABLE visits AS SELECT unnest(from_json($1, '${structure}'), recursive := true)`, [
      JSON.stringify(visits),
    ]);
    const rows = (await db.runAndReadAll(sql)).getRows();
    return rows.map((row) => row.map((value) => (typeof value === 'bigint' ? Number(value) : value)));
  } finally {
    db.closeSync();
    instance.closeSync();
  }
}
