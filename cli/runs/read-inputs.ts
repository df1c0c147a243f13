/** Reads the inputs of a batch from a table or from lines. The skill's schema picks and converts the columns. */
import { readFile, stat } from 'node:fs/promises';
import { readNumber } from '../../analysis/tables/numbers.ts';
import { readBoolean } from '../../analysis/tables/values.ts';
import { applyEncoding } from '../../apps/documents/files/table/decode.ts';
import { batchLimits, checkCount } from '../../apps/runs/index.ts';
import type { JsonSchema, SkillContract } from '../../client/define/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readCsvField } from '../../protocol/formatting/csv.ts';
import { parseJsonExactly } from '../../protocol/json.ts';
import { readEncodingFlag } from '../flags/encoding-flag.ts';
import { readTaskText } from '../jobs/add-tasks.ts';
import { isTableName, readItemRows } from '../labels/read-rows.ts';

export interface ReadInputsInit {
  /** The column or field that has each input's key. */
  readonly key?: string | undefined;
  /** The column or field that has the text, for a skill without a schema. */
  readonly column?: string | undefined;
  /** The columns or fields that appear in the results, separated by commas. */
  readonly keep?: string | undefined;
  readonly encoding?: string | undefined;
}

export interface ReadInputs {
  readonly inputs: readonly unknown[];
  readonly keys: readonly string[] | undefined;
  readonly kept?: readonly Record<string, string>[] | undefined;
  /** Where each input stands, such as `Row 12 of tickets.csv`. */
  nameInput(at: number): string;
  /** What the file has and the batch does not use. */
  readonly notes: readonly string[];
}

/** A file, before the skill's schema has been applied. */
export interface InputFile {
  readonly path: string;
  readonly table?: ReturnType<typeof readItemRows>;
  readonly lines?: readonly { readonly text: string; readonly number: number }[];
}

type Skill = Pick<SkillContract, 'name' | 'schemas'>;

function refuse(what: string, todo?: string): never {
  throw new AmpError('AMP-1502', `${what} Nothing was started.`, {}, undefined, todo);
}

/** @throws AmpError AMP-1502 if it cannot be read, is empty or has too many inputs */
export async function readInputFile(path: string, encoding?: string): Promise<InputFile> {
  const size =
    path === '-'
      ? 0
      : await stat(path).then(
          (info) => info.size,
          (error: Error) => refuse(`${path} cannot be read: ${error.message}.`),
        );
  if (size > batchLimits.bytesMax) {
    refuse(`${path} is larger than ${batchLimits.bytesMax / 2 ** 20} MiB.`, 'Split it.');
  }

  if (isTableName(path)) {
    const table = readItemRows(
      path,
      applyEncoding(path, await readFile(path), await readEncodingFlag(encoding)),
    );
    const rows = table.rows.filter(({ cells }) => cells.some((cell) => cell.trim() !== ''));
    checkCount(rows.length);
    return { path, table: { ...table, rows } };
  }

  const texts = (await readTaskText(path, encoding)).split(/\r\n?|\n/);
  const lines = texts.flatMap((text, at) => (text.trim() === '' ? [] : { text, number: at + 1 }));
  checkCount(lines.length);
  return { path: path === '-' ? 'stdin' : path, lines };
}

/** @throws AmpError AMP-1502, which names the first bad line or row */
export function toInputs(file: InputFile, skill: Skill, init: ReadInputsInit): ReadInputs {
  if (init.column !== undefined && skill.schemas.input !== undefined) {
    refuse(`The skill ${skill.name} has an input schema, which picks its columns, so it takes no --column.`);
  }
  return file.table
    ? readTable(file.path, file.table, skill, init)
    : readLines(file.path, file.lines!, skill, init);
}

