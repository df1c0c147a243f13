import type { Column } from '../../../protocol/sources/index.ts';

const timeoutMs = 30_000;

/** Lets the SQL process read the columns of a Parquet file. */
export async function describeParquet(path: string): Promise<Column[]> {
  const { runSql } = await import('./sql-process.ts');
  return runSql('parquetColumns', { path }, { timeoutMs });
}
