import { withDatabase } from '../../../apps/sources/sql/database.ts';
import { quoteText } from '../../../protocol/sources/index.ts';

export async function writeParquet(path: string, select: string): Promise<void> {
  await withDatabase((db) => db.run(`COPY (${select}) TO ${quoteText(path)} (FORMAT parquet)`));
}
