/** Spreadsheets, through SheetJS. */

import type { CellObject, WorkBook, WorkSheet } from '@e965/xlsx';
import {
  editXmlParts,
  joinWideReferences,
  markHiddenSheets,
  recordsOf,
  sheetLibrary,
} from '../../../files/spreadsheet.ts';
import { findStruckCells, type StruckCells } from '../../../files/struck-cells.ts';
import { type Block, type Content, type Reading, skipHidden } from '../extracted.ts';
import { labelled, linesOf } from '../flow.ts';
import { findAll, parseMarkup, textOf } from '../markup.ts';
import { readMetadataDate } from '../metadata-date.ts';
import { readHtml } from '../read-html.ts';
import { arrangeRows, type GridRow } from '../table.ts';
import type { Package } from './package.ts';
import { readDrawing } from './read-drawing.ts';

/** Bounds the search for merged cells in a row. */
const spannedColumnsMax = 1_000;

/** `parts` is the container of a zipped format. */
export function readSpreadsheet(bytes: Uint8Array, reading: Reading, parts?: Package): Content {
  // Unpacking each part first applies the size limit, which the library lacks.
  const texts = new Map(parts?.names.map((name) => [name, parts.bytes(name)]));
  const book = sheetLibrary().read(editXmlParts(bytes, joinWideReferences), {
    dense: true,
    cellFormula: false,
    cellHTML: [...texts.values()].some((part) => part.includes('<vertAlign') || part.includes('<strike')),
    cellNF: true,
    // The library reports hidden rows and columns only together with the styles.
    cellStyles: reading.skipped !== undefined,
  });
  const content = texts.get('content.xml')?.toString() ?? '';
  if (/<draw:(frame|custom-shape)/.test(content)) reading.pictures.add('drawings');
  const hidden = markHiddenSheets(content);
  const struck = findStruckCells((name) => texts.get(name)?.toString() ?? '');
  const paths = listSheetPaths(texts.has('xl/workbook.xml') ? parts : undefined);
  const blocks = book.SheetNames.flatMap((name, at): Block[] => {
    if ((book.Workbook?.Sheets?.[at]?.Hidden || hidden[at]) && skipHidden(reading, `sheet “${name}”`)) {
      return [];
    }
    const path = paths[at] ?? '';
    const around =
      parts === undefined ? [] : readAroundCells(texts.get(path)?.toString() ?? '', path, parts, reading);
    const sheet = book.Sheets[name];
    const cells =
      sheet === undefined || sheet['!type'] === 'chart'
        ? []
        : readCells(sheet, name, book, reading, struck[at]);
    return [{ text: name, level: 1, isLabel: true }, ...cells, ...around];
  });
  const metadata = parts?.metadata() ?? {
    date: readMetadataDate(new Date(book.Props?.ModifiedDate ?? '').toJSON()),
  };
  return { ...metadata, blocks };
}

