/** A first query over a block of lines stores only what it reads. A later one that needs more stores everything. */
import { fields } from '../kinds/log/requests/fields.ts';
import type { QueryContext } from './query-context.ts';

export interface SegmentShape {
  /** Among `text` and the fields of a request. The others are null. */
  readonly columns: readonly string[];
  /** Only the lines whose masked text contains this are stored. */
  readonly contains?: string | undefined;
}

export const fullShape: SegmentShape = { columns: ['text', ...fields] };
const numberColumns = ['status', 'bytes', 'duration'];

export function findNeededShape({ names, order }: QueryContext): SegmentShape {
  const { contains } = order.request;
  const text = contains !== undefined || names.usesColumn('text') ? ['text'] : [];
  // A line is a request if it has a status.
  const named = names.tables.has('requests')
    ? fields.filter((one) => one === 'status' || names.usesColumn(one))
    : [];
  return { columns: [...text, ...named], contains };
}

export function covers(stored: SegmentShape, needed: SegmentShape): boolean {
  const hasLines = stored.contains === undefined || stored.contains === needed.contains;
  return hasLines && needed.columns.every((column) => stored.columns.includes(column));
}

/** A number holds no credential, unless the owner masks fields by name. */
export function needsMasker({ columns }: SegmentShape, { order }: QueryContext): boolean {
  return columns.some((column) => !numberColumns.includes(column)) || Boolean(order.unmask?.length);
}
