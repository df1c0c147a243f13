/**
 * Validates values with any Standard Schema, such as those of zod, Valibot and ArkType. Values travel as they were
 * given, and each side parses them.
 * @see https://standardschema.dev
 */

import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { suggest } from '../../../protocol/formatting/suggest.ts';
import { fromBase64 } from '../../calls/index.ts';
import { reasonOf } from '../../connection/index.ts';
import { fail } from '../agent/options.ts';
import { convertSchema, type JsonSchema, nativeKeyword } from './json-schema.ts';

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}
type Validated<Value> =
  { readonly value: Value; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

export interface Schema<Given = unknown, Parsed = Given> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Validated<Parsed> | Promise<Validated<Parsed>>;
    readonly types?: { readonly input: Given; readonly output: Parsed } | undefined;
  };
}

/** The type that a schema accepts, and the type that it returns. Without a schema, both are text. */
export type Given<S> = S extends Schema ? NonNullable<S['~standard']['types']>['input'] : string;
export type Parsed<S> = S extends Schema ? NonNullable<S['~standard']['types']>['output'] : string;

const converted = new WeakMap<Schema, JsonSchema | undefined>();

/** The schema as JSON Schema, or `undefined` if its library cannot convert it. */
export function toJsonSchema(schema: Schema | undefined): JsonSchema | undefined {
  if (schema === undefined) return undefined;
  if (!converted.has(schema)) converted.set(schema, convertSchema(schema, true));
  return converted.get(schema);
}

/**
 * @param hasNatives allows bytes, files, bigints and dates, which only calls carry
 * @throws AmpError AMP-1502 unless it is absent, or a schema of an object
 */
export function checkSchema(what: string, schema: unknown, hasNatives = false): void {
  if (schema === undefined) return;
  if (typeof fieldsOf(fieldsOf(schema)['~standard']).validate !== 'function') {
    fail(`${what} must be a schema, such as z.object({ text: z.string() }).`);
  }
  let type: unknown;
  try {
    type = convertSchema(schema as Schema, hasNatives)?.type;
  } catch (error) {
    fail(`${what} cannot travel as JSON: ${reasonOf(error)}.`);
  }
  if ((type ?? 'object') !== 'object') {
    fail(
      `${what} must describe an object. Wrap it, as in z.object({ value: … }), or omit it for plain text.`,
    );
  }
}

/** Without a schema, the value must be text. @throws AmpError AMP-1005 that names the wrong fields */
export async function parse(what: string, schema: Schema | undefined, value: unknown): Promise<unknown> {
  if (schema === undefined && typeof value === 'string') return value;
  const validated = (await schema?.['~standard'].validate(value)) ?? {
    issues: [{ message: 'expected a string, because no schema is declared' }],
  };
  const issues = [...listUnknown(toJsonSchema(schema), value), ...(validated.issues ?? [])];
  if (issues.length === 0 && 'value' in validated) return validated.value;
  const pathOf = ({ path = [] }: Issue) => path.map((step) => String(fieldsOf(step).key ?? step)).join('.');
  const problems = issues
    .slice(0, 5)
    .map((issue) => [pathOf(issue), issue.message].filter(Boolean).join(': '));
  const text = `${what} is invalid: ${problems.join('; ')}.`;
  throw new AmpError(
    'AMP-1005',
    text,
    { path: pathOf(issues[0]!) },
    undefined,
    'Correct the value or its schema.',
  );
}

