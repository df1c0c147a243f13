/** Checks options at run time, because Node.js runs TypeScript without checking its types. */

import * as z from 'zod';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { suggest } from '../../../protocol/formatting/suggest.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';

/** Matches the advice of `fail`. */
export const guideAdvice = /docs\/[\w-]+\.md has an example\./;

export const aFunction = z.custom<(...given: never[]) => unknown>(
  (value) => typeof value === 'function',
  'expected a function',
);
export const milliseconds = z.int().positive();
export const spendingLimit = z.strictObject({
  calls: z.int().positive().optional(),
  tokens: z.int().positive().optional(),
  cost: z.number().positive().optional(),
});

/** Throws the error for a mistake in the use of this API. It names the guide `page`. */
export function fail(what: string, page = 'write-agents'): never {
  throw new AmpError('AMP-1502', what, {}, undefined, `docs/${page}.md has an example.`);
}

const schemas = new WeakMap<z.ZodRawShape, z.ZodType>();

/** Building a schema costs far more than using it. */
function schemaOf(shape: z.ZodRawShape): z.ZodType {
  if (!schemas.has(shape)) schemas.set(shape, z.object(shape));
  return schemas.get(shape)!;
}

/** @throws AmpError AMP-1502 that names the unknown, missing or invalid option */
export function checkOptions(where: string, given: unknown, shape: z.ZodRawShape): void {
  const known = Object.keys(shape);
  const keys = typeof given === 'object' && given !== null && !Array.isArray(given) ? Object.keys(given) : [];
  const unknown = keys.find((key) => !known.includes(key));
  if (unknown !== undefined) {
    fail(`${where} has no option "${unknown}".${suggest(unknown, known)} It takes ${known.join(', ')}.`);
  }
  const [issue] = schemaOf(shape).safeParse(given).error?.issues ?? [];
  if (issue === undefined) return;
  if (issue.path.length === 0) fail(`${where} takes an object with ${known.join(', ')}.`);
  const message = issue.message.includes('expected nonoptional') ? 'it is missing' : issue.message;
  fail(`${where}: \`${cutText(issue.path.join('.'), 100)}\`: ${message}.`);
}

export const aSignal = z.custom((value) => 'aborted' in fieldsOf(value), 'expected an AbortSignal');
