/** The keywords of JSON Schema that the validator checks, and those that it refuses. */
import * as z from 'zod';
import { AmpError } from '../errors.ts';

const typeName = z.enum(['null', 'boolean', 'string', 'number', 'integer', 'array', 'object']);
const bound = z.number().optional();
const part = z.unknown().optional();
const parts = z.array(z.unknown()).optional();
const namedParts = z.record(z.string(), z.unknown()).optional();

/** Keywords that are neither here nor unsupported are annotations, such as `description` and `format`. */
const keywordsForm = z.object({
  $ref: z.string().optional(),
  type: z.union([typeName, z.array(typeName)]).optional(),
  enum: z.array(z.unknown()).optional(),
  const: z.unknown().optional(),
  minimum: bound,
  maximum: bound,
  exclusiveMinimum: bound,
  exclusiveMaximum: bound,
  multipleOf: z.number().positive().optional(),
  minLength: bound,
  maxLength: bound,
  pattern: z.string().max(1_000).optional(),
  minItems: bound,
  maxItems: bound,
  uniqueItems: z.boolean().optional(),
  prefixItems: parts,
  items: part,
  additionalItems: part,
  contains: part,
  minContains: bound,
  maxContains: bound,
  minProperties: bound,
  maxProperties: bound,
  required: z.array(z.string()).optional(),
  properties: namedParts,
  patternProperties: z.record(z.string().max(1_000), z.unknown()).optional(),
  additionalProperties: part,
  propertyNames: part,
  anyOf: parts,
  oneOf: parts,
  allOf: parts,
});
export type Keywords = z.infer<typeof keywordsForm>;

export const supportedKeywords = Object.keys(keywordsForm.shape);
const unsupportedKeywords = new Set([
  'not',
  'if',
  'dependencies',
  'dependentRequired',
  'dependentSchemas',
  'unevaluatedItems',
  'unevaluatedProperties',
  '$dynamicRef',
  '$recursiveRef',
]);

/** @throws AmpError AMP-1502 that names an invalid or unsupported keyword */
export function readKeywords(what: string, schema: unknown): Keywords {
  const { data, error } = keywordsForm.safeParse(schema);
  if (error !== undefined) {
    const { path, message } = error.issues[0]!;
    refuseSchema(what, `\`${path.join('.')}\`: ${message}`);
  }

  const unsupported = Object.keys(schema as object).find((key) => unsupportedKeywords.has(key));
  if (unsupported !== undefined) {
    refuseSchema(what, `\`${unsupported}\` is not supported, so check that in the handler`);
  }
  return data;
}

export function refuseSchema(what: string, why: string): never {
  const advice = 'docs/reference/thin.md lists the keywords that are checked.';
  throw new AmpError('AMP-1502', `${what} has a schema that cannot be used: ${why}.`, {}, undefined, advice);
}