function readLines(
  path: string,
  lines: NonNullable<InputFile['lines']>,
  skill: Skill,
  { key, column, keep }: ReadInputsInit,
): ReadInputs {
  const nameInput = (at: number) => `Line ${lines[at]!.number} of ${path}`;
  const schema = skill.schemas.input;
  const isJson =
    schema !== undefined || /\.(jsonl|ndjson)$/i.test(path) || (key ?? column ?? keep) !== undefined;
  if (!isJson) return { inputs: lines.map(({ text }) => text), keys: undefined, nameInput, notes: [] };

  const values = lines.map(({ text }, at) => {
    try {
      return parseJsonExactly(text);
    } catch {
      const example = JSON.stringify(
        Object.fromEntries((schema?.required ?? ['NAME']).map((name) => [name, '…'])),
      );
      return refuse(
        `${nameInput(at)} is not JSON.`,
        `Write one value on each line, such as ${example}, or give a .csv file.`,
      );
    }
  });

  function readField(name: string, at: number): string {
    const value = isRecord(values[at]) && Object.hasOwn(values[at], name) ? values[at][name] : undefined;
    const isText = typeof value === 'string' || typeof value === 'number';
    return isText ? String(value) : refuse(`${nameInput(at)} has no text in the field "${name}".`);
  }

  const unused = new Set<string>();
  function pick(value: unknown, at: number): unknown {
    if (column !== undefined) return readField(column, at);
    if (schema === undefined || !isRecord(value) || takesAnyField(schema)) return value;

    const isKnown = (name: string) => Object.hasOwn(schema.properties ?? {}, name);
    for (const name of Object.keys(value)) if (!isKnown(name) && name !== key) unused.add(name);
    return Object.fromEntries(Object.entries(value).filter(([name]) => isKnown(name)));
  }

  const inputs = values.map(pick);
  const keys = key === undefined ? undefined : values.map((_, at) => readField(key, at));
  const kept = readKept(keep, values.length, (name) => {
    unused.delete(name);
    return values.map((_, at) => readField(name, at));
  });
  return { inputs, keys, kept, nameInput, notes: describeUnused(skill, 'fields', [...unused]) };
}

function readTable(
  path: string,
  table: NonNullable<InputFile['table']>,
  skill: Skill,
  init: ReadInputsInit,
): ReadInputs {
  const { columns, rows, totals, decimalMark, doubts } = table;
  const nameInput = (at: number) => `Row ${rows[at]!.number} of ${path}`;
  const used = new Set<number>();

  /** A header matches a field whatever its case, spaces, dashes and underscores. */
  function findColumn(name: string): number | undefined {
    const exact = columns.flatMap((column, at) => (column === name ? at : []));
    const [at, second] =
      exact.length > 0
        ? exact
        : columns.flatMap((column, at) => (simplify(column) === simplify(name) ? at : []));
    if (second !== undefined) refuse(`${path} has several columns "${name}".`);
    if (at !== undefined) used.add(at);
    return at;
  }
  const requireColumn = (name: string) =>
    findColumn(name) ?? refuse(`${path} has no column "${name}".`, `Its columns are: ${columns.join(', ')}.`);
  // The header shows whether a space follows each separator.
  const readCell = (cell: string, at: number) =>
    readCsvField(columns[at]!.startsWith(' ') ? cell.replace(/^ /, '') : cell);
  const readColumn = (at: number) => rows.map(({ cells }) => readCell(cells[at] ?? '', at));

  function readTexts(): readonly string[] {
    if (init.column !== undefined) return readColumn(requireColumn(init.column));
    const [only, second] = [...columns.keys()].filter((at) => !used.has(at));
    if (only === undefined || second !== undefined) {
      refuse(
        `The skill ${skill.name} takes one text, and ${path} has the columns ${columns.join(', ')}.`,
        'Name one with --column.',
      );
    }
    used.add(only);
    return readColumn(only);
  }

  function readObjects(schema: JsonSchema): readonly unknown[] {
    const { properties = {}, required = [] } = schema;
    const fields = Object.keys(properties).flatMap((name) => {
      const at = required.includes(name) ? requireColumn(name) : findColumn(name);
      const isNumber = !listTypes(schema, properties[name]!).includes('string');
      const [doubt] = (isNumber && doubts.get(at ?? -1)) || [];
      if (doubt !== undefined) refuse(`The column "${name}" of ${path} cannot be read reliably. ${doubt}`);
      return at === undefined ? [] : { name, cells: readColumn(at) };
    });
    for (const [at, name] of takesAnyField(schema) ? columns.entries() : []) {
      if (!used.has(at) && name !== '') fields.push({ name, cells: readColumn(requireColumn(name)) });
    }
    if (fields.length === 0) refuse(`${path} has none of the columns ${Object.keys(properties).join(', ')}.`);

    return rows.map((_, row) =>
      Object.fromEntries(
        fields.flatMap(({ name, cells }) => {
          const cell = cells[row]!;
          if (cell.trim() === '' && !required.includes(name)) return [];
          return [[name, convertCell(cell, listTypes(schema, properties[name] ?? {}), decimalMark)]];
        }),
      ),
    );
  }

  const wide = rows.findIndex(({ cells }) => cells.slice(columns.length).some((cell) => cell.trim() !== ''));
  if (wide >= 0) {
    refuse(
      `${nameInput(wide)} has more cells than the header.`,
      'Put quotes around a text that has the separator.',
    );
  }

  const keys = init.key === undefined ? undefined : readColumn(requireColumn(init.key));
  const kept = readKept(init.keep, rows.length, (name) => readColumn(requireColumn(name)));
  const inputs = skill.schemas.input === undefined ? readTexts() : readObjects(skill.schemas.input);
  const unused = columns.filter((name, at) => !used.has(at) && name !== '');
  const ofTotals =
    totals.length === 0 ? [] : [`These rows are totals, and are left out: ${totals.join(', ')}.`];
  return { inputs, keys, kept, nameInput, notes: [...describeUnused(skill, 'columns', unused), ...ofTotals] };
}

