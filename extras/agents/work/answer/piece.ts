/** One piece of a question, with what it means for a table. */
import type { CellFind } from './cells.ts';
import type { ColumnFind } from './columns.ts';
import type { Sign, Tag } from './lexicon.ts';
import type { Condition, Day, Grouping, Query } from './query.ts';

export interface Piece {
  readonly tag: Tag;
  readonly text: string;
  /** The operation that the words request, even if they also name a column, as "total" can. */
  readonly sign?: Sign | undefined;
  readonly columns?: readonly ColumnFind[];
  readonly cells?: readonly CellFind[];
  readonly value?: number | undefined;
  readonly day?: Day;
  readonly unit?: string;
  /** Put in place by the rules of `grammar.ts`. */
  readonly conditions?: readonly Condition[];
  readonly group?: Grouping;
  /** A word that was not understood, and that the question can be answered without. */
  readonly isLeftOut?: boolean;
  readonly having?: Query['having'];
}

export interface Reading {
  readonly piece: Omit<Piece, 'text'>;
  /** 0 to 1: how likely the words mean this. */
  readonly fit: number;
}
