/** Checks a batch's inputs against the announced schema of its skill, so that a bad one starts nothing. */
import * as z from 'zod';
import { adapt, type JsonSchema } from '../../client/internal.ts';
import { oneLine } from '../../protocol/models/fence.ts';

/** Returns a function that says what is wrong with an input. The worker checks the rules that JSON Schema cannot state. */
export function openInputCheck(schema: JsonSchema | undefined): (input: unknown) => string | undefined {
  if (schema === undefined) return () => undefined;

  const plain = withoutNatives(schema);
  const form = toForm(plain);
  return (input) => {
    const [issue] = form.safeParse(adapt(plain, input, false), { reportInput: true }).error?.issues ?? [];
    if (issue === undefined) return undefined;

    const isDate = issue.code === 'invalid_format' && issue.pattern?.includes(isoDateStart);
    const problem = isDate ? 'Write a date as 2027-03-04' : issue.message;
    const value = issue.input === undefined ? 'missing' : oneLine(JSON.stringify(issue.input), 60);
    return issue.path.length === 0 ? problem : `${issue.path.join('.')} is ${value}. ${problem}`;
  };
}

/** Other spellings of a date would be read differently by each worker. */
const isoDateStart = String.raw`^\d{4}-\d\d-\d\d`;

/** The inputs stay JSON, so dates and bytes are checked as texts. Libraries differ in how strictly they read a `format`. */
function withoutNatives(schema: JsonSchema): JsonSchema {
  return JSON.parse(JSON.stringify(schema), (_key, part) => {
    if (typeof part?.type !== 'string') return part;

    const { 'x-native': _native, format, ...plain } = part;
    return format === 'date' || format === 'date-time' ? { ...plain, pattern: isoDateStart } : plain;
  });
}

function toForm(schema: JsonSchema): z.ZodType {
  try {
    return z.fromJSONSchema(schema as never);
  } catch {
    // zod refuses keywords such as `not` and `if`. Only the worker checks such a schema.
    return z.looseObject({});
  }
}
