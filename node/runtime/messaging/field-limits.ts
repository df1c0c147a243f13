/** Names the true limit of a text that is too long for any message, where only the handler of its message knows that. */
import { entityTextLengths } from '../../../crdt/index.ts';
import { discoveryLimits } from '../../../discovery/limits.ts';
import type { Refusal } from '../../../protocol/errors.ts';
import { isCodeNamed } from '../../../protocol/errors.ts';
import { describeLength } from '../../../protocol/json.ts';

const lengthsByPath: Readonly<Record<string, number>> = {
  ...Object.fromEntries(
    Object.entries(entityTextLengths).map(([field, length]) => [`claim.${field}`, length]),
  ),
  'filter.subject': entityTextLengths.subject,
  'filter.predicate': entityTextLengths.predicate,
  'filter.text': discoveryLimits.textLengthMax,
  'capability.text': discoveryLimits.textLengthMax,
};

/** @param text the refused message */
export function withTrueLimit(refusal: Refusal, text: string): Refusal {
  const { code, path } = refusal;
  if (!isCodeNamed(code, 'too-large') || !Object.hasOwn(lengthsByPath, path)) return refusal;

  const value: unknown = path.split('.').reduce((part, key) => part[key], JSON.parse(text));
  return typeof value === 'string'
    ? { code, path, message: describeLength(value, lengthsByPath[path]!) }
    : refusal;
}
