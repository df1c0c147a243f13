/**
 * Validates a task or result against a capability's JSON Schema. The schema is untrusted, so only features whose cost
 * is proportional to its 4 KiB size are used. A schema with `$ref` or `patternProperties` is not checked at all.
 * `pattern`, `propertyNames` and `format` are ignored to prevent ReDoS. All other keywords of the validator apply.
 */
import type { CapabilityRecord } from '../../../discovery/capability-record.ts';
import { callMark } from '../../../protocol/calls/index.ts';
import type { Refusal } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { SchemaValidator } from '../../../protocol/json-schema/index.ts';
import { longReferenceOf } from '../../../protocol/long-content/index.ts';
import type { EnvelopeOf } from '../../../protocol/messages.ts';

export type SchemaVerdict = 'kept' | 'broken' | 'not-checkable';

type Schema = Readonly<Record<string, unknown>>;

/** Keywords whose value maps property names to schemas, so its keys are not keywords. */
const namedSchemas = new Set(['properties']);
const forbidden = new Set(['$ref', '$dynamicRef', '$defs', 'definitions', 'patternProperties']);
const leftOut = new Set(['pattern', 'propertyNames', 'format']);

/**
 * Validates content against a schema. A string that contains JSON passes if either the string or its parsed value does.
 */
export function checkContent(schema: Schema, content: unknown): SchemaVerdict {
  // The value of a call is inside this text, and only agents read it.
  if (typeof fieldsOf(content)[callMark] === 'string') return 'not-checkable';
  let validator: SchemaValidator;
  try {
    validator = new SchemaValidator(simplify(schema) as object);
  } catch {
    // The schema uses a forbidden or unsupported keyword. Give the agent the benefit of the doubt.
    return 'not-checkable';
  }

  const problems = readings(content).map((reading) => validator.check(reading));
  if (problems.includes(undefined)) return 'kept';
  return problems.some((problem) => problem?.isUndecided) ? 'not-checkable' : 'broken';
}

/** Returns an error if all of a worker's capabilities declare an `input` schema and the task's content matches none. */
export function findUnfitInput(
  task: EnvelopeOf<'award'> | EnvelopeOf<'handoff'>,
  capabilities: readonly CapabilityRecord[],
): Refusal | undefined {
  // For long content the message contains only the start, which cannot be validated.
  if (capabilities.length === 0 || task.content === undefined || longReferenceOf(task) !== undefined) {
    return undefined;
  }
  if (
    capabilities.some(({ input }) => input === undefined || checkContent(input, task.content) !== 'broken')
  ) {
    return undefined;
  }
  const wanted = capabilities.map(({ input }) => JSON.stringify(input)).join(' or ');
  return {
    code: 'AMP-1609',
    message: `The worker accepts only content that matches its schema: ${wanted.slice(0, 600)}.`,
    path: 'content',
  };
}

function readings(content: unknown): readonly unknown[] {
  if (typeof content !== 'string') return [content];
  try {
    return [content, JSON.parse(content)];
  } catch {
    // Not JSON.
    return [content];
  }
}

function simplify(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(simplify);
  if (typeof schema !== 'object' || schema === null) return schema;
  const entries = Object.entries(schema).flatMap(([key, value]): [string, unknown][] => {
    if (forbidden.has(key)) throw new RangeError(`${key} is not followed`);
    if (leftOut.has(key)) return [];
    if (key === 'enum' || key === 'const' || key === 'default' || key === 'examples') return [[key, value]];
    return [[key, namedSchemas.has(key) ? simplifyEach(value) : simplify(value)]];
  });
  return Object.fromEntries(entries);
}

function simplifyEach(schemas: unknown): unknown {
  if (typeof schemas !== 'object' || schemas === null) return schemas;
  return Object.fromEntries(Object.entries(schemas).map(([name, schema]) => [name, simplify(schema)]));
}
