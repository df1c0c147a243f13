/** Interprets "owes", "outstanding" and "unpaid" using a balance, a flag, a status or a missing payment date. */
import type { NamedColumn } from './columns.ts';
import type { Reading } from './piece.ts';
import type { Condition } from './query.ts';

export const owing = /^(?:owe[sd]?|owing|outstanding|unpaid)(?: (?:us|me))?(?: money)?$/i;

const balance = /\b(?:balance|owed|owing|outstanding|arrears|due)\b/i;
const payment = /\b(?:paid|settled|payment date)\b/i;
/** Status values that mean money is owed. Cancelled and refunded invoices are unpaid too, but not owed. */
const open = /^(?:open|overdue|unpaid|not paid|due|past due|outstanding|pending|sent|late|reminded)$/i;

/** Maps words about debt to this table's columns. Returns `undefined` if the table does not record payment. */
export function readDebt(text: string, columns: readonly NamedColumn[]): Reading | undefined {
  if (!owing.test(text)) return undefined;
  const named = columns.find((column) => column.isQuantity && balance.test(nameOf(column)));
  if (named !== undefined) return { piece: { tag: 'Q', columns: [{ named, fit: 1 }] }, fit: 0.95 };
  const [condition] = columns.flatMap((column) => findUnpaid(column, text) ?? []);
  return condition && { piece: { tag: '=', conditions: [condition] }, fit: 0.95 };
}

function findUnpaid(named: NamedColumn, said: string): Condition | undefined {
  const { column } = named;
  const isOfPayment = payment.test(nameOf(named));
  if (isOfPayment && column.type === 'date') return { column, test: { type: 'missing' }, isNot: false };
  if (!named.isFlag && column.type !== 'category') return undefined;
  const unpaid = named.isFlag
    ? column.cells.filter((_, row) => isOfPayment && column.values![row] === 0)
    : column.cells.filter((cell) => open.test(cell));
  const cells = [...new Set(unpaid)];
  return cells.length === 0 ? undefined : { column, test: { type: 'cells', cells, said }, isNot: false };
}

const nameOf = ({ column }: NamedColumn): string => column.name.replaceAll('_', ' ');
