/**
 * Converts schemas to JSON Schema, which describes a skill to LLMs and to other languages. Libraries with Standard JSON
 * Schema convert themselves. Valibot, zod 3 and early or small builds of zod 4 cannot, so their common types are read here.
 * @see https://standardschema.dev/json-schema
 */
import * as z from 'zod';
import { fieldsOf } from '../../../protocol/fields-of.ts';

export interface JsonSchema {
  readonly type?: unknown;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly [keyword: string]: unknown;
}

/** Names the JavaScript type that a receiver makes of a JSON value from another language. */
export const nativeKeyword = 'x-native';

const natives = {
  bytes: { type: 'string', contentEncoding: 'base64', [nativeKeyword]: 'bytes' },
  bigint: { type: 'integer', [nativeKeyword]: 'bigint' },
  date: { type: 'string', format: 'date-time', [nativeKeyword]: 'date' },
} as const;
/** Recursive schemas end here. */
const depthMax = 12;

/** Returns `undefined` for a library that is not known. @param hasNatives allows bytes, bigints and dates */
export function convertSchema(schema: object, hasNatives: boolean): JsonSchema | undefined {
  const { vendor, jsonSchema } = Reflect.get(schema, '~standard');
  const options = hasNatives ? ({ unrepresentable: 'any', override } as const) : {};
  if (jsonSchema !== undefined) {
    return {
      ...jsonSchema.input({ target: 'draft-2020-12', ...(vendor === 'zod' && { libraryOptions: options }) }),
    };
  }
  if ('_zod' in schema) {
    return { ...z.toJSONSchema(schema as z.ZodType, { io: 'input', ...options }) } as JsonSchema;
  }
  if (vendor === 'zod') return convert(schema, readZod3, 0);
  return vendor === 'valibot' ? convert(schema, readValibot, 0) : undefined;
}

function override({
  zodSchema: { _zod },
  jsonSchema,
}: {
  zodSchema: z.core.$ZodTypes;
  jsonSchema: object;
}): void {
  const { type } = _zod.def;
  if (type === 'map' || type === 'set' || type === 'symbol' || type === 'function') {
    throw new Error(`a ${type} has no form in JSON`);
  }
  if (type === 'bigint' || type === 'date') Object.assign(jsonSchema, natives[type]);
  if (fieldsOf(fieldsOf(_zod.bag).Class).name === 'Uint8Array') Object.assign(jsonSchema, natives.bytes);
}

/** One level of a schema, in the terms that both libraries share. */
interface Level {
  readonly kind: string;
  readonly description?: string | undefined;
  readonly isInteger?: boolean | undefined;
  readonly isOpen?: boolean | undefined;
  readonly inner?: object | undefined;
  readonly fields?: Readonly<Record<string, object>> | undefined;
  readonly options?: readonly unknown[] | undefined;
}

function convert(schema: object, read: (schema: object) => Level, depth: number): JsonSchema {
  const { kind, description, isInteger, isOpen, inner, fields, options = [] } = read(schema);
  const next = (child: unknown): JsonSchema =>
    depth < depthMax && child ? convert(child as object, read, depth + 1) : {};
  const isOptional = (child: object): boolean => {
    const level = read(child);
    return (
      ['optional', 'nullish'].includes(level.kind) ||
      (['wrapper', 'nullable'].includes(level.kind) && isOptional(level.inner!))
    );
  };
  const forms: Record<string, () => JsonSchema> = {
    string: () => ({ type: 'string' }),
    boolean: () => ({ type: 'boolean' }),
    null: () => ({ type: 'null' }),
    number: () => ({ type: isInteger ? 'integer' : 'number' }),
    bigint: () => natives.bigint,
    date: () => natives.date,
    enum: () => ({ enum: options }),
    array: () => ({ type: 'array', items: next(inner) }),
    record: () => ({ type: 'object', additionalProperties: next(inner) }),
    union: () => ({ anyOf: options.map(next) }),
    optional: () => next(inner),
    wrapper: () => next(inner),
    nullable: () => ({ anyOf: [next(inner), { type: 'null' }] }),
    nullish: () => ({ anyOf: [next(inner), { type: 'null' }] }),
    object: () => ({
      type: 'object',
      properties: Object.fromEntries(Object.entries(fields!).map(([key, field]) => [key, next(field)])),
      required: Object.keys(fields!).filter((key) => !isOptional(fields![key]!)),
      ...(isOpen && { additionalProperties: true }),
    }),
  };
  return { ...forms[kind]?.(), ...(description !== undefined && { description }) };
}

const zod3Kinds: Record<string, string> = {
  default: 'optional',
  literal: 'enum',
  discriminatedunion: 'union',
  ...Object.fromEntries(
    ['effects', 'readonly', 'branded', 'pipeline', 'catch', 'lazy'].map((kind) => [kind, 'wrapper']),
  ),
};

function readZod3(schema: object): Level {
  const def = Reflect.get(schema, '_def');
  const kind = def.typeName.slice(3).toLowerCase();
  return {
    kind: zod3Kinds[kind] ?? kind,
    description: def.description,
    isInteger: Reflect.get(schema, 'isInt'),
    isOpen: def.unknownKeys === 'passthrough' || (def.catchall && def.catchall._def.typeName !== 'ZodNever'),
    inner: def.innerType ?? def.schema ?? def.valueType ?? def.in ?? def.type ?? def.getter?.(),
    fields: def.shape?.(),
    options: kind === 'literal' ? [def.value] : (def.options ?? def.values),
  };
}

const valibotKinds: Record<string, string> = {
  exact_optional: 'optional',
  picklist: 'enum',
  literal: 'enum',
  variant: 'union',
  ...Object.fromEntries(
    ['strict_object', 'loose_object', 'object_with_rest'].map((kind) => [kind, 'object']),
  ),
};

function readValibot(schema: object): Level {
  const { type, pipe = [], wrapped, item, value, entries, options, literal } = schema as ValibotSchema;
  const step = (name: string) => pipe.find((action) => action.type === name);
  return {
    kind: valibotKinds[type] ?? type,
    description: step('description')?.description,
    isInteger: step('integer') !== undefined,
    isOpen: type === 'loose_object' || type === 'object_with_rest',
    inner: wrapped ?? item ?? value,
    fields: entries,
    options: type === 'literal' ? [literal] : options,
  };
}

/** The parts of a Valibot schema that describe its shape. */
interface ValibotSchema {
  readonly type: string;
  readonly pipe?: readonly { readonly type: string; readonly description?: string }[];
  readonly wrapped?: object;
  readonly item?: object;
  readonly value?: object;
  readonly entries?: Readonly<Record<string, object>>;
  readonly options?: readonly unknown[];
  readonly literal?: unknown;
}
