/** Finds the cells of an xlsx or ods file whose font is struck out, which the spreadsheet library does not report. */
import { posix } from 'node:path';

/** The columns of the struck-out cells, by row. Both count from 0. */
export type StruckCells = ReadonlyMap<number, readonly number[]>;

/** Bounds a repeated row or cell of an OpenDocument file. */
const repeatsMax = 1_000;

/** One entry for each sheet, or none if nothing is struck out. */
export function findStruckCells(read: (name: string) => string): readonly StruckCells[] {
  const content = read('content.xml');
  return content === '' ? findInWorkbook(read) : findInOpenDocument(content);
}

/** The text from each start tag of this name to the next. A sheet is too large for a tree. */
const splitAt = (xml: string, name: string) =>
  xml.split(new RegExp(`<(?:\\w+:)?${name}(?=[\\s/>])`)).slice(1);
const inside = (xml: string, name: string) => splitAt(xml, name)[0]?.split(`${name}>`)[0] ?? '';
const attributeOf = (element: string, name: string) =>
  new RegExp(`^[^>]*?\\s(?:\\w+:)?${name}=["']([^"']*)`).exec(element)?.[1];

function findInWorkbook(read: (name: string) => string): readonly StruckCells[] {
  const styles = read('xl/styles.xml');
  const fonts = splitAt(inside(styles, 'fonts'), 'font').map((font) =>
    splitAt(font, 'strike').some((strike) => !/^(0|false)$/.test(attributeOf(strike, 'val') ?? '')),
  );
  const formats = splitAt(inside(styles, 'cellXfs'), 'xf').map(
    (cellFormat) => fonts[Number(attributeOf(cellFormat, 'fontId'))],
  );
  if (!formats.includes(true)) return [];
  const relations = splitAt(read('xl/_rels/workbook.xml.rels'), 'Relationship');
  const paths = new Map(
    relations.map((relation) => [attributeOf(relation, 'Id'), attributeOf(relation, 'Target')]),
  );
  return splitAt(read('xl/workbook.xml'), 'sheet').map((sheet) => {
    const xml = read(posix.resolve('/xl', paths.get(attributeOf(sheet, 'id')) ?? '').slice(1));
    const struck = new Map<number, number[]>();
    // Finds each cell's tag with the number of its style, as in `<c r="A1" s="3">`.
    for (const [tag, style] of xml.matchAll(/<(?:\w+:)?c(?=\s)[^<>]*?\ss=["'](\d+)[^<>]*/g)) {
      if (!formats[Number(style)]) continue;
      const [, letters = '', number] = /\sr=["']([A-Z]+)(\d+)/.exec(tag) ?? [];
      const columns = struck.get(Number(number) - 1) ?? [];
      columns.push([...letters].reduce((sum, letter) => 26 * sum + letter.charCodeAt(0) - 64, 0) - 1);
      struck.set(Number(number) - 1, columns);
    }
    return struck;
  });
}

function findInOpenDocument(content: string): readonly StruckCells[] {
  const styles = splitAt(inside(content, 'automatic-styles'), 'style')
    .filter((style) => /text-line-through-style=["'](?!none)/.test(style))
    .map((style) => attributeOf(style, 'name'));
  if (styles.length === 0) return [];
  const countOf = (element: string, what: string) =>
    Number(attributeOf(element, `number-${what}-repeated`) ?? 1);
  const expand = (elements: readonly string[]) =>
    elements.flatMap((element) =>
      Array.from({ length: Math.min(repeatsMax, countOf(element, 'columns')) }, () => element),
    );
  // The library leaves out a sheet whose element closes itself.
  const tables = splitAt(content, 'table').filter((table) => !/^[^>]*\/>/.test(table));
  return tables.map((table) => {
    const defaults = expand(splitAt(table, 'table-column').slice(0, repeatsMax)).map((column) =>
      attributeOf(column, 'default-cell-style-name'),
    );
    const struck = new Map<number, number[]>();
    let next = 0;
    for (const row of splitAt(table, 'table-row')) {
      const cells = splitAt(row, '(?:covered-)?table-cell');
      const filled = expand(cells.slice(0, cells.findLastIndex((cell) => cell.includes('<text:p')) + 1));
      const columns = filled.flatMap((cell, at) =>
        styles.includes(attributeOf(cell, 'style-name') ?? defaults[at] ?? '') ? at : [],
      );
      const count = countOf(row, 'rows');
      for (let at = 0; columns.length > 0 && at < Math.min(repeatsMax, count); at += 1) {
        struck.set(next + at, columns);
      }
      next += count;
    }
    return struck;
  });
}
