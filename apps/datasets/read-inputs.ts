/** Reads the inputs of a batch from a data set. The skill's schema picks the columns, and converts the cells of a table. */
import type { JsonSchema, SkillContract } from '../../client/internal.ts';
import { convertCell, listTypes } from './convert-cell.ts';
import { type DataRow, type Dataset, type DatasetInit, isBlank, refuse } from './dataset.ts';
import { openDataset } from './open-dataset.ts';
import { checkValue, isRecord, openFields } from './open-fields.ts';

/** Each name is a column, a field, or the path of a nested field, such as `output.team`. */
export interface ReadInputsInit extends Omit<DatasetInit, 'wanted'> {
  /** The column that holds each input's key. */
  readonly key?: string | undefined;
  /** The column that holds the whole input. */
  readonly column?: string | undefined;
  /** The columns to copy into the results. */
  readonly keep?: readonly string[] | undefined;
}

export interface ReadInput {
  readonly input: unknown;
  readonly key?: string | undefined;
  readonly kept?: Readonly<Record<string, unknown>> | undefined;
  /** Such as `Row 12 of tickets.csv`. */
  readonly place: string;
}

type Skill = Pick<SkillContract, 'name' | 'schemas'>;
type Fields = ReturnType<typeof openFields>;
type PickInput = (row: DataRow, place: string) => unknown;

/**
 * Reads only as far as the caller does. The last notes follow the last input.
 * @throws AmpError AMP-1502, which names the row and the cause
 */
export async function* readInputs(
  path: string,
  skill: Skill,
  init: ReadInputsInit,
): AsyncGenerator<ReadInput> {
  const { key, column, keep = [], onNote } = init;
  const schema = skill.schemas.input;
  const named = [key ?? [], column ?? [], keep].flat();
  const wanted = [...named, ...((column === undefined && schema?.required) || [])];
  const dataset = await openDataset(path, {
    ...init,
    wanted,
    refusesGuess: true,
    isJson: schema !== undefined || named.length > 0,
  });

  const fields = openFields(dataset);
  const missing = new Set(keep);
  let pickInput: PickInput | undefined;

  for await (const row of dataset.rows) {
    const place = `${dataset.unit} ${row.number} of ${dataset.name}`;
    const read = (name: string) => checkValue(fields.read(row, name), place, name);
    const kept = keep.map((name) => {
      const value = read(name);
      if (value !== undefined || dataset.columns !== undefined) missing.delete(name);
      return [name, value ?? null] as const;
    });
    const ownKey = key === undefined ? undefined : toText(read(key) ?? refuse(`${place} has no "${key}".`));

    pickInput ??= choosePicker(dataset, fields, skill, column);
    const input = checkValue(pickInput(row, place), place, column);
    yield { input, key: ownKey, kept: keep.length > 0 ? Object.fromEntries(kept) : undefined, place };
  }

  if (pickInput === undefined) return;
  if (missing.size > 0) refuse(`${dataset.name} has no field "${[...missing][0]}".`);
  const unused = fields.listUnused().slice(0, 20);
  if (unused.length > 0) {
    onNote(
      `${skill.name} does not take these columns, so they are left out: ${unused.join(', ')}. To have one in the results, name it with --keep.`,
    );
  }
}

const toText = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));

const takesAnyField = ({ properties, additionalProperties }: JsonSchema) =>
  properties === undefined || Boolean(additionalProperties);

function choosePicker(dataset: Dataset, fields: Fields, skill: Skill, column: string | undefined): PickInput {
  const { columns } = dataset;
  const schema = skill.schemas.input;

  if (column !== undefined || (columns !== undefined && schema === undefined)) {
    const name = column ?? findOnlyColumn(dataset, fields, skill);
    return (row, place) => {
      const value = checkValue(fields.read(row, name), place, name);
      if (value === undefined && columns === undefined) refuse(`${place} has no field "${name}".`);
      if (schema !== undefined) return convertCell(value, ['object']);
      return toText(columns === undefined ? value : (value ?? ''));
    };
  }
  if (columns !== undefined) return pickCells(dataset, fields, schema!);

  return ({ value }) => {
    if (schema === undefined || !isRecord(value) || takesAnyField(schema)) return value;

    const { known = [], other = [] } = Object.groupBy(Object.entries(value), ([name]) =>
      Object.hasOwn(schema.properties!, name) ? 'known' : 'other',
    );
    for (const [name] of other) fields.noteSkipped(name);
    return Object.fromEntries(known);
  };
}

function findOnlyColumn({ name, columns = [] }: Dataset, fields: Fields, skill: Skill): string {
  const [only, second] = fields.listUnused();
  if (only !== undefined && second === undefined) return only;
  return refuse(
    `The skill ${skill.name} takes one text, and ${name} has the columns ${columns.join(', ')}.`,
    'Name one with --column.',
  );
}

function pickCells(dataset: Dataset, fields: Fields, schema: JsonSchema): PickInput {
  const { properties = {}, required = [] } = schema;
  const names = Object.keys(properties).filter((name) => fields.use(name) || required.includes(name));
  if (takesAnyField(schema)) names.push(...fields.listUnused());
  if (names.length === 0) {
    refuse(`${dataset.name} has none of the columns ${Object.keys(properties).join(', ')}.`);
  }
  const types = names.map((name) =>
    listTypes(schema, Object.hasOwn(properties, name) ? properties[name]! : {}),
  );

  return (row, place) =>
    Object.fromEntries(
      names.flatMap((name, at) => {
        const cell = fields.read(row, name);
        const isEmpty = types[at]!.includes('string') ? (cell ?? '') === '' : isBlank(cell);
        if (isEmpty && !required.includes(name)) return [];
        return [[name, checkValue(convertCell(cell, types[at]!, dataset.decimalMark), place, name)]];
      }),
    );
}
