/** What the readers of all formats share. */
import { AmpError } from '../../protocol/errors.ts';

export interface DataRow {
  /** The row's place in the file, from 1, as an editor or a spreadsheet shows it. */
  readonly number: number;
  /** For a table: the list of its cells, in the order of the columns. */
  readonly value: unknown;
}

export interface Dataset {
  /** The file, as messages name it. */
  readonly name: string;
  /** The unit that `number` counts. */
  readonly unit: 'Row' | 'Line' | 'Item';
  /** The names of the columns. Only a table has columns. */
  readonly columns?: readonly string[];
  /** How a text cell writes fractions if it does not show that itself. @default 'point' */
  readonly decimalMark?: 'point' | 'comma';
  /** The iterable can be read once. Leaving the loop closes the file. */
  readonly rows: AsyncIterable<DataRow>;
}

export type DataFormat = 'csv' | 'tsv' | 'jsonl' | 'json' | 'text' | 'xlsx' | 'parquet';

export interface DatasetInit {
  /** @default by the file's name */
  readonly format?: DataFormat | undefined;
  /** For text that is not Unicode. @default detected from its start */
  readonly encoding?: string | undefined;
  /** Refuses text whose encoding is an uncertain guess, for a caller who has the flag `--encoding`. */
  readonly refusesGuess?: boolean;
  /** The columns that the caller needs. They identify the header and the sheet. */
  readonly wanted?: readonly string[] | undefined;
  /** Gets a sentence for everything that is left out or assumed. */
  onNote(note: string): void;
}

/** A cell without a value, such as `#DIV/0!`. It is an error only for a caller that uses the cell. */
export class UnreadableCell {
  readonly problem: string;

  constructor(problem: string) {
    this.problem = problem;
  }
}

export function refuse(what: string, todo?: string, cause?: unknown): never {
  throw new AmpError('AMP-1502', what, {}, cause, todo);
}

export const isBlank = (cell: unknown) => cell == null || (typeof cell === 'string' && cell.trim() === '');

const simplify = (name: string) =>
  name
    .normalize()
    .toLowerCase()
    .replaceAll(/[\s_-]/g, '');

/** The positions of the columns with this name. Unless one has it exactly, case, spaces, dashes and underscores do not count. */
export function findColumns(columns: readonly string[], name: string): readonly number[] {
  const exact = columns.flatMap((column, at) => (column === name ? at : []));
  if (exact.length > 0) return exact;
  return columns.flatMap((column, at) => (simplify(column) === simplify(name) ? at : []));
}
