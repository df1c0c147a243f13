/** Generated tables return unchanged through every format of input and of output. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import type { JsonSchema } from '../../client/define/index.ts';
import type { BatchInput } from '../runs/index.ts';
import { readInputs, writeResults } from './index.ts';
import { writeParquet, writeWorkbook } from './write-table.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-round-trip-'));
afterAll(() => rmSync(folder, { recursive: true }));

const pieces = [
  ...['007', '1234567890123456789', '3/4', '1e5', '25%', '5 million', '2027-03-04', 'TRUE', 'NaN', 'null'],
  ...['=1+1', '="Dear "&A1', '="007"', '- first', '@ann', "'", ';', ',', '|', '"', '\\', '\\"', 'Total'],
  ...[
    '\n',
    '\r\n',
    '\r',
    '\t',
    ' ',
    '🙂',
    '👨‍👩‍👧',
    'GenÃ¨ve',
    'é',
    '_x000D_',
    '_x0041',
    '_',
    '&#10;',
    '<t>',
    ']]>',
  ],
];
const text = fc.string({ unit: fc.constantFrom(...pieces), maxLength: 4 });
const amount = fc.oneof(
  fc.integer(),
  fc.maxSafeInteger(),
  fc.double({ min: -1e9, max: 1e9, noNaN: true }).filter((value) => Math.abs(value) > 1e-90),
);
const row = fc.record(
  {
    id: fc.stringMatching(/^\d{1,22}$/),
    text,
    amount,
    isGood: fc.boolean(),
    nested: fc.array(
      fc.record({ tags: fc.array(text, { maxLength: 2 }), note: fc.option(text) }, { noNullPrototype: true }),
      { maxLength: 2 },
    ),
  },
  { noNullPrototype: true },
);
const types = { id: 'string', text: 'string', amount: 'number', isGood: 'boolean', nested: 'array' };
const columns = Object.keys(types);
type Row = Record<string, unknown>;

/** One large table covers as much as many small ones, and opens DuckDB only once. */
const tables: Row[][] = [
  await fc.sample(row, { seed: 1, numRuns: 1_500 }),
  ...(await fc.sample(row, { seed: 2, numRuns: 3 })).map((only) => [only]),
];

async function read(path: string, prefix = '', column?: string): Promise<unknown[]> {
  const properties = Object.fromEntries(
    Object.entries(types).map(([name, type]) => [prefix + name, { type }]),
  );
  const input = { type: 'object', properties, required: Object.keys(properties) } as JsonSchema;
  const rows = readInputs(path, { name: 'any', schemas: { input } }, { column, onNote: () => undefined });
  return Array.fromAsync(rows, (found) => found.input);
}

/** As Python's module `csv` writes it. */
function toCsv(rows: readonly Row[], separator: string, lineEnd: string): string {
  function toField(value: unknown): string {
    if (typeof value === 'number' && separator === ';') return String(value).replace('.', ',');
    const field = typeof value === 'string' ? value : JSON.stringify(value);
    return /["\r\n]/.test(field) || field.includes(separator) ? `"${field.replaceAll('"', '""')}"` : field;
  }
  return [columns, ...rows.map(Object.values)]
    .map((cells) => cells.map(toField).join(separator) + lineEnd)
    .join('');
}

const toLines = (rows: readonly Row[]) => rows.map((value) => JSON.stringify(value)).join('\n');
const toTable = (rows: readonly Row[]) => ({ columns, rows: rows.map(Object.values) });

const encoders: Record<string, (rows: readonly Row[]) => string | Uint8Array> = {
  'comma.csv': (rows) => toCsv(rows, ',', '\r\n'),
  'semicolon.csv': (rows) => `\uFEFF${toCsv(rows, ';', '\n')}`,
  'utf-16.tsv': (rows) => Buffer.from(`\uFEFF${toCsv(rows, '\t', '\r\n')}`, 'utf16le'),
  'a.csv.zst': (rows) => zstdCompressSync(toCsv(rows, ',', '\n')),
  'a.jsonl': toLines,
  'a.jsonl.gz': (rows) => gzipSync(toLines(rows)),
  'a.json': (rows) => JSON.stringify(rows, null, 2),
};

test.each([...Object.keys(encoders), 'a.xlsx', 'a [1].parquet'])(
  'the rows of %s arrive unchanged',
  async (name) => {
    const path = join(folder, name);
    for (const rows of tables) {
      if (name in encoders) writeFileSync(path, encoders[name]!(rows));
      else await (name.endsWith('xlsx') ? writeWorkbook : writeParquet)(path, toTable(rows));

      expect(await read(path)).toEqual(rows);
    }
  },
);

const toResult = (output: unknown, at = 0): BatchInput => ({
  number: at + 1,
  input: 'x',
  state: 'done',
  tries: 1,
  ms: 12,
  output,
});

test.each(['csv', 'xlsx', 'parquet', 'jsonl'])('results return unchanged from .%s', async (ending) => {
  const path = join(folder, `results.${ending}`);
  const prefixed = (value: Row) => Object.fromEntries(columns.map((name) => [`output.${name}`, value[name]]));
  for (const rows of tables) {
    await writeResults(path, rows.map(toResult));

    if (ending === 'jsonl') expect(await read(path, '', 'output')).toEqual(rows);
    else expect(await read(path, 'output.')).toEqual(rows.map(prefixed));
  }
});

test.each(['xlsx', 'parquet'])('without a schema, the values of .%s have their types', async (ending) => {
  const path = join(folder, `types.${ending}`);
  const outputs = ['007', 7, true, 0.5];
  await writeResults(path, outputs.map(toResult));

  const init = { column: 'input', keep: ['output', 'ms'], onNote: () => undefined };
  const kept = await Array.fromAsync(
    readInputs(path, { name: 'any', schemas: {} }, init),
    (found) => found.kept,
  );
  expect(kept).toEqual(outputs.map((output) => ({ output, ms: 12 })));
});

test('a value that its format cannot hold is refused, and the earlier file stays', async () => {
  const path = join(folder, 'long.xlsx');
  await writeResults(path, [toResult('short')]);

  await expect(writeResults(path, [toResult('x'.repeat(40_000))])).rejects.toThrow(/Row 2, in "output"/);
  await expect(writeResults(join(folder, 'a.parquet'), [toResult({ a: 1, A: 2 })])).rejects.toThrow(
    /only in case/,
  );
  const [first] = await Array.fromAsync(
    readInputs(path, { name: 'any', schemas: {} }, { column: 'output', onNote: () => undefined }),
  );
  expect(first!.input).toBe('short');
});
