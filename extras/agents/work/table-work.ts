/** Shared logic of the data agents: run over each attached table, reject other files, and combine the results. */

import { createHash } from 'node:crypto';
import type { Column } from '../../../apps/documents/files/table/column.ts';
import { readCorrections } from '../../../apps/documents/files/table/corrections.ts';
import { readTable, type Table, type TableReading } from '../../../apps/documents/files/table/table.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import { factOf, isTabular } from './judge.ts';
import { plain } from './markdown.ts';
import {
  type Finding,
  finish,
  type GivenFile,
  type OutputFile,
  type WorkedPart,
  type WorkInput,
} from './work.ts';

export interface TablePart {
  readonly markdown: string;
  readonly findings: readonly Finding[];
  /** Includes `isEmpty` if there is nothing to report. */
  readonly data: Readonly<Record<string, unknown>>;
  readonly files?: readonly OutputFile[];
}

/** The maximum number of tables analysed per request. Further ones are only named. */
const tablesMax = 4;
/** The maximum number of numeric columns that are compared pairwise (780 pairs). */
const comparedMax = 40;

/** Work on every table among the attachments; the contribution names each file it could not read. */
export function workOnTables(
  input: WorkInput,
  told: {
    kind: string;
    title: string;
    /** Looks at no more than {@link comparedMax} number columns. */
    compares?: boolean;
    each: (table: Table) => TablePart;
  },
): WorkedPart {
  const parts: TablePart[] = [];
  const sections: string[] = [];
  const tables: Record<string, unknown>[] = [];
  const files = input.attachments.filter((file) => isTabular(factOf(file)));
  for (const file of files.slice(0, tablesMax)) {
    const reading = readOnce(file, input.intent);
    if ('refused' in reading) {
      sections.push(`${plain(reading.refused, 300)}.`);
      tables.push({ table: file.name, refused: reading.refused });
      continue;
    }
    const part = told.each(reading.table);
    const numberCount = numberColumns(reading.table).length;
    const { sampleCount, rowCount } = reading.table;
    const left =
      told.compares === true && numberCount > comparedMax
        ? `\n\nOnly the first ${comparedMax} of ${numberCount} number columns were compared.`
        : '';
    const sampled =
      told.compares === true && sampleCount !== undefined
        ? `\n\nFrom ${sampleCount} rows spread evenly over the ${rowCount} of the table.`
        : '';
    parts.push(part);
    const body = part.markdown + left + sampled;
    sections.push(
      files.length > 1
        ? `### ${plain(file.name)}

${body}`
        : body,
    );
    tables.push({ table: file.name, ...part.data });
  }
  if (files.length > tablesMax) {
    sections.push(`Only the first ${tablesMax} of ${files.length} tables were read.`);
  }
  if (files.length === 0) sections.push('No table was attached.');
  return finish({
    kind: told.kind,
    title: told.title,
    markdown: `${sections.join('\n\n')}\n`,
    data: { findings: parts.flatMap((part) => part.findings), tables },
    files: parts.flatMap((part) => part.files ?? []),
  });
}

/** A number column with its values. */
export type NumberColumn = Column & { readonly values: Float64Array };

export function numberColumns(table: Table): NumberColumn[] {
  return table.columns.filter(
    (column): column is NumberColumn => column.type === 'number' && column.values !== null,
  );
}

/** The number columns that are compared with each other or with everything else. */
export function comparedColumns(table: Table): NumberColumn[] {
  return numberColumns(table)
    .filter((column) => !isCounter(column, table.rowCount))
    .slice(0, comparedMax);
}

/**
 * The minimum number of rows for treating a column as a counter. In a shorter table, such as hours 1 to 24, it may be
 * the subject.
 */
const counterRowsMin = 50;

/** Whether a column holds consecutive serial numbers. They correlate with every date and have no meaningful sum. */
function isCounter({ values }: NumberColumn, rowCount: number): boolean {
  const [first = 0] = values;
  const range = values.at(-1)! - first;
  const isRising = values.every(
    (value, row) => Number.isInteger(value) && (row === 0 || value > values[row - 1]!),
  );
  return rowCount >= counterRowsMin && isRising && range < rowCount * 2;
}

/** A cache of parsed small tables, oldest first. The agents of one process read the same file repeatedly. */
const readings = new Map<string, TableReading>();
const readingsMax = 16;
const smallBytesMax = 512 * 1024;

/** Parses an attached table, applying the question's format hints. */
export function readOnce(file: GivenFile, question: string): TableReading {
  if (file.reading !== undefined) return file.reading;
  const told = readCorrections(question);
  if (file.bytes.length > smallBytesMax) return readTable(file, told);
  const key = `${file.name}\n${JSON.stringify(told)}\n${createHash('sha256').update(file.bytes).digest('hex')}`;
  const reading = readings.get(key) ?? readTable(file, told);
  readings.delete(key);
  readings.set(key, reading);
  evictOldest(readings, readingsMax);
  return reading;
}

/** A finding without rows. */
export function finding(
  text: string,
  weight: number,
  columns: readonly string[] = [],
  rows: readonly number[] = [],
): Finding {
  return {
    text,
    weight: Math.round(Math.max(0, Math.min(1, weight)) * 100) / 100,
    columns,
    rows: rows.slice(0, 20),
  };
}
