/** In a coalition, a date arrives as ISO text unless the schema demands a `Date`. */

import { fieldsOf } from '../../../protocol/fields-of.ts';

/**
 * Calls `parse` with the dates of `value` as text. If `parse` refuses that, it is called again with the unchanged
 * value.
 */
export function parseWithDatesAsText<Result>(
  value: unknown,
  parse: (value: unknown) => Promise<Result>,
): Promise<Result> {
  const converted = convertDates(value);
  return converted === value ? parse(value) : parse(converted).catch(() => parse(value));
}

/** Returns the same object if it holds no date. */
function convertDates(value: unknown): unknown {
  // The tag also identifies values of another realm, such as those of a simulated program.
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  if (kind === 'Date') return (value as Date).toJSON();
  if ((kind !== 'Array' && kind !== 'Object') || 'toJSON' in fieldsOf(value)) return value;

  const entries = Object.entries(value as object);
  const converted = entries.map(([, field]) => convertDates(field));
  if (entries.every(([, field], at) => Object.is(field, converted[at]))) return value;
  return kind === 'Array' ? converted : Object.fromEntries(entries.map(([key], at) => [key, converted[at]]));
}
