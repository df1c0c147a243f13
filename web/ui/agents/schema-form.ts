/** Turns the JSON Schema of a skill's input into the fields of a form, and what was typed there into the input. */
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { parseJsonExactly } from '../../../protocol/json.ts';

type Schema = Readonly<Record<string, unknown>>;

export interface Field {
  /** The property names that lead to it. It is empty if the field holds the whole input. */
  readonly path: readonly string[];
  /** That of its form control. */
  readonly name: string;
  readonly label: string;
  readonly kind: 'text' | 'number' | 'choice' | 'lines' | 'json';
  readonly isRequired: boolean;
  readonly options: readonly unknown[];
  readonly schema: Schema;
}

/** Deeper objects are typed as JSON. This also ends a schema that refers to itself. */
const depthMax = 3;

/** JSON Schema also allows `true` and `false` in the place of a schema. */
const toSchema = (value: unknown): Schema => Object(value);

/** @param root absent for a skill that takes a text */
export function listFields(root: Schema | undefined): Field[] {
  function visit(given: Schema, path: readonly string[], isNeeded: boolean): Field[] {
    const schema = unwrap(given, root ?? {});
    const isRequired = isNeeded && !Object.hasOwn(schema, 'default');
    const required = [schema.required ?? []].flat();
    // A capability has its properties in alphabetical order, but `required` keeps the author's.
    const rankOf = (name: string) => (required.includes(name) ? required.indexOf(name) : required.length);
    const properties = Object.entries<Schema>(Object(schema.properties)).sort(
      ([a], [b]) => rankOf(a) - rankOf(b),
    );

    const isWhole = path.length === 0 && (properties.length > 0 || schema.additionalProperties === false);
    const isNested = isRequired && required.length > 0 && path.length < depthMax;
    if (isWhole || isNested) {
      return properties.flatMap(([name, one]) => visit(one, [...path, name], required.includes(name)));
    }

    const options = schema.type === 'boolean' ? [true, false] : [schema.enum ?? schema.const ?? []].flat();
    const kind = options.length > 0 ? 'choice' : chooseKind(schema);
    return [
      {
        path,
        name: JSON.stringify(path),
        label: path.join(' › ') || 'Input',
        kind,
        isRequired,
        options,
        schema,
      },
    ];
  }

  return visit(root ?? { type: 'string' }, [], true);
}

/** Follows a reference, and drops the `null` of an optional value, as pydantic writes them. */
function unwrap(schema: Schema, root: Schema): Schema {
  const { $ref, anyOf, ...own } = schema;
  const kept = Array.isArray(anyOf) ? anyOf.filter((option) => toSchema(option).type !== 'null') : [];
  if (kept.length === 1) return unwrap({ ...kept[0], ...own }, root);
  if (typeof $ref !== 'string') return schema;

  const target = $ref
    .split('/')
    .slice(1)
    .reduce<unknown>((parent, name) => toSchema(parent)[name], root);
  return { ...fieldsOf(target), ...own };
}

function chooseKind({ type, items }: Schema): Field['kind'] {
  if (type === 'string') return 'text';
  if (type === 'number' || type === 'integer') return 'number';
  return type === 'array' && toSchema(items).type === 'string' ? 'lines' : 'json';
}

/** An optional field that is empty is left out. @throws Error that names a field whose text is no JSON */
export function readFields(fields: readonly Field[], textOf: (name: string) => string): unknown {
  const input: Record<string, unknown> = Object.create(null);
  for (const field of fields) {
    const text = textOf(field.name).replaceAll('\r\n', '\n');
    if (field.path.length === 0) return readValue(field, text);
    if (text === '' && !field.isRequired) continue;

    let parent = input;
    for (const name of field.path.slice(0, -1)) {
      parent[name] ??= Object.create(null);
      parent = parent[name] as typeof input;
    }
    parent[field.path.at(-1)!] = readValue(field, text);
  }
  return input;
}

function readValue({ kind, label, options }: Field, text: string): unknown {
  if (kind === 'text') return text;
  if (kind === 'lines') return text.split('\n').filter((line) => line !== '');
  if (text === '') return null;
  if (kind === 'choice') return options[Number(text)];
  if (kind === 'number') return Number(text);

  try {
    return parseJsonExactly(text);
  } catch (cause) {
    throw new Error(`“${label}” must be JSON, such as {"name": "Ada"} or [1, 2].`, { cause });
  }
}
