/** The process that answers one query. Once the table is loaded, DuckDB can reach no file, network or extension. */
import { flushCompileCache } from 'node:module';
import { resultRowsMax } from '../../client/file-schemas.ts';
import type { TableResult } from '../../client/index.ts';
import { loadTable } from './load-table.ts';
import type { TableQuery, TableReply } from './query-file.ts';

/** DuckDB's own limit does not cover every allocation, so the process also watches its memory. */
const memory = { duckdb: '600MB', processBytesMax: 1e9, checkMs: 50 } as const;
const resultCharsMax = 50_000;

setInterval(
  () => process.memoryUsage.rss() > memory.processBytesMax && process.kill(process.pid, 'SIGKILL'),
  memory.checkMs,
);
// This process is killed after its reply, so it would never write the cache.
flushCompileCache();

process.once('disconnect', () => process.kill(process.pid, 'SIGKILL'));
process.once('message', async (query: TableQuery) => {
  const reply: TableReply = await run(query).then(
    (result) => ({ result }),
    (error: Error) => ({ problem: error.message }),
  );
  process.send!(reply);
});

async function run(query: TableQuery): Promise<TableResult> {
  const { DuckDBInstance, StatementType } = await import('@duckdb/node-api');
  const instance = await DuckDBInstance.create(':memory:', {
    ...{ threads: '2', memory_limit: memory.duckdb, temp_directory: '' },
    ...{ autoinstall_known_extensions: 'false', autoload_known_extensions: 'false' },
  });
  const db = await instance.connect();
  const { schema, notices } = await loadTable(db, query);
  await db.run('SET enable_external_access = false; SET lock_configuration = true');
  try {
    const statements = await db.extractStatements(query.sql);
    const statement = statements.count === 1 ? await statements.prepare(0) : undefined;
    if (statement?.statementType !== StatementType.SELECT)
      throw new Error('Only one SELECT statement is allowed');
    const reader = await statement.streamAndReadUntil(resultRowsMax + 1);
    const all = reader.getRows();
    let chars = 0;
    const rows = all
      .slice(0, resultRowsMax)
      .map((row) => row.map((value) => (value === null ? null : String(value))))
      .filter((row) => {
        chars += row.join().length;
        return chars <= resultCharsMax;
      });
    return {
      file: query.file,
      schema,
      columns: reader.columnNames(),
      rows,
      isCut: rows.length < all.length,
      ...(notices.length > 0 && { notices }),
    };
  } catch (error) {
    throw new Error(
      `${(error as Error).message.split('\n')[0]!.slice(0, 300).replace(/[.!]$/, '')}. ${[...notices, schema].join(' ')}`,
    );
  }
}
