/** Reads the stored values of a workbook's sheet. A cell that shows 25 % is 0.25. */
import type { CellObject, WorkBook, WorkSheet } from '@e965/xlsx';
import {
  editXmlParts,
  isFormatted,
  joinWideReferences,
  sheetLibrary,
  textOf,
} from '../documents/files/spreadsheet.ts';
import { tableBytesMax } from '../documents/files/table/table.ts';
import { unpack } from '../documents/files/table/unpack.ts';
import { type Dataset, type DatasetInit, isBlank, refuse, UnreadableCell } from './dataset.ts';
import { findHeader, listTableRows } from './frame-table.ts';

/** The library drops an escaped carriage return before a line feed, unless this noncharacter stands between them. */
const returnGuard = '\uFDD0';
const escapedReturn = /(?<!_x005F)_x000D_|&#13;|&#xD;/gi;

export function readWorkbook(name: string, bytes: Uint8Array, init: DatasetInit): Dataset {
  const book = openBook(name, bytes);
  const is1904 = book.Workbook?.WBProps?.date1904 === true;
  const sheets = book.SheetNames.flatMap((sheet) => {
    const records = listRecords(book.Sheets[sheet]!, is1904);
    const isEmpty = records.every((cells) => cells.every(isBlank));
    return isEmpty ? [] : { sheet, records, header: findHeader(records, init.wanted) };
  });

  const fitting = sheets.filter(({ header }) => header.fits);
  if (fitting.length > 1) {
    const names = fitting.map(({ sheet }) => sheet).join(', ');
    refuse(`Several sheets of ${name} fit: ${names}.`, 'Save the one that you mean as a file of its own.');
  }
  const { sheet, records, header } = fitting[0] ?? sheets[0] ?? refuse(`${name} has no cells.`);
  if (sheets.length > 1) init.onNote(`Only the sheet "${sheet}" of ${name} is read.`);

  return { name, unit: 'Row', columns: header.columns, rows: listTableRows(name, records, header, init) };
}

function openBook(name: string, bytes: Uint8Array): WorkBook {
  // The spreadsheet library has no limit on what it unpacks, so check the size first.
  const checked = unpack({ name, bytes }, tableBytesMax);
  if ('refused' in checked) refuse(`${checked.refused}.`);

  try {
    const file = editXmlParts(bytes, (xml) =>
      joinWideReferences(xml).replaceAll(escapedReturn, `$&${returnGuard}`),
    );
    return sheetLibrary().read(file, {
      raw: true,
      dense: true,
      sheetStubs: true,
      cellHTML: false,
      cellNF: true,
    });
  } catch (cause) {
    return refuse(`${name} is no workbook that can be read: ${(cause as Error).message}.`, undefined, cause);
  }
}

function listRecords(sheet: WorkSheet, is1904: boolean): unknown[][] {
  const data: (CellObject[] | undefined)[] = sheet['!data'] ?? [];
  const records = Array.from(data, (cells = []) => Array.from(cells, (cell) => readCell(cell, is1904)));

  // A cell that is merged over several rows belongs to each of them.
  for (const { s: first, e: last } of sheet['!merges'] ?? []) {
    for (const cells of records.slice(first.r + 1, last.r + 1)) cells[first.c] = records[first.r]![first.c];
  }
  return records;
}

function readCell(cell: CellObject | undefined, is1904: boolean): unknown {
  if (cell?.t === 'e') return new UnreadableCell(`has the error ${textOf(cell, is1904)}`);
  if (cell?.v === undefined || cell.t === 'z') {
    return cell?.f === undefined ? undefined : new UnreadableCell('has a formula without a saved result');
  }

  const { v: value } = cell;
  if (typeof value === 'string') return value.replaceAll(`\r${returnGuard}`, '\r');
  if (typeof value === 'boolean') return value;
  if (typeof value !== 'number' || isFormatted(cell)) return textOf(cell, is1904);

  // Larger numbers are written with an exponent, so nobody takes them for ids.
  const isRounded = Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) < 1e21;
  return isRounded ? new UnreadableCell('has a number whose last digits are lost. Store it as text') : value;
}
