/** Fits a masked text into a record. */
import { indexOfWhole, recordCharsMax } from '../../../protocol/sources/index.ts';

const startChars = 400;

/** Keeps the start of a long record, and the part around what was searched for. */
export function clip(text: string, wanted = ''): string {
  if (text.length <= recordCharsMax) return text.toWellFormed();
  const whole = indexOfWhole(text, wanted);
  const at = whole < 0 ? text.toLowerCase().indexOf(wanted) : whole;
  const shown = at < 3 * startChars ? text : `${text.slice(0, startChars)} … ${text.slice(at - startChars)}`;
  return (shown.length <= recordCharsMax ? shown : `${shown.slice(0, recordCharsMax - 2)} …`).toWellFormed();
}
