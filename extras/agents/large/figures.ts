/** Exact figures of every column of a table that is too large to hold, computed by DuckDB from the file itself. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { medianDeviation, sortedOf } from '../../../analysis/statistics.ts';
import type { Dialect } from '../../../analysis/tables/dialect.ts';
import { type Column, distinctMax } from '../../../apps/documents/files/table/column.ts';
import type { ColumnOutliers, ColumnStatistics } from '../../../apps/documents/files/table/column-figures.ts';
import { farFence, listedMax, mildFence, modifiedZMin, valuesMin } from '../work/outliers.ts';
import { expressionOf, isMissingSql, literal } from './sql-forms.ts';

export interface FiguresInit {
  /** A text file in UTF-8. */
  readonly path: string;
  readonly dialect: Dialect;
  /** Lines before the first row of data. */
  readonly skip: number;
  /** The number of cells in a row. Trailing cells may belong to no column. */
  readonly width: number;
  /** The columns, with types inferred from a sample of the rows. */
  readonly columns: readonly Column[];
  /** Cell values that the requester declared to mean "missing". */
  readonly missing: readonly string[];
}

export interface Figures {
  readonly rowCount: number;
  /** Rows that could not be split into cells. */
  readonly rejectedCount: number;
  readonly columns: readonly Column[];
}

type Ask = (sql: string) => Promise<Readonly<Record<string, number | number[] | string | null>>[]>;

/**
 * Maximum distinct values that are counted exactly. Above this, the most frequent come from the sample, to save time.
 */
const countedMax = 20_000;

/** Read the file once into typed columns, then ask for each column's figures. */
export async function computeFigures(connection: DuckDBConnection, told: FiguresInit): Promise<Figures> {
  const ask: Ask = async (sql) => {
    const reader = await connection.runAndReadAll(sql);
    return reader.getRowObjectsJS() as Awaited<ReturnType<Ask>>;
  };
  await load(connection, told);
  const [all] = await ask('SELECT count(*)::DOUBLE AS n FROM data');
  const [rejected] = await ask('SELECT count(DISTINCT line)::DOUBLE AS n FROM reject_errors');
  const columns: Column[] = [];
  for (const [index, column] of told.columns.entries()) {
    const of = { ask, name: `c${index}`, column, firstRow: told.skip + 1 };
    const isOrdered = column.type === 'number' || column.type === 'date';
    columns.push(isOrdered ? await describeValues(of) : await describeTexts(of));
  }
  return { rowCount: numberOf(all!.n), rejectedCount: numberOf(rejected!.n), columns };
}

async function load(connection: DuckDBConnection, told: FiguresInit): Promise<void> {
  const { path, dialect, skip, width, columns, missing } = told;
  const names = Array.from({ length: width }, (_, index) => `'r${index}': 'VARCHAR'`).join(', ');
  const options = [
    `auto_detect=false, header=false, skip=${skip}, columns={${names}}`,
    `delim=${literal(dialect.delimiter)}, quote='"', escape=${literal(dialect.quoteEscape)}`,
    `nullstr=[${['', ...missing].map(literal).join(', ')}]`,
    'strict_mode=false, null_padding=true, store_rejects=true, max_line_size=1048576, buffer_size=8388608',
  ].join(', ');
  const source = (isParallel: boolean): string =>
    `FROM read_csv(${literal(path)}, ${options}, parallel=${isParallel})`;
  const values = columns.map((column, index) => `${expressionOf(column, `r${index}`)} AS v${index}`);
  const kept = columns.map((column, index) => {
    const value = `v${index}`;
    const cell = `r${index}`;
    if (column.type !== 'number' && column.type !== 'date') return `${value} AS c${index}`;
    // Treat NaN, infinity and implausibly large values as missing.
    const finite = column.type === 'number' ? `CASE WHEN abs(${value}) < 1e100 THEN ${value} END` : value;
    return `${finite} AS c${index}, CASE WHEN ${value} IS NULL THEN NOT ${isMissingSql(cell)} ELSE false END AS odd${index}`;
  });
  const create = (isParallel: boolean): string =>
    `CREATE OR REPLACE TABLE data AS SELECT ${kept.join(', ')} FROM (SELECT *, ${values.join(', ')} ${source(isParallel)})`;
  try {
    await connection.run(create(true));
  } catch (cause) {
    // Line ends inside of quotes beside short rows are read by one thread only.
    if (!/null_padding|parallel/i.test(String(cause))) throw cause;
    await connection.run(create(false));
  }
}

