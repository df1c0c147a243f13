/** `query_table`: one query over one file, which may be an attachment. */
import type { TableResult } from '../../documents/client/index.ts';
import type { TableQuery } from '../../documents/host/tables/load-table.ts';
import { runSql } from './sql-process.ts';

const timeoutMs = 30_000;

/** `file` is a path, or the content of `request.file`. @throws Error whose message tells the caller what to change */
export async function queryFile(
  file: string | Uint8Array,
  request: Omit<TableQuery, 'path' | 'content' | 'scratch'>,
): Promise<TableResult> {
  const input = typeof file === 'string' ? { path: file } : { path: request.file, content: file };
  try {
    return await runSql('table', { ...request, ...input }, { timeoutMs });
  } catch (cause) {
    throw new Error((cause as Error).message.replaceAll(input.path, request.file), { cause });
  }
}
