/** Turns a JSON Schema into the fields of a form, and what was typed there into a value. */
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { parseJsonExactly } from '../../../protocol/json.ts';

export type Schema = Readonly<Record<string, unknown>>;

/**
 * By the name of a field. A choice has the index of its option, and several choices a list of indexes. A list has the
 * ids of its items, and an optional group has any text once it is included.
 */
export type Typed = Readonly<Record<string, string>>;

export interface Field {
  /**
   * The property names and the ids of items that lead to the field. The path is empty if the field holds the whole
   * value.
   */
  readonly path: readonly string[];
  readonly name: string;
  readonly label: string;
  readonly kind: 'text' | 'number' | 'choice' | 'choices' | 'lines' | 'json' | 'group' | 'list';
  /** The value of the field while it is empty. With `required`, that is an empty text or list. */
  readonly blank: 'required' | 'omitted' | 'null';
  readonly text: string;
  readonly options: readonly unknown[];
  readonly schema: Schema;
  /** The fields of a group that is included, or the items of a list. */
  readonly fields: readonly Field[];
}

/** Deeper values are typed as JSON. This also ends a schema that requires itself. */
const depthMax = 6;

export const splitIds = (text: string) => (text === '' ? [] : text.split(','));

/** @param root absent for a skill that takes a text */
export function buildField(root: Schema = { type: 'string' }, typed: Typed = {}, title = 'Input'): Field {
  function visit(
    given: unknown,
    path: readonly string[],
    labels: readonly string[],
    isNeeded: boolean,
  ): Field {
    const { schema, isNullable } = unwrap(fieldsOf(given), root);
    const items = unwrap(fieldsOf(schema.items), root).schema;
    const kind = chooseKind(schema, items, path.length);
    const name = JSON.stringify(path);
    const text = typed[name] ?? '';

    let blank: Field['blank'] = isNullable ? 'null' : 'required';
    if (!isNeeded || (path.length > 0 && Object.hasOwn(schema, 'default'))) blank = 'omitted';

    let fields: Field[] = [];
    if (kind === 'list') {
      fields = splitIds(text).map((id, at) =>
        visit(schema.items, [...path, id], [...labels, String(at + 1)], true),
      );
    } else if (kind === 'group' && (blank === 'required' || text !== '')) {
      fields = listProperties(schema).map(({ key, property, isRequired }) =>
        visit(property, [...path, key], [...labels, key], isRequired),
      );
    }

    const options = listOptions(kind === 'choices' ? items : schema);
    return { path, name, label: labels.join(' › ') || title, kind, blank, text, options, schema, fields };
  }
  return visit(root, [], [], true);
}

/** A capability has its properties in alphabetical order, but `required` keeps the author's. */
function listProperties(schema: Schema) {
  const required = [schema.required ?? []].flat();
  const rankOf = (key: string) => (required.includes(key) ? required.indexOf(key) : required.length);

  return Object.entries(fieldsOf(schema.properties))
    .sort(([a], [b]) => rankOf(a) - rankOf(b))
    .map(([key, property]) => ({ key, property, isRequired: required.includes(key) }));
}

/** Follows a reference, and takes the `null` out of a nullable value, as zod and pydantic write them. */
function unwrap(given: Schema, root: Schema): { readonly schema: Schema; readonly isNullable: boolean } {
  const { $ref, anyOf, ...own } = given;
  const variants = Array.isArray(anyOf) ? anyOf : [];
  const kept = variants.filter((variant) => fieldsOf(variant).type !== 'null');
  if (kept.length === 1) return { ...unwrap({ ...kept[0], ...own }, root), isNullable: variants.length > 1 };

  const types = [given.type].flat();
  if (types.length === 2 && types.includes('null')) {
    return { schema: { ...given, type: types.find((type) => type !== 'null') }, isNullable: true };
  }
  if (typeof $ref !== 'string') return { schema: given, isNullable: kept.length < variants.length };

  const target = $ref
    .split('/')
    .slice(1)
    .reduce<unknown>((parent, name) => fieldsOf(parent)[name], root);
  return { schema: { ...fieldsOf(target), ...own }, isNullable: false };
}

function listOptions(schema: Schema): readonly unknown[] {
  if (Array.isArray(schema.enum)) return schema.enum;
  if (Object.hasOwn(schema, 'const')) return [schema.const];
  return schema.type === 'boolean' ? [true, false] : [];
}

function chooseKind(schema: Schema, items: Schema, depth: number): Field['kind'] {
  const { type, properties, additionalProperties } = schema;
  if (listOptions(schema).length > 0) return 'choice';
  if (type === 'string') return 'text';
  if (type === 'number' || type === 'integer') return 'number';
  if (depth >= depthMax) return 'json';

  if (type !== 'array') {
    return Object.keys(fieldsOf(properties)).length > 0 || additionalProperties === false ? 'group' : 'json';
  }
  if (Array.isArray(items.enum)) return 'choices';
  if (items.type === 'string') return 'lines';
  return items.type === undefined || schema.prefixItems !== undefined ? 'json' : 'list';
}

/** Returns `undefined` for an optional field that is empty. @throws Error that names a field whose text is no JSON */
export function readField({ kind, blank, label, options, fields, text: typed }: Field): unknown {
  const text = typed.replaceAll('\r\n', '\n');
  if (text === '' && blank !== 'required') return blank === 'null' ? null : undefined;

  if (kind === 'group') {
    const entries = fields.map((field) => [field.path.at(-1), readField(field)]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }
  if (kind === 'list') return fields.map(readField);
  if (kind === 'text') return text;
  if (kind === 'lines') return text.split('\n').filter((line) => line !== '');
  if (kind === 'choices') return options.filter((_, at) => splitIds(text).includes(String(at)));
  if (text === '') return null;
  if (kind === 'choice') return options[Number(text)];
  if (kind === 'number') return Number(text);

  try {
    return parseJsonExactly(text);
  } catch (cause) {
    throw new Error(`“${label}” must be JSON, such as {"name": "Ada"} or [1, 2].`, { cause });
  }
}
