/** The cells of a spreadsheet (xlsx, xls, ods) as text in one notation: decimal points, ISO dates. */
import { createRequire } from 'node:module';
import type { CellObject, WorkBook, WorkSheet } from '@e965/xlsx';
import { isCurrency } from './currency.ts';

export interface Sheet {
  readonly records: string[][];
  readonly notes: readonly string[];
}

const require = createRequire(import.meta.url);

/** Loads the spreadsheet library on first use, because it takes 0.1 s and 30 MB. */
export function sheetLibrary(): typeof import('@e965/xlsx') {
  return require('@e965/xlsx');
}

/** Maximum rows read from one sheet. The table is truncated further later, with a note. */
const rowsMax = 1_000_040;

/** Web applications call a page with a table `export.xls`; older offices write spreadsheets as XML. */
const markup = /^\s*(?:<[?!][^>]*>\s*)*<(?:html|head|meta|body|table|(?:ss:)?Workbook|office:document)\b/i;

/** Returns the sheet with the most cells, or `null` when the file is not a spreadsheet. */
export function readSheets(file: Uint8Array | string): Sheet | { readonly refused: string } | null {
  const isText = typeof file === 'string';
  const magic = isText ? '' : Buffer.from(file.subarray(0, 8)).toString('hex');
  const isSheet = isText ? markup.test(file) : /^(?:504b0304|d0cf11e0a1b11ae1)/.test(magic);
  if (!isSheet) return null;
  let book: WorkBook;
  try {
    book = sheetLibrary().read(file, {
      type: isText ? 'string' : 'array',
      // Keep cells raw, because their format is inferred from the whole column.
      raw: true,
      dense: true,
      cellFormula: false,
      cellHTML: false,
      cellNF: true,
    });
  } catch (cause) {
    return {
      refused: `is an office document without a sheet that can be read (${String(cause).slice(0, 120)})`,
    };
  }
  const sheets = book.SheetNames.map((name) => ({
    name,
    records: recordsOf(book.Sheets[name]!, book),
  })).filter(({ records }) => records.length > 0);
  const cellsOf = (records: string[][]): number => records.reduce((sum, row) => sum + row.length, 0);
  const [largest, ...others] = sheets.sort((a, b) => cellsOf(b.records) - cellsOf(a.records));
  if (largest === undefined) return { refused: 'is a spreadsheet without cells' };
  const notes =
    others.length === 0
      ? []
      : [
          `Only the sheet “${largest.name}” was read; there ${others.length === 1 ? 'is' : 'are'} also ${others
            .map(({ name }) => `“${name}”`)
            .slice(0, 5)
            .join(', ')}.`,
        ];
  return { records: largest.records, notes };
}

export function recordsOf(sheet: WorkSheet, book: WorkBook): string[][] {
  const rows: (readonly (CellObject | undefined)[] | undefined)[] = sheet['!data'] ?? [];
  const width = sheet['!ref'] === undefined ? 0 : sheetLibrary().utils.decode_range(sheet['!ref']).e.c + 1;
  const is1904 = book.Workbook?.WBProps?.date1904 === true;
  // Rows without cells are holes in the list.
  const records = Array.from({ length: Math.min(rows.length, rowsMax) }, (_, row) =>
    Array.from({ length: width }, (_cell, column) => textOf(rows[row]?.[column], is1904)),
  );
  // A word merged over several rows is meant for each of them; a number would be counted again.
  for (const { s: first, e: last } of sheet['!merges'] ?? []) {
    const text = records[first.r]?.[first.c] ?? '';
    for (let row = first.r + 1; row <= last.r && row < records.length && /^\D+$/.test(text); row += 1)
      records[row]![first.c] = text;
  }
  return records;
}

function textOf(cell: CellObject | undefined, is1904: boolean): string {
  if (cell === undefined || cell.v === undefined || cell.t === 'z') return '';
  if (cell.t === 'e') return cell.w ?? '#N/A';
  if (cell.t === 'd' && cell.v instanceof Date) return cell.v.toISOString();
  if (cell.t !== 'n' || typeof cell.v !== 'number') return String(cell.v);
  // `00000` shows the zeros of a postal code, `[h]:mm` more than a day.
  if (/^0{2,}$/.test(String(cell.z))) return String(cell.v).padStart(String(cell.z).length, '0');
  if (/^\[h+\]/i.test(String(cell.z))) return durationOf(cell.v);
  return isDateFormat(cell.z) ? dateOf(cell.v, is1904) : `${cell.v} ${currencyOf(cell.z)}`.trim();
}

/** The sign that `[$€-407]#,##0` or `0.00 "zł"` shows beside the number. */
function currencyOf(format: CellObject['z']): string {
  const sign =
    /\[\$([^\]-]+)|"([^"]+)"|([$€£¥])/
      .exec(String(format ?? ''))
      ?.slice(1)
      .join('')
      .trim() ?? '';
  return isCurrency(sign) ? sign : '';
}

function durationOf(days: number): string {
  const seconds = Math.round(days * 86_400);
  const two = (value: number): string => `${Math.floor(value) % 60}`.padStart(2, '0');
  return `${Math.floor(seconds / 3600)}:${two(seconds / 60)}:${two(seconds)}`;
}

/** Days, months or years in a number format, colours and quoted words aside. */
function isDateFormat(format: CellObject['z']): boolean {
  return /[dy]|m(?!\w*[#0])/i.test(String(format ?? '').replace(/"[^"]*"|\[[^\]]*\]|\\.|general/gi, ''));
}

/** Spreadsheets count days from the last of 1899. */
function dateOf(days: number, is1904: boolean): string {
  const ms = Math.round((days - 25_569 + (is1904 ? 1462 : 0)) * 86_400) * 1000;
  if (!(Math.abs(ms) < 8.64e15)) return String(days);
  const text = new Date(ms).toISOString();
  // Less than a day is a time of day.
  if (days < 1) return text.slice(11, 19);
  return text.endsWith('T00:00:00.000Z') ? text.slice(0, 10) : text.slice(0, 19);
}
