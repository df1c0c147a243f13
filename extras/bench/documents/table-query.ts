/** `bench table-query`: a sum over a large CSV file at its owner, beside a plain loop over the same file. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { queryFile } from '../../../apps/sources/sql/query-file.ts';
import { atLeast, atMost, type BenchReport, describeMachine, round } from '../report.ts';

/** The query's process ends itself at 1 GB, so a result also shows that it stayed below that. */
export async function runTableQueryBench({ rowCount = 1_000_000 } = {}): Promise<BenchReport> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-table-'));
  try {
    const path = join(folder, 'invoices.csv');
    const toRow = (_: unknown, at: number) =>
      `INV-${at},Firm ${at % 50},2026-07-01,${(((at * 7_919) % 1_000_003) / 100).toFixed(2)}\n`;
    writeFileSync(path, `id,firm,day,amount\n${Array.from({ length: rowCount }, toRow).join('')}`);
    const startedAtMs = performance.now();
    const { rows } = await queryFile(path, { file: 'invoices.csv', sql: 'SELECT sum(amount) FROM t' });
    const queryMs = round(performance.now() - startedAtMs);
    const loopAtMs = performance.now();
    const lines = readFileSync(path, 'utf8').trim().split('\n').slice(1);
    const cents = lines.reduce((sum, line) => sum + Math.round(100 * Number(line.split(',')[3])), 0);
    const loopMs = round(performance.now() - loopAtMs);
    return {
      bench: 'table-query',
      machine: describeMachine(),
      figures: { rowCount, queryMs, loopMs, ratio: round(queryMs / loopMs) },
      goals: [
        atLeast('is exact', Number(rows[0]?.[0] === (cents / 100).toFixed(2)), 1),
        atMost('queryMs', queryMs, 5_000),
      ],
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