interface Asked {
  readonly ask: Ask;
  readonly name: string;
  readonly column: Column;
  /** Number of the first row in the file. */
  readonly firstRow: number;
}

async function describeValues(asked: Asked): Promise<Column> {
  const { ask, name, column } = asked;
  const value = column.type === 'date' ? `epoch_ms(${name})::DOUBLE` : name;
  const ranges = column.type === 'date' ? [] : shares.map((share) => rangeAround(column, share));
  const moments = `kahan_sum(${name}) AS total, stddev_samp(${name}) AS sd, skewness(${name}) AS skew,
    ${ranges.map(({ low }, at) => `count_if(${name} < ${low})::DOUBLE AS below${at}`).join(', ')}`;
  const [row] =
    await ask(`SELECT count(*)::DOUBLE AS rows, count(${name})::DOUBLE AS n, min(${value}) AS low, max(${value}) AS high,
    approx_count_distinct(${name})::DOUBLE AS kinds, count_if(odd${name.slice(1)})::DOUBLE AS odd${ranges.length === 0 ? '' : `, ${moments}`} FROM data`);
  const [rows, n, odd] = [row!.rows, row!.n, row!.odd].map(numberOf) as [number, number, number];
  const base = {
    ...column,
    missingCount: rows - n - odd,
    unreadableCount: odd,
    distinctCount: await countDistinct(asked, numberOf(row!.kinds)),
  };
  if (n === 0) return base;
  const range = { min: numberOf(row!.low), max: numberOf(row!.high) };
  if (column.type === 'date') return { ...base, whole: { ...range, statistics: null, outliers: null } };
  const quantiles: number[] = [];
  for (const [at, share] of shares.entries()) {
    const below = numberOf(row![`below${at}`]);
    quantiles.push(await quantileIn(asked, { ...ranges[at]!, place: (n - 1) * share, below }));
  }
  const [q1, median, q3, p95] = quantiles as [number, number, number, number];
  const sum = numberOf(row!.total);
  const statistics = {
    ...range,
    column: column.name,
    count: n,
    missing: rows - n,
    sum,
    mean: sum / n,
    q1,
    median,
    q3,
    p95,
    sd: n < 2 ? null : numberOf(row!.sd),
    skewness: typeof row!.skew === 'number' && Number.isFinite(row!.skew) ? row!.skew : null,
  };
  return { ...base, whole: { ...range, statistics, outliers: await findFarValues(asked, statistics) } };
}

const shares = [0.25, 0.5, 0.75, 0.95] as const;

interface Range {
  readonly low: number;
  readonly high: number;
}

/** A range that contains the quantile of all rows: four standard errors around its rank in the sample. */
function rangeAround(column: Column, share: number): Range {
  const sorted = sortedOf(column.values!);
  const last = sorted.length - 1;
  const error = 4 * Math.sqrt(sorted.length * share * (1 - share)) + 1;
  const at = (place: number): number => sorted[Math.max(0, Math.min(last, Math.round(place)))] ?? 0;
  return { low: at(last * share - error), high: at(last * share + error) };
}

