/** Converts the cell of a table to the type that a schema asks for. */
import { type DecimalMark, readParts, valueIn } from '../../analysis/tables/numbers.ts';
import { readBoolean } from '../../analysis/tables/values.ts';
import type { JsonSchema } from '../../client/internal.ts';
import { parseJsonExactly } from '../../protocol/json.ts';
import { isBlank, UnreadableCell } from './dataset.ts';

const digitTruths = new Map([
  ['1', true],
  ['0', false],
]);

/** A cell that has none of the types stays as it is, so that the check of the input names it. */
export function convertCell(
  cell: unknown,
  types: readonly string[],
  usualMark: DecimalMark = 'point',
): unknown {
  const keepsSpaces = Boolean(cell) && types.includes('string');
  if (isBlank(cell) && types.includes('null') && !keepsSpaces) return null;
  if (types.length === 0) return cell;

  const takesNumber = types.includes('number') || types.includes('integer');
  if (typeof cell === 'number' && (takesNumber || !Number.isFinite(cell))) return cell;
  if (typeof cell === 'boolean' && types.includes('boolean')) return cell;
  if (typeof cell === 'object' && cell !== null) return cell;
  if (types.includes('string')) return String(cell ?? '');

  const text = String(cell ?? '').trim();
  const asNumber = takesNumber ? readPlainNumber(text, usualMark) : undefined;
  const asBoolean = types.includes('boolean') ? (readBoolean(text) ?? digitTruths.get(text)) : undefined;
  const converted = asNumber ?? asBoolean;
  if (converted !== undefined) return converted;

  try {
    return types.includes('array') || types.includes('object') ? parseJsonExactly(text) : cell;
  } catch {
    return cell;
  }
}

/** Without its unit, "5 million", "300 MB" or "25%" would be another amount. */
function readPlainNumber(text: string, usualMark: DecimalMark): number | UnreadableCell | undefined {
  const parts = readParts(text);
  if (parts?.unit !== '') return undefined;

  const readings = new Set([valueIn(parts, 'point'), valueIn(parts, 'comma')].filter(Number.isFinite));
  const usualSeparator = usualMark === 'point' ? '.' : ',';
  if (readings.size > 1 && !text.includes(usualSeparator)) {
    return new UnreadableCell(
      `has "${text}", which can be ${[...readings].join(' or ')}. Write it without groups`,
    );
  }
  const [firstReading] = readings;
  const number = readings.size > 1 ? valueIn(parts, usualMark) : firstReading;
  const isRounded = parts.exponent === '' && Math.abs(number ?? 0) > Number.MAX_SAFE_INTEGER;
  return isRounded ? undefined : number;
}

/** Pydantic refers to the schemas of enums and nested models. */
export function listTypes(root: JsonSchema, schema: JsonSchema, depth = 0): readonly string[] {
  const name = typeof schema.$ref === 'string' ? schema.$ref.split('/').at(-1)! : undefined;
  const referred = name === undefined ? [] : [(root.$defs as JsonSchema['properties'])?.[name] ?? {}];
  const inner =
    depth > 8 ? [] : [...referred, ...(schema.anyOf ?? (schema.oneOf as JsonSchema['anyOf']) ?? [])];
  const own = [schema.type ?? []].flat().map(String);
  return [...own, ...inner.flatMap((child) => listTypes(root, child, depth + 1))];
}
