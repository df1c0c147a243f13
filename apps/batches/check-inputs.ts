/** Checks a batch's inputs against the announced schema of its skill, so that a bad one starts nothing. */
import { adapt, type JsonSchema } from '../../client/internal.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { compileTrustedPattern, SchemaValidator } from '../../protocol/json-schema/index.ts';
import { oneLine } from '../../protocol/models/fence.ts';

/** Returns a function that says what is wrong with an input. The worker checks the rules that JSON Schema cannot state. */
export function openInputCheck(schema: JsonSchema | undefined): (input: unknown) => string | undefined {
  if (schema === undefined) return () => undefined;

  const plain = withoutNatives(schema);
  const validator = compileIfSupported(plain);
  return (given) => {
    const input = adapt(plain, given, false);
    const problem = validator?.check(input);
    if (problem === undefined || problem.isUndecided) return undefined;

    const advice = problem.pattern === isoDateStart ? 'write a date as 2027-03-04' : problem.message;
    if (problem.path.length === 0) return advice;

    const place = problem.path.join('.');
    const value = problem.path.reduce((part, key) => fieldsOf(part)[key], input);
    return value === undefined ? `${place} is missing` : `${place} is ${showValue(value)}: ${advice}`;
  };
}

const showValue = (value: unknown) => oneLine(JSON.stringify(value), 60);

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

function compileIfSupported(schema: JsonSchema): SchemaValidator | undefined {
  try {
    return new SchemaValidator(schema, { compilePattern: compileTrustedPattern });
  } catch {
    // The validator refuses keywords such as `not` and `if`. Only the worker checks such a schema.
    return undefined;
  }
}
