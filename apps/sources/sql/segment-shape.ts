/** A first query over a block of lines stores only what it reads. A later one that needs more stores everything. */
import { hasBound } from '../../../protocol/sources/index.ts';
import { fields } from '../kinds/log/requests/fields.ts';
import type { QueryContext } from './query-context.ts';

export interface SegmentShape {
  /** Among `line`, `at_ms`, `text` and the fields of a request. */
  readonly columns: readonly string[];
  /** Only the lines whose masked text contains this are stored. */
  readonly contains?: string | undefined;
}

export const fullShape: SegmentShape = { columns: ['line', 'at_ms', 'text', ...fields] };
const numberColumns = ['line', 'at_ms', 'status', 'bytes', 'duration'];

export function findNeededShape({ names, order }: QueryContext): SegmentShape {
  const { contains } = order.request;
  const line = names.usesColumn('line') ? ['line'] : [];
  const time = names.usesColumn('time') || hasBound(order.request) ? ['at_ms'] : [];
  const text = contains !== undefined || names.usesColumn('text') ? ['text'] : [];
  // A line is a request if it has a status.
  const named = names.tables.has('requests')
    ? fields.filter((field) => field === 'status' || names.usesColumn(field))
    : [];
  // Beside a text, two numbers cost little, and a later window then needs no second reading.
  const places = text.length > 0 ? ['line', 'at_ms'] : [...line, ...time];
  return { columns: [...places, ...text, ...named], contains };
}

export function covers(stored: SegmentShape, needed: SegmentShape): boolean {
  const hasLines = stored.contains === undefined || stored.contains === needed.contains;
  return hasLines && needed.columns.every((column) => stored.columns.includes(column));
}

export const hasOnlyNumbers = ({ columns }: SegmentShape) =>
  columns.every((column) => numberColumns.includes(column));

/** A number holds no credential, unless the owner masks fields by name. */
export const needsMasker = (shape: SegmentShape, { order }: QueryContext) =>
  !hasOnlyNumbers(shape) || Boolean(order.unmask?.length);
