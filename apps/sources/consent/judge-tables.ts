/** Compares the tables of a share with those that its owner saw. A mask is a name, so it protects only what keeps its name. */
import { isDeepStrictEqual } from 'node:util';
import { tableName } from '../../documents/client/file-schemas.ts';
import { isUnmasked, type MaskInit, normalizeField } from '../../masking/masker/fields.ts';
import type { Choices, Consent, SeenTable } from './consent-file.ts';
import { formatLevels } from './formats.ts';

export interface ColumnName {
  readonly table: string;
  readonly column: string;
}

export interface TableShape extends SeenTable {
  /** The columns that are computed from others. With `unknown`, a function may read any column. */
  readonly derived?: readonly { readonly column: string; readonly from: readonly ColumnName[] | 'unknown' }[];
  /** The tables of a view that is computed from their masked rows. */
  readonly reads?: readonly string[];
}

export interface FileShape {
  readonly file: string;
  readonly tables: readonly TableShape[];
  /** A text with the rows of tables, to which no mask applies. */
  readonly isDump?: boolean;
}

export const hasChoices = ({ mask = [], tables }: Choices) => mask.length > 0 || tables !== undefined;

export const qualify = ({ table, column }: ColumnName) => `${table}.${column}`;

export function isChosen(name: ColumnName, { mask = [] }: Choices): boolean {
  const spellings = [name.column, qualify(name)].map(normalizeField);
  return mask.some((maskedName) => spellings.includes(normalizeField(maskedName)));
}

export function listMasked({ name, columns }: SeenTable, choices: Choices): ColumnName[] {
  return columns.map((column) => ({ table: name, column })).filter((column) => isChosen(column, choices));
}

/** The columns of one database that wait for consent. */
export function listWaiting(
  tables: readonly TableShape[],
  seen: readonly SeenTable[],
  choices: Choices,
): ColumnName[] {
  const seenByName = new Map(seen.map((table) => [table.name, table]));
  const changed = new Set(
    tables
      .filter((table) => !isSameTable(table, seenByName.get(table.name), choices))
      .map(({ name }) => name),
  );

  return tables.flatMap(({ name, columns, reads = [] }) => {
    const isChanged = [name, ...reads].some((table) => changed.has(table));
    return columns
      .filter((column) => isChanged || !seenByName.get(name)!.columns.includes(column))
      .map((column) => ({ table: name, column }))
      .filter((column) => !isChosen(column, choices));
  });
}

/** Columns may be appended, or unmasked ones dropped. After any other change, a known name may have masked values. */
function isSameTable(table: SeenTable, seen: SeenTable | undefined, choices: Choices): boolean {
  if (seen === undefined || seen.definition !== table.definition) return false;
  if (seen.columns.every((column, at) => table.columns[at] === column)) return true;

  const kept = seen.columns.filter(
    (column) => table.columns.includes(column) || isChosen({ table: seen.name, column }, choices),
  );
  return isDeepStrictEqual(kept, table.columns);
}

/** The columns that are computed from masked ones, in any number of steps, unless the owner has unmasked them. */
export function listDerived(tables: readonly TableShape[], choices: Choices & MaskInit): ColumnName[] {
  if (!choices.mask?.length) return [];
  const candidates = tables
    .flatMap(({ name, derived = [] }) => derived.map((column) => ({ ...column, table: name })))
    .filter((column) => !isUnmasked(qualify(column), choices));
  const found = new Map<string, ColumnName>();
  const isMasked = (name: ColumnName) => found.has(qualify(name)) || isChosen(name, choices);

  for (let count = -1; count < found.size;) {
    count = found.size;
    for (const { from, ...name } of candidates) {
      if (from === 'unknown' || from.some(isMasked)) found.set(qualify(name), name);
    }
  }
  return [...found.values()];
}

export function hasRecorded({ choices }: Consent, { mask = [], tables }: Choices): boolean {
  return isDeepStrictEqual([choices?.mask ?? [], choices?.tables], [mask, tables]);
}

/** Consents to everything in `files`. */
export function recordAll(consent: Consent, { mask, tables }: Choices, files: readonly FileShape[]): Consent {
  const seen = files.map(({ file, tables: own }) => ({
    file,
    tables: own.map(({ name, columns, definition }) => ({ name, columns, definition })),
  }));
  return { ...consent, choices: { mask, tables }, seen: hasChoices({ mask, tables }) ? seen : undefined };
}

/**
 * The first choices cover the files of that moment, except dumps and copies. Later choices consent only to the tables
 * that they add, so that a repeated `add` shares nothing that waits.
 */
export function recordChoices(consent: Consent, choices: Choices, files: readonly FileShape[]): Consent {
  const earlier = consent.choices;
  const isAdded = ({ name }: SeenTable) =>
    name !== '' && earlier?.tables?.includes(name) === false && choices.tables?.includes(name) !== false;
  const present = new Map(files.map((file) => [file.file, file]));
  const covered =
    consent.seen?.map(({ file, tables }) => ({
      file,
      tables: [
        ...tables.filter((table) => !isAdded(table)),
        ...(present.get(file)?.tables.filter(isAdded) ?? []),
      ],
    })) ?? files;

  const mask = choices.mask?.filter((field) => !earlier?.mask?.includes(field)) ?? [];
  const isSuspect = createSuspicion(files, mask, choices, consent.formats < formatLevels.current);
  const safe = covered
    .filter(({ file }) => !present.get(file)?.isDump)
    .map(({ file, tables }) => ({ file, tables: tables.filter((table) => !isSuspect(file, table)) }));
  return recordAll(consent, choices, safe);
}

/** Recognises a table in which one of the `added` masks may have failed already. */
function createSuspicion(
  files: readonly FileShape[],
  added: readonly string[],
  choices: Choices,
  isUpgraded: boolean,
) {
  const all = files.flatMap(({ file, tables }) => tables.map((table) => ({ ...table, file })));
  const originals = all.filter((table) => listMasked(table, { mask: added }).length > 0);
  const lost = added.filter((field) =>
    originals.every((table) => listMasked(table, { mask: [field] }).length === 0),
  );
  const belongsTo = (mask: string, { name }: SeenTable) =>
    normalizeField(mask).startsWith(`${normalizeField(name)}_`);
  // A profile may name columns that this host has never had.
  const isLostAnywhere = isUpgraded && lost.some((mask) => !all.some((table) => belongsTo(mask, table)));

  return (file: string, table: SeenTable): boolean => {
    if (table.name === '' && !tableName.test(file)) return false;
    const isCopy =
      listMasked(table, choices).length === 0 &&
      originals.some(
        (original) => original.file !== file && isDeepStrictEqual(original.columns, table.columns),
      );
    return isCopy || isLostAnywhere || lost.some((mask) => belongsTo(mask, table));
  };
}
