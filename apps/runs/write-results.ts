/** The results of a batch as JSON Lines or as a table. Each has one row for each input, in their order. */
import { stringifyCsv } from '../../protocol/formatting/csv.ts';
import type { BatchInput } from '../batches/read-batch.ts';

/** Without it, Excel reads UTF-8 as a legacy encoding. */
const byteOrderMark = '\uFEFF';

export const toResultLine = (input: BatchInput) => `${JSON.stringify(input)}\n`;

/** Each field of an object has a column. */
export function tabulateResults(inputs: readonly BatchInput[]) {
  const parts = inputs.map(
    ({ number, sample, kept, input, state, output, error, ms, bill, traceId, reused }) => [
      { number, ...(sample && { sample }) },
      toCells('kept', kept),
      toCells('input', input),
      { state },
      toCells('output', output),
      {
        error,
        calls: bill?.calls,
        tokens: bill?.tokens,
        cost: bill && Number(bill.cost.toFixed(9)),
        traceId,
        ms,
      },
      { ...(reused && { reusedFrom: reused.from }) },
    ],
  );

  const groups = parts[0]?.map((_, at) => new Set(parts.flatMap((row) => Object.keys(row[at]!))));
  const columns = groups?.flatMap((group) => [...group]) ?? ['number', 'state'];
  const rows = parts.map((row): Record<string, unknown> => Object.assign({}, ...row));
  return { columns, rows: rows.map((row) => columns.map((name) => row[name])) };
}

/** No cell is read as a formula. */
export function toResultsCsv(inputs: readonly BatchInput[]): string {
  const { columns, rows } = tabulateResults(inputs);
  return byteOrderMark + stringifyCsv([columns, ...rows.map((row) => row.map(toText))]);
}

function toCells(name: string, value: unknown): Record<string, unknown> {
  if (value === undefined) return {};
  const fields =
    typeof value === 'object' && value !== null && !Array.isArray(value) ? Object.entries(value) : [];
  if (fields.length === 0) return { [name]: value };
  return Object.fromEntries(fields.map(([field, cell]) => [`${name}.${field}`, cell]));
}

function toText(value: unknown): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}
