/**
 * A table too large to hold is read once on a machine, exactly, in little memory. The long tier takes 1 GB and 12 million
 * rows, and a tenth of them to compare with.
 */
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Table } from '../../../apps/documents/files/table/table.ts';
import { isLong } from '../../../test/tiers.ts';
import { readLargeTable } from '../../agents/large/large-tables.ts';
import { statistics } from '../../agents/work/index.ts';

const isBig = isLong;
const mib = 1024 ** 2;

let home = '';
beforeEach(() => {
  home = process.env.AMPMESH_HOME ?? '';
  process.env.AMPMESH_HOME = mkdtempSync(join(tmpdir(), 'ampmesh-large-'));
});
afterEach(() => {
  rmSync(process.env.AMPMESH_HOME!, { recursive: true, force: true });
  process.env.AMPMESH_HOME = home;
});

interface Written {
  readonly sum: number;
  readonly missing: number;
  /** Number of the row with the odd value, the header counted. */
  readonly oddRow: number;
}

/** Generates deterministic rows. `tell` receives their statistics after the last one. */
function* writeTable(rows: number, tell: (written: Written) => void = () => undefined): Generator<Buffer> {
  let text = 'order;day;town;customer;amount;degrees;year\n';
  let cents = 0;
  let missing = 0;
  const odd = rows - 1_234;
  for (let row = 0; row < rows; row += 1) {
    const amount = row === odd ? 9_999_999 : 100 + ((row * 7_919) % 100_003);
    const isMissing = row % 1_000 === 7;
    if (isMissing) missing += 1;
    else cents += amount;
    const day = new Date(1_577_836_800_000 + Math.floor((row / rows) * 1_000) * 86_400_000);
    const price = isMissing ? 'NA' : `${Math.floor(amount / 100)},${`${amount % 100}`.padStart(2, '0')}`;
    text += `${1_000_000 + row};${day.toISOString().slice(0, 10).split('-').reverse().join('.')};${['Bern', 'Chur', 'Genève'][row % 3]};customer-${String((row * 31) % 499_979).padStart(28, '0')};${price};${(row % 311) / 10};${2001 + (row % 9)}\n`;
    if (text.length > 4 * mib) {
      yield Buffer.from(text);
      text = '';
    }
  }
  yield Buffer.from(text);
  tell({ sum: cents / 100, missing, oddRow: odd + 2 });
}

async function* asStream(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

interface Use {
  readonly bytes: number;
  /** Processor time, ms. */
  readonly workedMs: number;
}

/** Memory and CPU time of this process's children. Zero if the OS does not report them. */
function childrenUse(): Use {
  const use = { bytes: 0, workedMs: 0 };
  try {
    const children = readFileSync(`/proc/${process.pid}/task/${process.pid}/children`, 'utf8');
    for (const pid of children.trim().split(' ')) {
      use.bytes +=
        Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) * 1024;
      // Linux counts in hundredths of a second.
      const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11);
      use.workedMs += (Number(user) + Number(system)) * 10;
    }
  } catch {
    // Not Linux, or the child has just ended.
  }
  return use;
}

interface Read {
  readonly table: Table;
  readonly written: Written;
  readonly ms: number;
  readonly peak: Use;
}

async function readRows(rows: number): Promise<Read> {
  const hash = createHash('sha256');
  let written: Written | undefined;
  const chunks = writeTable(rows, (told) => {
    written = told;
  });
  for (const chunk of chunks) hash.update(chunk);
  let streams = 0;
  const told = {
    file: { sha256: hash.digest('hex'), name: 'orders.csv' },
    signal: new AbortController().signal,
    async stream() {
      streams += 1;
      return asStream(writeTable(rows));
    },
  };
  let peak: Use = { bytes: 0, workedMs: 0 };
  const watch = setInterval(() => {
    const use = childrenUse();
    peak = {
      bytes: Math.max(peak.bytes, use.bytes),
      workedMs: Math.max(peak.workedMs, use.workedMs),
    };
  }, 50);
  const startedAtMs = performance.now();
  // Two agents want it at the same time.
  const [reading, other] = await Promise.all([readLargeTable(told), readLargeTable(told)]);
  clearInterval(watch);
  const ms = performance.now() - startedAtMs;
  if ('refused' in reading) throw new Error(reading.refused);
  expect(other).toEqual(reading);
  expect(streams).toBe(1);
  return { table: reading.table, written: written!, ms, peak };
}

test(
  'a table too large to hold is read once, and its figures are those of all its rows',
  async () => {
    const rows = isBig ? 12_500_000 : 600_000;
    const { table, written, ms, peak } = await readRows(rows);
    console.log(
      `${rows} rows: ${(ms / 1000).toFixed(1)} s, writing them included; the reader worked ${(peak.workedMs / 1000).toFixed(1)} s in ${Math.round(peak.bytes / mib)} MiB; load ${loadavg()[0]!.toFixed(1)}`,
    );
    expect(table.rowCount).toBe(rows);
    expect(
      table.columns.map((column) =>
        [column.name, column.type, column.missingCount, column.distinctCount].join(' '),
      ),
    ).toEqual([
      'order number 0 100000',
      'day date 0 1000',
      'town category 0 3',
      'customer text 0 100000',
      `amount number ${written.missing} 100000`,
      'degrees number 0 311',
      'year date 0 9',
    ]);
    expect(table.notes.join()).not.toContain('UTF-8');
    expect(table.columns[6]!.whole).toMatchObject({ min: Date.UTC(2001), max: Date.UTC(2009) });
    expect(table.columns[2]!.top.reduce((sum, frequent) => sum + frequent.count, 0)).toBe(rows);
    const file = { name: 'orders.csv', mediaType: '', bytes: new Uint8Array(0), reading: { table } };
    const input = { intent: 'what stands out?', attachments: [file], contributions: [], concerns: [] };
    const told = statistics.work(input).data.tables as { columns: { column: string; sum: number }[] }[];
    const amount = told[0]!.columns.find((column) => column.column === 'amount')!;
    expect(Math.abs(amount.sum / written.sum - 1)).toBeLessThan(1e-12);
    expect(table.columns[4]!.whole!.outliers!.outliers).toMatchObject([
      { row: written.oddRow, value: 99_999.99 },
    ]);
    if (peak.bytes > 0) expect(peak.bytes).toBeLessThan(600 * mib);
    if (!isBig) return;
    const tenth = await readRows(rows / 10);
    const [worked, before] = [peak, tenth.peak].map((use) => use.workedMs / 1000) as [number, number];
    console.log(
      `ten times the rows: ${(ms / tenth.ms).toFixed(1)} times the time, ${(worked / before).toFixed(1)} times the work`,
    );
    // Other programs take their share of the cores, not of the work.
    expect(worked).toBeLessThan(2 * 60);
    expect(worked / before).toBeLessThan(11);
  },
  isBig ? 900_000 : undefined,
);
