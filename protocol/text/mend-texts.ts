/** Makes every text and key of a JSON value well-formed, so that the value can be signed and stored. */
import { AmpError } from '../errors.ts';

/**
 * Replaces each half of a surrogate pair with U+FFFD, as a UTF-8 encoder does. A well-formed value is returned as it is.
 * @param text the value as JSON, if the caller has it
 * @throws AmpError AMP-1001 if two keys of one object would become the same.
 */
export function mendTexts<Value>(value: Value, text = JSON.stringify(value)): Value {
  return mayHaveHalfPair(text) ? JSON.parse(text, mendPart) : value;
}

/** Whether a JSON text escapes a surrogate. `JSON.stringify` does so only for half a pair. */
export function mayHaveHalfPair(json: string): boolean {
  return /\\u[dD][89a-fA-F]/.test(json);
}

function mendPart(name: string, part: unknown): unknown {
  if (typeof part === 'string') return part.toWellFormed();
  if (typeof part !== 'object' || part === null || Array.isArray(part)) return part;

  const entries = Object.entries(part).map(([key, item]) => [key.toWellFormed(), item]);
  const mended = Object.fromEntries(entries);
  if (Object.keys(mended).length === entries.length) return mended;
  const what = `Two keys in \`${name.toWellFormed() || 'the message'}\` differ only in half a surrogate pair.`;
  throw new AmpError('AMP-1001', what, { path: name }, undefined, 'Do not cut a key inside a character.');
}
