/** Statistics of a numeric column, computed by the data agents or by the large-table reader. */

export interface ColumnStatistics {
  readonly column: string;
  readonly count: number;
  readonly missing: number;
  readonly sum: number;
  readonly mean: number;
  /** Sample standard deviation (n − 1); `null` below two values. */
  readonly sd: number | null;
  readonly min: number;
  readonly q1: number;
  readonly median: number;
  readonly q3: number;
  readonly p95: number;
  readonly max: number;
  readonly skewness: number | null;
  /** Mean without the rows that another agent called outliers; only after such a concern. */
  readonly meanWithoutFlagged?: number;
}

export interface Outlier {
  /** Record number in the file, the header counted. */
  readonly row: number;
  readonly value: number;
  /** 0.6745 × distance from the median ÷ MAD; `null` when more than half of the values are equal. */
  readonly modifiedZ: number | null;
}

export interface ColumnOutliers {
  readonly column: string;
  readonly lowFence: number;
  readonly highFence: number;
  /** Values beyond 1.5 interquartile ranges: normal in large tables, given for comparison. */
  readonly mildCount: number;
  readonly count: number;
  /** The farthest, at most 20. */
  readonly outliers: readonly Outlier[];
  readonly mean: number;
  readonly meanWithout: number;
}

export interface WholeFigures {
  readonly min: number;
  readonly max: number;
  /** Set for numeric columns only. */
  readonly statistics: ColumnStatistics | null;
  readonly outliers: ColumnOutliers | null;
}
