/** Reads flags whose values are numbers or durations. */

import { AmpError } from '../../protocol/errors.ts';
import { parseDurationMs } from '../../protocol/formatting/duration.ts';

/** @throws AmpError AMP-1502 */
export function readWhole(flag: string, text: string | undefined): number | undefined {
  if (text === undefined || /^-?\d{1,15}$/.test(text)) return text === undefined ? undefined : Number(text);
  throw new AmpError('AMP-1502', `${flag} must be a whole number, not "${text}".`);
}

/** Parses a duration flag. A bare number means seconds. @throws AmpError AMP-1502 */
export function readSpanMs(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const ms = parseDurationMs(text, 's');
  if (ms === undefined) {
    throw new AmpError('AMP-1502', `${flag} must be a time like 30s, 5m, 2h or 7d, not "${text}".`);
  }
  return ms;
}
