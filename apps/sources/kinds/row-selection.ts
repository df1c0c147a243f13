/** The rows that a query needs of one table, for a kind whose database can find them. It has no text of the asker's SQL. */

export interface Comparison {
  readonly column: string;
  readonly operator: 'IN' | 'NOT IN' | '<' | '<=' | '>' | '>=' | 'IS NULL' | 'IS NOT NULL';
  /** As DuckDB writes the column's type. Times are in UTC. */
  readonly values: readonly string[];
}

export interface RowSelection {
  /** A row is needed if it passes all comparisons of any of these lists. */
  readonly anyOf: readonly (readonly Comparison[])[];
  /** Only the first of the selected rows are needed. */
  readonly first?: {
    readonly count: number;
    readonly keys: readonly {
      readonly column: string;
      readonly isDescending: boolean;
      readonly hasNullsFirst: boolean;
    }[];
  };
  /** The query cannot tell the selected rows apart, so one of them and their number are enough. */
  readonly needsOnlyCount?: boolean;
}
