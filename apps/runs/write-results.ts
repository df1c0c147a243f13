/** The results of a batch as JSON Lines or as CSV. Each has one row for each input, in their order. */
import { stringifyCsv } from '../../protocol/formatting/csv.ts';
import type { BatchInput } from '../batches/read-batch.ts';

/** Without it, Excel reads UTF-8 as a legacy encoding. */
const byteOrderMark = '\uFEFF';

export const toResultLine = (input: BatchInput) => `${JSON.stringify(input)}\n`;

/** Each field of an object has a column. No cell is read as a formula. */
export function toResultsCsv(inputs: readonly BatchInput[]): string {
  const parts = inputs.map(({ number, kept, input, state, output, error, bill, traceId }) => [
    { number },
    toCells('kept', kept),
    toCells('input', input),
    { state },
    toCells('output', output),
    { error, calls: bill?.calls, tokens: bill?.tokens, cost: bill && Number(bill.cost.toFixed(9)), traceId },
  ]);

  const groups = parts[0]?.map((_, at) => new Set(parts.flatMap((row) => Object.keys(row[at]!)))) ?? [];
  const names = groups.flatMap((group) => [...group]);
  const rows = parts.map((row): Record<string, unknown> => Object.assign({}, ...row));
  return byteOrderMark + stringifyCsv([names, ...rows.map((row) => names.map((name) => toText(row[name])))]);
}

function toCells(name: string, value: unknown): Record<string, unknown> {
  if (value === undefined) return {};
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return { [name]: value };
  return Object.fromEntries(Object.entries(value).map(([field, cell]) => [`${name}.${field}`, cell]));
}

function toText(value: unknown): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}
