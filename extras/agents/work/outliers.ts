/**
 * Values far from the rest. A value is called an outlier when it lies beyond three interquartile ranges of the
 * quartiles (Tukey 1977, "far out") and its modified z-score is above 3.5 (Iglewicz and Hoaglin 1993): two rules
 * that must agree, so that a skewed but normal column does not fill the report.
 */

import { meanOf, medianDeviation, quantileOf, sortedOf } from '../../../analysis/statistics.ts';
import type { ColumnOutliers, Outlier } from '../../../apps/documents/files/table/column-figures.ts';
import type { Table } from '../../../apps/documents/files/table/table.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { isTabular, judgeDomain } from './judge.ts';
import { figure, plain, tableOf } from './markdown.ts';
import {
  finding,
  type NumberColumn,
  numberColumns,
  readOnce,
  type TablePart,
  workOnTables,
} from './table-work.ts';
import type { Concern, ReceivedContribution, WorkInput, WorkModule } from './work.ts';

export const farFence = 3;
export const mildFence = 1.5;
export const modifiedZMin = 3.5;
export const listedMax = 20;
/** The minimum number of values for meaningful quartiles. */
export const valuesMin = 8;
/** If more than this share of a column's values are extreme, the column has a long tail instead of outliers. */
const shareMax = 0.05;
/** In a nearly constant column, the other values count as outliers if they make up at most this share. */
const rareShareMax = 0.01;

export const outliers: WorkModule = {
  name: 'outliers',
  kind: 'outliers',
  capability:
    'Find outliers and anomalies in numeric columns by robust rules (IQR and MAD), naming the rows.',
  tags: ['outliers', 'anomalies', 'data', 'csv'],
  buildsOn: [],
  judge: (intent, attachments, similarity) => judgeDomain(domain, { intent, attachments, similarity }),
  work: (input) =>
    workOnTables(input, { kind: 'outliers', title: 'Values far from the rest', each: outliersOfTable }),
  reviews: ['statistics'],
  review: reviewMeans,
};

const domain = {
  phrases: [
    'what stands out in this data',
    'find outliers, anomalies and unusual values in a table',
    'which rows look wrong or suspicious',
    'detect errors and odd values in a dataset',
    'analyse this spreadsheet and write a report',
  ],
  offer: 'I find the values that lie far from the rest, and their rows',
  fits: isTabular,
};

/** The outliers of one column, or `null` when there are too few values or no spread. */
export function findOutliers(
  name: string,
  values: Float64Array,
  rowNumbers: ArrayLike<number>,
): ColumnOutliers | null {
  const sorted = sortedOf(values);
  if (sorted.length < valuesMin) return null;
  const q1 = quantileOf(sorted, 0.25);
  const median = quantileOf(sorted, 0.5);
  const q3 = quantileOf(sorted, 0.75);
  const range = q3 - q1;
  const mad = medianDeviation(sorted);
  const isBeyond = (value: number, fence: number): boolean =>
    value < q1 - fence * range || value > q3 + fence * range;
  const found: Outlier[] = [];
  let mildCount = 0;
  if (range === 0 && !isRareBeside(sorted, median)) return null;
  const kept: number[] = [];
  values.forEach((value, row) => {
    if (Number.isNaN(value)) return;
    const z = mad === 0 ? null : (0.6745 * (value - median)) / mad;
    if (isBeyond(value, mildFence)) mildCount += 1;
    if (isBeyond(value, farFence) && (z === null || Math.abs(z) > modifiedZMin)) {
      found.push({ row: rowNumbers[row]!, value, modifiedZ: z });
    } else kept.push(value);
  });
  const distance = (each: Outlier): number => Math.abs(each.value - median);
  return {
    column: name,
    // Clamp the fences to the range of the data.
    lowFence: Math.max(q1 - farFence * range, sorted[0]!),
    highFence: Math.min(q3 + farFence * range, sorted.at(-1)!),
    mildCount,
    count: found.length,
    outliers: found.sort((a, b) => distance(b) - distance(a) || a.row - b.row).slice(0, listedMax),
    mean: meanOf(sorted),
    meanWithout: meanOf(kept),
  };
}

/** Finds a column's outliers over all rows, even if only a sample is in memory. */
export function outliersIn(table: Table, column: NumberColumn): ColumnOutliers | null {
  return column.whole === undefined
    ? findOutliers(column.name, column.values, table.rowNumbers)
    : column.whole.outliers;
}

