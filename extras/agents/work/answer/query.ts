/** A structured query about a table, which can be executed and described in words. */
import type { Column } from '../../../../apps/documents/files/table/column.ts';

/**
 * The aggregate computed over a column or the rows. `value` is the cell itself, or the distinct cells of several rows.
 */
export type Aggregate = Summary | 'count' | 'distinct' | 'value';
type Summary = 'sum' | 'mean' | 'median' | 'min' | 'max' | 'deviation' | 'correlation';

export type AskedPeriod = 'decade' | 'year' | 'quarter' | 'month' | 'week' | 'day' | 'weekday' | 'hour';

/** Groups rows by a column's values, or by the period of its dates. */
export interface Grouping {
  readonly column: Column;
  readonly period?: AskedPeriod | undefined;
  /** A second level of grouping within each group. */
  readonly and?: Grouping | undefined;
}

/** A part of a date as it is named: "March", "2024", "3 March 2024", "the second quarter". */
export interface Day {
  /** The first year of a decade, such as 1990. */
  readonly decade?: number;
  readonly year?: number;
  readonly quarter?: number;
  /** The month, from 1 to 12. */
  readonly month?: number;
  readonly day?: number;
  /** The day of the week; 0 is Sunday. */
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
  /** The aggregated column. It is absent when rows are counted. */
  readonly measure?: Column | undefined;
  /** The second column of a correlation, or the date column of a change. */
  readonly other?: Column | undefined;
  readonly group?: Grouping | undefined;
  readonly conditions: readonly Condition[];
  /** Keeps only the groups whose aggregate meets this condition, like SQL's HAVING. */
  readonly having?: { readonly compare: Compare; readonly value: number } | undefined;
  /** The sort order of the groups or rows. It is absent when all are requested. */
  readonly order?: 'most' | 'least' | undefined;
  readonly limit?: number | undefined;
  /** The requested rank, such as 2 for "the second largest". */
  readonly rank?: number | undefined;
  /** If set, the result is a share of the total over the rows that meet these conditions. */
  readonly shareOf?: readonly Condition[] | undefined;
  /** The columns to show for single rows. Defaults to the best label column. */
  readonly labels?: readonly Column[] | undefined;
  /** Aggregates the groups' results, as in "the average number of orders per day". */
  readonly over?: 'mean' | undefined;
  /** The total is divided by that of this column. */
  readonly per?: Column | undefined;
  /** Requests the change between the first and the last period of this length, by the dates in `other`. */
  readonly change?: AskedPeriod;
  /** The unit that the question asks for. */
  readonly unit?: string | undefined;
  /** The question's noun for a row, such as "orders". */
  readonly rowNoun?: string | undefined;
}

/** The result of parsing a question. */
export interface Understanding {
  /** The queries in the order of the question. Empty if an essential part was not understood. */
  readonly queries: readonly Query[];
  /** A sentence that names the part that was not understood. */
  readonly problem?: string | undefined;
  /** A sentence that names the words of the question that were ignored. */
  readonly warning?: string | undefined;
  /** True if the question names a value that the table does not contain. */
  readonly isAbsent?: boolean;
  /** The difference between two figures is asked for. */
  readonly isDifference?: boolean;
}