/** The exact quantile: only the few rows around it are sorted. @see Hyndman and Fan 1996, type 7 */
async function quantileIn(
  { ask, name }: Asked,
  { low, high, place, below }: Range & { place: number; below: number },
): Promise<number> {
  const first = Math.floor(place);
  if (first >= below) {
    const near = await ask(
      `SELECT ${name} AS value FROM data WHERE ${name} BETWEEN ${low} AND ${high} ORDER BY ${name} LIMIT 2 OFFSET ${first - below}`,
    );
    const [left, right] = near.map((row) => numberOf(row.value));
    if (left !== undefined && (right !== undefined || place === first)) {
      return left + ((right ?? left) - left) * (place - first);
    }
  }
  // The sample's range missed the quantile, so compute it over all rows.
  const [all] = await ask(
    `SELECT quantile_cont(${name}, ${place} / (SELECT count(${name}) - 1 FROM data)) AS value FROM data`,
  );
  return numberOf(all!.value);
}

/** Applies the outlier rule of the `outliers` agent to all rows. */
async function findFarValues(
  { ask, name, column, firstRow }: Asked,
  told: Pick<ColumnStatistics, 'count' | 'mean' | 'min' | 'max' | 'q1' | 'median' | 'q3'>,
): Promise<ColumnOutliers | null> {
  const { q1, median, q3 } = told;
  const range = q3 - q1;
  if (told.count < valuesMin || range === 0) return null;
  const beyond = (fence: number): string =>
    `(${name} < ${q1 - fence * range} OR ${name} > ${q3 + fence * range})`;
  // This is only a threshold, so an estimate from the sample is enough.
  const mad = medianDeviation(sortedOf(column.values!));
  const far = `(${beyond(farFence)} AND 0.6745 * abs(${name} - ${median}) > ${modifiedZMin * mad})`;
  const [counted] =
    await ask(`SELECT count_if(${beyond(mildFence)})::DOUBLE AS mild, count_if(${far})::DOUBLE AS far,
    avg(${name}) FILTER (NOT ${far}) AS rest FROM data`);
  const count = numberOf(counted!.far);
  const rows =
    count === 0
      ? []
      : await ask(`SELECT rowid::DOUBLE AS row, ${name} AS value FROM data WHERE ${far}
          ORDER BY abs(${name} - ${median}) DESC, rowid LIMIT ${listedMax}`);
  return {
    column: column.name,
    lowFence: Math.max(q1 - farFence * range, told.min),
    highFence: Math.min(q3 + farFence * range, told.max),
    mildCount: numberOf(counted!.mild),
    count,
    outliers: rows.map((row) => {
      const value = numberOf(row.value);
      const modifiedZ = mad === 0 ? null : (0.6745 * (value - median)) / mad;
      return { row: numberOf(row.row) + firstRow, value, modifiedZ };
    }),
    mean: told.mean,
    meanWithout: numberOf(counted!.rest),
  };
}

async function describeTexts({ ask, name, column }: Asked): Promise<Column> {
  const [row] = await ask(
    `SELECT (count(*) - count(${name}))::DOUBLE AS missing, approx_count_distinct(${name})::DOUBLE AS kinds FROM data`,
  );
  const missingCount = numberOf(row!.missing);
  const kinds = numberOf(row!.kinds);
  if (kinds > countedMax) {
    return { ...column, missingCount, distinctCount: await countDistinct({ ask, name }, kinds), top: [] };
  }
  const counts = await ask(
    `SELECT ${name} AS text, count(*)::DOUBLE AS n FROM data WHERE ${name} IS NOT NULL GROUP BY ALL ORDER BY n DESC, text`,
  );
  const top = counts.slice(0, 12).map((count) => ({ text: String(count.text), count: numberOf(count.n) }));
  return { ...column, missingCount, distinctCount: counts.length, top };
}

/**
 * Counts distinct values exactly up to the same limit as for small tables. Above it, returns an estimate that may be
 * off by a few percent.
 */
async function countDistinct({ ask, name }: Pick<Asked, 'ask' | 'name'>, estimate: number): Promise<number> {
  if (estimate > distinctMax * 1.25) return distinctMax;
  const [row] = await ask(`SELECT count(DISTINCT ${name})::DOUBLE AS n FROM data`);
  return Math.min(distinctMax, numberOf(row!.n));
}

function numberOf(value: unknown): number {
  return typeof value === 'number' ? value : Number.NaN;
}
