/** Lists the fields of a zod schema as a Markdown table. */
import * as z from 'zod';
import { code, renderTable } from './markdown.ts';

/** Descriptions by dotted field path. `false` marks a field that another table describes. */
export type Descriptions = Readonly<Record<string, string | false>>;

interface Field {
  readonly path: string;
  readonly isRequired: boolean;
  readonly fallback: unknown;
  readonly choices: readonly unknown[];
}

/**
 * Renders one row for each field. Nested fields are listed if any of them has a description. A field's choices
 * are appended unless its description names them all.
 * @throws Error if the schema and the descriptions name different fields.
 */
export function renderFieldTable(schema: z.ZodType, descriptions: Descriptions): string {
  const described = Object.keys(descriptions);
  const fields = listFields(schema, '', described);
  const paths = fields.map(({ path }) => path);
  const unmatched = [...paths, ...described].filter(
    (path) => paths.includes(path) !== described.includes(path),
  );
  if (unmatched.length > 0) throw new Error(`Fields and descriptions differ: ${unmatched.join(', ')}.`);
  const rows = fields.flatMap(({ path, isRequired, fallback, choices }) => {
    const text = descriptions[path];
    if (!text) return [];
    const isShown = typeof fallback !== 'object' && fallback !== undefined;
    const areNamed = choices.every((choice) => text.includes(`${String(choice)}\``));
    const values = areNamed ? '' : ` The allowed values are ${choices.map(code).join(', ')}.`;
    const shownDefault = isShown ? code(fallback) : '';
    return [[code(path), isRequired ? 'required' : shownDefault, text + values]];
  });
  return renderTable(['Field', 'Default', 'Description'], rows);
}

function listFields(schema: z.ZodType, prefix: string, described: readonly string[]): Field[] {
  const object = unwrap(schema).at(-1);
  if (!(object instanceof z.ZodObject)) return [];
  return Object.entries<z.ZodType>(object.shape).flatMap(([name, field]) => {
    const path = prefix + name;
    const layers = unwrap(field);
    const inner = layers.at(-1);
    const hasChildren = described.some((other) => other.startsWith(`${path}.`));
    return [
      {
        path,
        isRequired: !z.object({ field }).safeParse({}).success,
        fallback: layers.find((layer) => layer instanceof z.ZodDefault)?.def.defaultValue,
        choices: inner instanceof z.ZodEnum ? inner.options : [],
      },
      ...(hasChildren ? listFields(field, `${path}.`, described) : []),
    ];
  });
}

/** Returns the schema and each schema inside its wrappers, outermost first. */
function unwrap(schema: z.ZodType): z.ZodType[] {
  const {
    innerType,
    element,
    in: input,
    out,
  } = schema.def as unknown as Record<string, z.ZodType | undefined>;
  const inner = innerType ?? element ?? (input instanceof z.ZodTransform ? out : input);
  return inner === undefined ? [schema] : [schema, ...unwrap(inner)];
}