function readKept(keep: string | undefined, count: number, readColumn: (name: string) => readonly string[]) {
  if (keep === undefined) return undefined;

  const columns = keep.split(',').map((name) => [name.trim(), readColumn(name.trim())] as const);
  return Array.from({ length: count }, (_, at) =>
    Object.fromEntries(columns.map(([name, cells]) => [name, cells[at]!])),
  );
}

/** A cell that has none of the types stays a text, so that the check of the input names it. */
export function convertCell(cell: string, types: readonly string[], decimalMark: 'point' | 'comma'): unknown {
  const text = cell.trim();
  if (text === '' && types.includes('null')) return null;
  if (types.length === 0 || types.includes('string')) return cell;

  const number =
    types.includes('number') || types.includes('integer') ? readNumber(text, decimalMark) : Number.NaN;
  if (Math.abs(number) <= Number.MAX_SAFE_INTEGER) return number;
  const truth = types.includes('boolean') ? (readBoolean(text) ?? digitTruths.get(text)) : undefined;
  if (truth !== undefined) return truth;

  try {
    return types.includes('array') || types.includes('object') ? parseJsonExactly(text) : cell;
  } catch {
    return cell;
  }
}

const digitTruths = new Map([
  ['1', true],
  ['0', false],
]);

/** Pydantic refers to the schemas of enums and nested models. */
function listTypes(root: JsonSchema, schema: JsonSchema, depth = 0): readonly string[] {
  const name = typeof schema.$ref === 'string' ? schema.$ref.split('/').at(-1)! : undefined;
  const referred = name === undefined ? [] : [(root.$defs as JsonSchema['properties'])?.[name] ?? {}];
  const inner =
    depth > 8 ? [] : [...referred, ...(schema.anyOf ?? (schema.oneOf as JsonSchema['anyOf']) ?? [])];
  const own = [schema.type ?? []].flat().map(String);
  return [...own, ...inner.flatMap((child) => listTypes(root, child, depth + 1))];
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const takesAnyField = ({ properties, additionalProperties }: JsonSchema) =>
  properties === undefined || Boolean(additionalProperties);

const simplify = (name: string) =>
  name
    .normalize()
    .toLowerCase()
    .replaceAll(/[\s_-]/g, '');

function describeUnused({ name }: Skill, kind: string, unused: readonly string[]): readonly string[] {
  return unused.length === 0
    ? []
    : [
        `${name} does not take these ${kind}, so they are left out: ${unused.slice(0, 20).join(', ')}. To have one in the results, name it with --keep.`,
      ];
}