/** Nearly all values are equal: the few others stand out, whatever their distance. */
function isRareBeside(sorted: Float64Array, median: number): boolean {
  const others = sorted.filter((value) => value !== median).length;
  return others > 0 && others / sorted.length <= rareShareMax;
}

function outliersOfTable(table: Table): TablePart {
  const looked = numberColumns(table).flatMap((column) => outliersIn(table, column) ?? []);
  const found = looked.filter((each) => each.count > 0);
  const rule = `Rule: beyond ${farFence} interquartile ranges of the quartiles and modified z-score above ${modifiedZMin}. Row numbers count the header.`;
  const body =
    found.length === 0
      ? `No outliers in ${countOf(looked.length, 'number column')}.`
      : tableOf(
          ['column', 'outliers', 'beyond 1.5 IQR', 'usual range', 'farthest (row: value)'],
          found.map((each) => [
            plain(each.column),
            `${each.count}`,
            `${each.mildCount}`,
            `${figure(each.lowFence)} … ${figure(each.highFence)}`,
            each.outliers
              .slice(0, 5)
              .map((outlier) => `${outlier.row}: ${figure(outlier.value)}`)
              .join('; '),
          ]),
        );
  return {
    markdown: `${body}\n\n${rule}`,
    findings: found.map((each) => outlierFinding(each, table.rowCount)),
    data: { columns: looked, isEmpty: found.length === 0 },
  };
}

function outlierFinding(each: ColumnOutliers, rowCount: number): ReturnType<typeof finding> {
  const name = plain(each.column);
  if (each.count / rowCount > shareMax) {
    return finding(
      `${name} has a long tail: ${each.count} values lie beyond ${figure(each.lowFence)} … ${figure(each.highFence)}.`,
      0.4,
      [each.column],
    );
  }
  const first = each.outliers[0]!;
  const others = each.count > 1 ? ` and ${countOf(each.count - 1, 'more value')}` : '';
  return finding(
    `${name}: ${figure(first.value)} in row ${first.row}${others} ${each.count > 1 ? 'lie' : 'lies'} far outside the usual ${figure(each.lowFence)} … ${figure(each.highFence)}.`,
    0.6 + Math.min(0.35, Math.abs(first.modifiedZ ?? 10) / 100),
    [each.column],
    each.outliers.map((outlier) => outlier.row),
  );
}

/** The relative shift of a mean by outliers at which this agent raises a concern. */
const pullNotable = 0.05;

/** Columns for which both means are given already. */
function correctedColumns(contribution: ReceivedContribution): Set<string> {
  const tables = (contribution.data.tables ?? []) as readonly {
    columns?: readonly { column?: string; meanWithoutFlagged?: number }[];
  }[];
  const columns = tables.flatMap((table) => (Array.isArray(table.columns) ? table.columns : []));
  return new Set(
    columns.filter((each) => each.meanWithoutFlagged !== undefined).map((each) => String(each.column)),
  );
}

/** Raises a concern about a published mean that a few outliers dominate. */
function reviewMeans(contribution: ReceivedContribution, input: WorkInput): Concern | null {
  if (contribution.kind !== 'statistics') return null;
  const corrected = correctedColumns(contribution);
  const pulled = input.attachments.flatMap((file) => {
    const reading = readOnce(file, input.intent);
    if ('refused' in reading) return [];
    const { table } = reading;
    return numberColumns(table)
      .map((column) => outliersIn(table, column))
      .filter((found) => found !== null && isPulled(found) && !corrected.has(found.column))
      .map((found) => ({ table: table.name, found: found! }));
  });
  if (pulled.length === 0) return null;
  const told = pulled.map(
    ({ found }) =>
      `the mean of ${plain(found.column)} (${figure(found.mean)}) rests on ${countOf(found.count, 'outlier')}; without, it is ${figure(found.meanWithout)}`,
  );
  return {
    about: contribution.id,
    from: 'outliers',
    text: `${told.join('; ')}. Give both means, or the median.`.replace(/^t/, 'T'),
    data: {
      flagged: pulled.map(({ table, found }) => ({
        table,
        column: found.column,
        rows: found.outliers.map((outlier) => outlier.row),
      })),
    },
  };
}

function isPulled(found: ColumnOutliers): boolean {
  const pull = Math.abs(found.mean - found.meanWithout) / Math.max(Math.abs(found.meanWithout), 1e-12);
  return found.count > 0 && found.count <= listedMax && pull >= pullNotable;
}