function readCells(
  sheet: WorkSheet,
  name: string,
  book: WorkBook,
  reading: Reading,
  struck?: StruckCells,
): Block[] {
  // With the styles, the library also returns formatted empty cells, which may reach the last row of the sheet.
  const data = sheet['!data'] ?? [];
  data.length = data.findLastIndex((cells) => cells?.some((cell) => cell?.v !== undefined || cell?.c)) + 1;
  const comments: Block[] = [];
  const merges = Map.groupBy(sheet['!merges'] ?? [], ({ s }) => s.r);
  const records = recordsOf(sheet, book);
  if (records.length < data.length) reading.missed.add(`the rows of “${name}” after row ${records.length}`);
  const rows = records.map((texts, row): GridRow => {
    const cells: string[] = [];
    const spanned = new Set<number>();
    const isRowHidden = sheet['!rows']?.[row]?.hidden;
    if (isRowHidden && texts.some(Boolean)) reading.skippedRowCount = (reading.skippedRowCount ?? 0) + 1;
    for (const [column, text] of texts.entries()) {
      if (reading.skipped !== undefined && (isRowHidden || sheet['!cols']?.[column]?.hidden)) {
        if (text !== '') skipHidden(reading, `${isRowHidden ? 'rows' : 'columns'} of “${name}”`);
        continue;
      }
      const cell = data[row]?.[column];
      if (column < spannedColumnsMax && merges.get(row)?.some(({ s, e }) => column > s.c && column <= e.c)) {
        spanned.add(cells.length);
      }
      for (const { t } of cell?.c ?? []) {
        comments.push({
          line: row + 1,
          text: `Comment on ${sheetLibrary().utils.encode_cell({ r: row, c: column })}: ${t}`,
        });
      }
      const written = writeCell(cell, text, reading);
      // A cell with several fonts has its marks already.
      const isStruck = written !== '' && !written.includes('~~') && struck?.get(row)?.includes(column);
      cells.push(isStruck ? `~~${written}~~` : written);
    }
    return { cells: cells.slice(0, cells.findLastIndex((cell) => cell !== '') + 1), spanned, line: row + 1 };
  });
  return [...arrangeRows(rows), ...comments];
}

/** A number keeps its stored digits, unless its format changes its meaning: `15%`, `12 kg`, `007-123`. */
function writeCell(cell: CellObject | undefined, text: string, reading: Reading): string {
  if (cell?.t === 's' && /<s(u[bp])?>/.test(cell.h ?? '')) {
    return linesOf(readHtml(cell.h!, reading).blocks).join(' ');
  }
  if (cell?.t !== 'n' || !text.startsWith(String(cell.v))) return text;
  const shown = cell.w?.trim() ?? '';
  const hasUnit = /\p{L}|[%°]/u.test(shown.replace(/E[+-]\d/, '')) && text === String(cell.v);
  if (shown.includes('%') || hasUnit || /\d[-/]\d|\d:\d\d/.test(shown)) return shown;
  // Spreadsheets show 15 digits, which hides the error of binary fractions.
  return text.replace(String(cell.v), String(Number(Number(cell.v).toPrecision(15))));
}

function listSheetPaths(parts: Package | undefined): (string | undefined)[] {
  const relations = parts?.relations('xl/workbook.xml');
  return findAll(parts?.xml('xl/workbook.xml'), 'sheet', 'x:sheet').map(
    ({ attributes }) => relations?.get(attributes['r:id'])?.path,
  );
}

/** Text boxes, charts, and the header and footer of the printed page. */
function readAroundCells(xml: string, path: string, parts: Package, reading: Reading): Block[] {
  if (/<\/f>(<v ?\/>|<v><\/v>)?<\/c>/.test(xml.replaceAll(/ t="str"[^>]*><f[^<]*<\/f>/g, ''))) {
    reading.missed.add('formulas without a saved result');
  }
  const tail = parseMarkup(xml.slice(xml.lastIndexOf('sheetData')));
  if (findAll(tail, 'oleObject').length > 0) reading.missed.add('embedded objects');
  const margins = ['Header', 'Footer'].flatMap((kind) => {
    // Codes such as `&C` and `&"Arial"` set the position and the font.
    const coded = findAll(tail, `odd${kind}`, `first${kind}`).map(textOf).join(' ');
    const text = coded
      .replaceAll(/&(&|"[^"]*"|K\w{6}|\d+|\w)/g, (_, code) => (code === '&' ? '&' : ' '))
      .replaceAll(/\s+/g, ' ')
      .trim();
    return text === '' || (/&P/.test(coded) && text.length < 8)
      ? []
      : labelled(`Page ${kind.toLowerCase()}:`, [{ text }]);
  });
  const drawings = [...parts.relations(path).values()].filter(({ type }) => type === 'drawing');
  return [
    ...drawings.flatMap((drawing) =>
      readDrawing(parts.xml(drawing.path), { parts, relations: parts.relations(drawing.path), reading }),
    ),
    ...margins,
  ];
}
