/** A structured query about a table, which can be executed and described in words. */
import type { Column } from '../table/column.ts';

/** What is computed of a column, or of the rows; `value` is the cell itself, or the different cells of several rows. */
export type Aggregate = Summary | 'count' | 'distinct' | 'value';
type Summary = 'sum' | 'mean' | 'median' | 'min' | 'max' | 'deviation' | 'correlation';

export type AskedPeriod = 'decade' | 'year' | 'quarter' | 'month' | 'week' | 'day' | 'weekday' | 'hour';

/** One column's cells, or the periods that its dates fall into. */
export interface Grouping {
  readonly column: Column;
  readonly period?: AskedPeriod | undefined;
  /** Each of these within each of those. */
  readonly and?: Grouping | undefined;
}

/** A part of a date as it is named: "March", "2024", "3 March 2024", "the second quarter". */
export interface Day {
  /** 1990 for the nineties. */
  readonly decade?: number;
  readonly year?: number;
  readonly quarter?: number;
  /** 1 to 12. */
  readonly month?: number;
  readonly day?: number;
  /** 0 for Sunday. */
  readonly weekday?: number;
}

export type Compare = 'equal' | 'above' | 'below' | 'from' | 'upto';

export type Test =
  /** `said` is the question's wording for these values. */
  | { readonly type: 'cells'; readonly cells: readonly string[]; readonly said: string }
  | { readonly type: 'number'; readonly compare: Compare; readonly value: number }
  /** Any of several days only where they are equal to it. */
  | { readonly type: 'date'; readonly compare: Compare; readonly days: readonly Day[] }
  | { readonly type: 'missing' };

export interface Condition {
  readonly column: Column;
  readonly test: Test;
  readonly isNot: boolean;
}

export interface Query {
  readonly aggregate: Aggregate;
  /** None when rows are counted. */
  readonly measure?: Column | undefined;
  /** What a correlation is with, and the dates of a change. */
  readonly other?: Column | undefined;
  readonly group?: Grouping | undefined;
  readonly conditions: readonly Condition[];
  /** Only groups whose figure is so. */
  readonly having?: { readonly compare: Compare; readonly value: number } | undefined;
  /** Which of the groups or rows come first; no order when all are asked for. */
  readonly order?: 'most' | 'least' | undefined;
  readonly limit?: number | undefined;
  /** 2 for "the second largest". */
  readonly rank?: number | undefined;
  /** The result as a part of what the rows that meet these conditions give. */
  readonly shareOf?: readonly Condition[] | undefined;
  /** The columns to show for single rows. Defaults to the best label column. */
  readonly labels?: readonly Column[] | undefined;
  /** The groups' results taken together: "the average number of orders per day". */
  readonly over?: 'mean' | undefined;
  /** The total is divided by that of this column. */
  readonly per?: Column | undefined;
  /** Between the first and the last of these periods, by the dates in `other`. */
  readonly change?: AskedPeriod;
  /** As the question names it. */
  readonly unit?: string | undefined;
  /** The question's noun for a row, such as "orders". */
  readonly rowNoun?: string | undefined;
}

/** What a question comes to. */
export interface Understanding {
  /** In the order asked; none where something essential is not understood. */
  readonly queries: readonly Query[];
  /** What was not understood, in a sentence. */
  readonly problem?: string | undefined;
  /** Which words the queries leave out, in a sentence. */
  readonly warning?: string | undefined;
  /** It is a name that the table does not have. */
  readonly isAbsent?: boolean;
  /** The difference between two figures is asked for. */
  readonly isDifference?: boolean;
}
