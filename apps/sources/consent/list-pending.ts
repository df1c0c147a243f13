/** What an owner's consent would release, and how much of it the masks cover. */
import type { MaskInit } from '../../masking/credentials.ts';
import type { Choices } from './consent-file.ts';
import {
  type ColumnName,
  type FileShape,
  hasChoices,
  isChosen,
  listDerived,
  listMasked,
  qualify,
} from './judge-tables.ts';

export interface Pending {
  /** Files, and columns as `table.column`. Only a share with masks or tables has a `coverage`. */
  readonly waiting: readonly { readonly name: string; readonly coverage?: string | undefined }[];
  readonly unmatchedMasks: readonly string[];
}

const uncovered = 'no mask covers it';

export function listPending(
  files: readonly string[],
  columns: readonly ColumnName[],
  shapes: readonly FileShape[],
  choices: Choices & MaskInit,
): Pending {
  const tablesByFile = new Map(shapes.map(({ file, tables }) => [file, tables]));
  const tables = shapes.flatMap((shape) => shape.tables);
  const derived = new Set(listDerived(tables, choices).map(qualify));
  const isMasked = (name: ColumnName) => isChosen(name, choices) || derived.has(qualify(name));

  function describeFile(file: string): string {
    const all = (tablesByFile.get(file) ?? []).flatMap((table) =>
      table.columns.map((column) => ({ table: table.name, column })),
    );
    if (all.length === 0) return `${uncovered}, so readers get all its text`;

    const { masked, open } = Object.groupBy(all, (column) => (isMasked(column) ? 'masked' : 'open'));
    return [
      ...(open ? [`no mask covers ${open.map(qualify).join(', ')}`] : []),
      ...(masked ? [`masked: ${masked.map(qualify).join(', ')}`] : []),
    ].join('; ');
  }

  return {
    waiting: [
      ...files.map((name) => ({ name, coverage: hasChoices(choices) ? describeFile(name) : undefined })),
      ...columns.map((column) => ({
        name: qualify(column),
        coverage: isMasked(column) ? 'masked' : uncovered,
      })),
    ],
    unmatchedMasks: (choices.mask ?? []).filter((field) => isUnmatched(field, tables)),
  };
}

/** A backup may still have the column that its original has lost, so each table of the mask's name must match. */
function isUnmatched(mask: string, tables: FileShape['tables']): boolean {
  const lacking = tables.filter((table) => listMasked(table, { mask: [mask] }).length === 0);
  return lacking.length === tables.length || lacking.some(({ name }) => mask.startsWith(`${name}.`));
}