/** The schema that applies to a value: references are followed, and so is the only branch of a union besides null. */
function resolve(root: JsonSchema | undefined, schema: JsonSchema | undefined): JsonSchema | undefined {
  if (typeof schema?.$ref === 'string') {
    const target = schema.$ref
      .split('/')
      .slice(1)
      .reduce<unknown>((part, step) => fieldsOf(part)[step], root) as JsonSchema | undefined;
    return target?.$ref === undefined ? resolve(root, target) : undefined;
  }
  const branches = schema?.anyOf?.filter(({ type }) => type !== 'null');
  return branches?.length === 1 ? resolve(root, branches[0]) : schema;
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  Object.prototype.toString.call(value) === '[object Object]';
const fieldOf = ({ properties = {}, additionalProperties: rest }: JsonSchema, key: string) => {
  if (Object.hasOwn(properties, key)) return properties[key];
  return isRecord(rest) ? rest : undefined;
};
const isUnknown = ({ properties, additionalProperties }: JsonSchema, key: string) =>
  properties !== undefined && !Object.hasOwn(properties, key) && !additionalProperties;

/** Most libraries drop unknown fields, which would hide a misspelt optional one. */
function listUnknown(
  root: JsonSchema | undefined,
  value: unknown,
  given = root,
  path: readonly string[] = [],
): Issue[] {
  const schema = typeof value === 'object' ? resolve(root, given) : undefined;
  if ((schema?.properties ?? schema?.items ?? schema?.additionalProperties) === undefined || !schema) {
    return [];
  }
  if (Array.isArray(value)) {
    return value.flatMap((item, at) => listUnknown(root, item, schema.items ?? {}, [...path, `${at}`]));
  }
  return Object.entries(isRecord(value) ? value : {}).flatMap(([key, field]): Issue[] => {
    if (!isUnknown(schema, key)) {
      return typeof field === 'object'
        ? listUnknown(root, field, fieldOf(schema, key) ?? {}, [...path, key])
        : [];
    }
    if ('additionalProperties' in schema || field === undefined) return [];
    const message = `unknown field.${suggest(key, Object.keys(schema.properties!))}`.replace(/\.$/, '');
    return [{ path: [...path, key], message }];
  });
}

/**
 * Prepares a value from another program for validation. A null in an optional field means that the field is absent, and
 * plain JSON becomes the bytes, bigint or date that the schema wants.
 * @param dropsUnknown the sender has validated the value, so an unknown field is one of another version
 */
export function adapt(
  root: JsonSchema | undefined,
  value: unknown,
  dropsUnknown: boolean,
  given = root,
): unknown {
  const schema = resolve(root, given);
  if (schema === undefined) return value;
  const native = schema[nativeKeyword];
  if (typeof value === 'string' && native === 'date') return new Date(value);
  if (typeof value === 'string' && native === 'bytes') {
    return /^[A-Za-z\d+/]*={0,2}$/.test(value) && value.length % 4 === 0 ? fromBase64(value) : value;
  }
  if (Number.isSafeInteger(value) && native === 'bigint') return BigInt(value as number);
  // A bigint becomes a number only if it loses no digit.
  if (
    typeof value === 'bigint' &&
    native === undefined &&
    schema.type !== undefined &&
    BigInt(Number(value)) === value &&
    (schema.type === 'number' || Number.isSafeInteger(Number(value)))
  ) {
    return Number(value);
  }
  if (
    schema.type === 'string' &&
    native === undefined &&
    Object.prototype.toString.call(value) === '[object Date]'
  ) {
    return (value as Date).toJSON();
  }
  if (Array.isArray(value)) {
    return schema.items === undefined
      ? value
      : value.map((item) => adapt(root, item, dropsUnknown, schema.items));
  }
  if (!isRecord(value) || (schema.properties ?? schema.additionalProperties) === undefined) return value;
  const isAbsent = (key: string, field: unknown) =>
    field === null &&
    Object.hasOwn(schema.properties ?? {}, key) &&
    !schema.required?.includes(key) &&
    !allowsNull(root, schema.properties![key]!);
  const isDropped = (key: string) => dropsUnknown && isUnknown(schema, key);
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key, field]) => !isDropped(key) && !isAbsent(key, field))
      .map(([key, field]) => [key, adapt(root, field, dropsUnknown, fieldOf(schema, key) ?? {})]),
  );
}

function allowsNull(root: JsonSchema | undefined, schema: JsonSchema): boolean {
  const branches = schema.anyOf ?? (schema.oneOf as JsonSchema['anyOf']);
  if (branches !== undefined) return branches.some((branch) => allowsNull(root, branch));
  const { type, enum: options } = resolve(root, schema) ?? {};
  return type === undefined
    ? !Array.isArray(options) || options.includes(null)
    : [type].flat().includes('null');
}

/** Why a worker's output can never satisfy the caller's schema, if its top-level fields show that. */
export function findMismatch(
  wanted: JsonSchema | undefined,
  offered: JsonSchema | undefined,
): string | undefined {
  if (wanted === undefined || offered?.properties === undefined) return undefined;
  const kindOf = ({ type }: JsonSchema = {}) => {
    if (type === 'integer') return 'number';
    return typeof type === 'string' ? type : undefined;
  };
  for (const [key, field] of Object.entries(wanted.properties ?? {})) {
    if (wanted.required?.includes(key) && isUnknown(offered, key)) return `its output has no field ${key}`;
    const own = kindOf(field);
    const other = kindOf(fieldOf(offered, key));
    if (own && other && own !== other) return `its output has a ${other} in ${key}, and not a ${own}`;
  }
  return undefined;
}
