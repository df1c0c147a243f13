/** Recognises exported rows in a text. No mask applies to them, and their columns may have any name or none. */
import { hash } from 'node:crypto';
import { normalizeField } from '../../masking/masker/fields.ts';

/** The normalised column names of a table that has a mask. */
export interface Header {
  readonly columns: readonly string[];
  readonly masked: readonly string[];
}

export const proseName = /\.(?:mdx?|markdown|rst|org|adoc|tex|txt|x?html?)$/i;

const rowForms = {
  grid: /[|│┃║]|\S\t/,
  aligned: /[^\s.!?:*-] {2,}\S|^ *--+ +--/,
  separated: /[^\s\d][,;]\S|\S[,;](?!\d{3}\b)\S/,
  quoted: /["'], ["'\d]|" "/,
  markup: /<(?:t[dh]|row|field)\b|\\\\$/i,
  named: /^\s*[\p{L}\d_-]+ = |["']: ?["'\d]/u,
  statement: /\bINSERT INTO\b/i,
};
const rowPatterns = Object.values(rowForms);
const label = /^[\s*-]{0,40}([\p{L}\d_ -]{1,64})\**:/u;
const cellBorder = /[|│┃║,;&\t]| {2}/;

/** A line that begins with one of the normalised `columns` and a colon counts too. */
export function isRow(line: string, columns: readonly string[]): boolean {
  const name = label.exec(line)?.[1];
  if (name !== undefined && columns.includes(normalizeField(name))) return true;
  return rowPatterns.some((pattern) => pattern.test(line));
}

/** Identifies each run of rows by its first line, so that a known table may grow. */
export function identifyTables(text: string, headers: readonly Header[]): string[] {
  const columns = headers.flatMap((header) => header.columns);
  const lines = text.split(/\r\n?|\n/);
  const areRows = lines.map((line) => isRow(line, columns));
  const starts = lines.filter((_, at) => areRows[at] && !areRows[at - 1]);
  return [...new Set(starts)].map((line) => hash('sha256', line).slice(0, 16));
}

/** Also finds a header in which some columns are renamed or left out. */
export function hasHeader(text: string, headers: readonly Header[]): boolean {
  const lines = text
    .replaceAll(/<\/t[dh]>\s*(?=<t[dh])/gi, '|')
    .replaceAll(/<\/tr>/gi, '\n')
    .replaceAll(/<[^<>\n]*>/g, '')
    .split('\n');

  return lines.some((line) => {
    const cells = line.split(cellBorder).map(normalizeField).filter(Boolean);
    return headers.some((header) => isHeader(cells, header));
  });
}

function isHeader(cells: readonly string[], { columns, masked }: Header): boolean {
  if (cells.join('_') === columns.join('_')) return true;
  const known = columns.filter((column) => cells.includes(column));
  if (known.length < 2 || known.length <= cells.length / 2) return false;
  return cells.length >= columns.length || masked.some((column) => known.includes(column));
}
