/** The results of a batch as JSON Lines or as a table. Each has one row for each input, in their order. */
import { AmpError } from '../../protocol/errors.ts';
import { stringifyCsv } from '../../protocol/formatting/csv.ts';
import type { BatchInput } from '../batches/read-batch.ts';
import { outputText } from '../workflows/definition/placeholders.ts';

/** Without this mark, Excel reads UTF-8 as a legacy encoding. */
const byteOrderMark = '\uFEFF';

export const toResultLine = (input: BatchInput) => `${JSON.stringify(input)}\n`;

/** The cells of a row, in groups whose columns stand together. Each field of an object has a column. */
function toGroups({
  number,
  sample,
  kept,
  input,
  state,
  output,
  error,
  ms,
  bill,
  traceId,
  reused,
}: BatchInput) {
  const cost = bill && Number(bill.cost.toFixed(9));
  return [
    { number, ...(sample && { sample }) },
    toCells('kept', kept),
    toCells('input', input),
    { state },
    toCells('output', output),
    { error, calls: bill?.calls, tokens: bill?.tokens, cost, traceId, ms },
    { ...(reused && { reusedFrom: reused.from }) },
  ];
}

const toRow = (input: BatchInput): Record<string, unknown> => Object.assign({}, ...toGroups(input));

function addColumns(groups: Set<string>[], input: BatchInput): Set<string>[] {
  for (const [at, cells] of toGroups(input).entries()) {
    groups[at] ??= new Set();
    for (const name of Object.keys(cells)) groups[at].add(name);
  }
  return groups;
}

const listColumns = (groups: readonly Set<string>[]) =>
  groups.length === 0 ? ['number', 'state'] : groups.flatMap((group) => [...group]);

export function tabulateResults(inputs: readonly BatchInput[]) {
  const columns = listColumns(inputs.reduce(addColumns, []));
  return { columns, rows: inputs.map(toRow).map((row) => columns.map((name) => row[name])) };
}

/** No cell is read as a formula. */
export function toResultsCsv(inputs: readonly BatchInput[]): string {
  const { columns, rows } = tabulateResults(inputs);
  return byteOrderMark + stringifyCsv([columns, ...rows.map((row) => row.map(outputText))]);
}

/**
 * Yields the text of {@link toResultsCsv} without holding the rows. It reads them twice, because any can add a column.
 * @throws AmpError AMP-2004 if a running batch has added one in between
 */
export async function* streamResultsCsv(listInputs: () => AsyncIterable<BatchInput>): AsyncGenerator<string> {
  const groups: Set<string>[] = [];
  yield byteOrderMark;
  for await (const input of listInputs()) addColumns(groups, input);

  const columns = new Set(listColumns(groups));
  yield stringifyCsv([[...columns]]);

  for await (const input of listInputs()) {
    const row = toRow(input);
    if (!columns.isSupersetOf(new Set(Object.keys(row)))) {
      throw new AmpError(
        'AMP-2004',
        `Input ${input.number} has ended meanwhile, and adds a column. Download again.`,
      );
    }
    yield stringifyCsv([[...columns].map((name) => outputText(row[name]))]);
  }
}

function toCells(name: string, value: unknown): Record<string, unknown> {
  if (value === undefined) return {};
  const fields =
    typeof value === 'object' && value !== null && !Array.isArray(value) ? Object.entries(value) : [];
  if (fields.length === 0) return { [name]: value };
  return Object.fromEntries(fields.map(([field, cell]) => [`${name}.${field}`, cell]));
}
