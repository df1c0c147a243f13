/**
 * A preview of the data that readers would get from a share. The preview asks the share's own exit, so it cannot
 * differ from what is served.
 */
import { randomBytes } from 'node:crypto';
import { reasonOf } from '../../../client/internal.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import {
  type Column,
  type LogDescription,
  lacksData,
  type OperationReply,
  queryLimits,
  quoteName,
  quoteText,
  type Rows,
} from '../../../protocol/sources/index.ts';
import { credentialMask } from '../../masking/credentials.ts';
import { type Exit, openExit, type Share } from './open-exit.ts';

export interface TablePreview {
  /** The table's name in SQL. */
  readonly name: string;
  readonly file: string;
  /** `isMasked` holds for the sampled rows. */
  readonly columns: readonly (Column & { readonly isMasked: boolean })[];
  readonly samples: readonly (readonly (string | null)[])[];
}

/** Lines of one file's history in which a credential is masked. */
export interface HistoryFinding {
  readonly file: string;
  readonly commit: string;
  readonly lineCount: number;
}

export interface RecordsPreview {
  readonly logs: readonly LogDescription[];
  readonly tables: readonly TablePreview[];
  readonly history?:
    | { readonly commitCount: number; readonly findings: readonly HistoryFinding[] }
    | undefined;
  /** The data that the preview has not read. */
  readonly gaps: readonly string[];
}

const historyTables = ['commits', 'commit_files', 'diffs'];
const rowsMax = { sampled: 200, shown: 3 } as const;
const findingsMax = 100;
const cellCharsMax = 80;

/** Samples and findings are read for at most `timeoutMs`. With 0, it lists only the names. */
export async function previewRecords(
  { operate }: Pick<Exit, 'operate'>,
  timeoutMs = 30_000,
): Promise<RecordsPreview> {
  const described = (await operate({ kind: 'describe' })) as OperationReply<'describe'>;
  const gaps = described.coverage.gaps.filter(lacksData).map(({ text }) => text);
  const deadlineAtMs = Date.now() + timeoutMs;

  async function query(subject: string, sql: string): Promise<Rows | undefined> {
    try {
      const leftMs = deadlineAtMs - Date.now();
      if (leftMs <= 0) throw new Error('the time for a preview is over');
      const request = {
        kind: 'query',
        sql,
        machine: '',
        source: '',
        bytesMax: queryLimits.partBytesMax,
        timeoutMs: leftMs,
      } as const;
      const { result, error, coverage } = (await operate(request)) as OperationReply<'query'>;
      gaps.push(...coverage.gaps.filter(lacksData).map(({ text }) => text));
      if (result === undefined) throw new Error(error ?? 'it has no result');
      return result;
    } catch (error) {
      gaps.push(`${subject} was not read: ${reasonOf(error)}`);
      return undefined;
    }
  }

  async function readHistory(): Promise<RecordsPreview['history']> {
    const counted = await query('The history', 'SELECT count(*) FROM commits');
    const found = await query(
      'The history',
      `SELECT file, hash, count(*) FROM diffs WHERE contains(text, ${quoteText(credentialMask)}) GROUP BY file, hash ORDER BY max(time) DESC, file LIMIT ${findingsMax + 1}`,
    );
    const findings = (found?.rows ?? []).map(([file, commit, count]) => ({
      file: file!,
      commit: commit!,
      lineCount: Number(count),
    }));
    if (findings.splice(findingsMax).length > 0) {
      gaps.push(`Only the newest ${findingsMax} findings in history are listed.`);
    }
    return { commitCount: Number(counted?.rows[0]?.[0] ?? 0), findings };
  }

  const tables: TablePreview[] = [];
  for (const table of described.tables.filter(({ name }) => !historyTables.includes(name))) {
    const { columns, rows } = (await query(
      table.name,
      `FROM ${quoteName(table.name)} LIMIT ${rowsMax.sampled}`,
    )) ?? { ...table, rows: [] };
    tables.push({
      name: table.name,
      file: table.file,
      columns: columns.map((column, at) => ({
        ...column,
        isMasked: rows.some((row) => row[at]?.includes(credentialMask)),
      })),
      samples: rows
        .slice(0, rowsMax.shown)
        .map((row) => row.map((cell) => cell && oneLine(cell, cellCharsMax))),
    });
  }

  const history = described.tables.some(({ name }) => name === 'commits') ? await readHistory() : undefined;
  return { logs: described.logs, tables, history, gaps: [...new Set(gaps)] };
}

/** Opens a share without documents, only for its preview. */
export async function previewShare(share: Share, timeoutMs?: number): Promise<RecordsPreview> {
  const exit = openExit({ ...share, allowsQueries: true }, { cursorKey: randomBytes(32) });
  return previewRecords(exit, timeoutMs).finally(exit.close);
}
