/** Word, PowerPoint, OpenDocument and spreadsheets. */
import { recordsOf, sheetLibrary } from '../../files/spreadsheet.ts';
import { type Block, type Skipped, type TextBlock, Unreadable } from './extracted.ts';
import { openDocument, readMarkup, slide, word } from './read-markup.ts';
import { readRows } from './read-text.ts';

/** Less than an A4 page holds in a 12 pt font. */
const usualPage = { lines: 40, lineChars: 80 } as const;

/** The entries of the file's zip container, by name. */
export type OfficeParts = ReadonlyMap<string, () => string>;

/** `undefined` for a zip archive that is not an office document. */
export function readOffice(
  bytes: Uint8Array,
  parts: OfficeParts,
  skipped: Skipped,
): readonly Block[] | undefined {
  const part = (name: string) => parts.get(name)?.() ?? '';
  if (parts.has('word/document.xml')) return readWord(part, skipped);
  if (parts.has('ppt/presentation.xml')) return readSlides(part, skipped);
  if (
    parts.has('xl/workbook.xml') ||
    parts.has('xl/workbook.bin') ||
    /opendocument\.spreadsheet/.test(part('mimetype'))
  ) {
    // Unpacking each part first applies the size limit, which the spreadsheet library lacks.
    for (const [name, read] of parts) if (name !== 'content.xml') read();
    const content = part('content.xml');
    return readSpreadsheet(bytes, skipped, markHiddenSheets(content));
  }
  if (!part('mimetype').includes('opendocument')) return undefined;
  if (part('META-INF/manifest.xml').includes('encryption-data')) throw new Unreadable('is encrypted');
  const pageCount = /meta:page-count="(\d+)"/.exec(part('meta.xml'))?.[1];
  const content = part('content.xml');
  const dialect = openDocument(findHiddenStyles(part('styles.xml') + content));
  return keepReliablePages(readMarkup(content, dialect, skipped), pageCount);
}

function readWord(part: (name: string) => string, skipped: Skipped): readonly TextBlock[] {
  const styles = part('word/styles.xml');
  const dialect = word(
    findStyles(styles, 'w:style', /<w:name w:val="(heading \d|title)"/i),
    findStyles(styles, 'w:style', /<w:vanish( w:val="(1|true|on)")?\s*\/>/),
  );
  const pageCount = /<Pages>(\d+)</.exec(part('docProps/app.xml'))?.[1];
  const body = part('word/document.xml');
  // Only Word records where its pages ended. Other programs leave just the breaks that the author typed.
  const marked = body.includes(`<${dialect.pageBreak}`)
    ? body
    : body.replaceAll(/<w:br w:type="page"\s*\/>/g, `<${dialect.pageBreak}/>`);
  const notes = ['footnotes', 'endnotes'].flatMap((name) =>
    readMarkup(part(`word/${name}.xml`), dialect, skipped),
  );
  const blocks = readMarkup(marked, dialect, skipped);
  const isCountable = pageCount === undefined && !/<w:(drawing|pict)\b/.test(body) && fitsTypedPages(blocks);
  return [
    ...(isCountable ? blocks : keepReliablePages(blocks, pageCount)),
    ...notes.map(({ text }) => ({ text })),
  ];
}

/** Whether the author typed page breaks, and the text between any two of them is too short to overflow a page. */
function fitsTypedPages(blocks: readonly TextBlock[]): boolean {
  const pages = [...Map.groupBy(blocks, ({ page }) => page).values()];
  const countLines = (page: readonly TextBlock[]) =>
    page.reduce((sum, { text }) => sum + 1 + Math.ceil(text.length / usualPage.lineChars), 0);
  return pages.length > 1 && pages.every((page) => countLines(page) <= usualPage.lines);
}

/** A word processor's file has no fixed pages. They are cited only if the count matches the one that the file states. */
function keepReliablePages(
  blocks: readonly TextBlock[],
  pageCount: string | undefined,
): readonly TextBlock[] {
  return blocks.at(-1)?.page === Number(pageCount) ? blocks : blocks.map(({ page: _, ...block }) => block);
}

function readSlides(part: (name: string) => string, skipped: Skipped): readonly TextBlock[] {
  const relations = part('ppt/_rels/presentation.xml.rels').match(/<Relationship [^<>]*>/g) ?? [];
  const targets = new Map(
    relations.map((one) => [/ Id="([^"]+)"/.exec(one)?.[1], /slides\/[^"/]+\.xml/.exec(one)?.[0]]),
  );
  return [...part('ppt/presentation.xml').matchAll(/<p:sldId [^<>]*r:id="([^"]+)"/g)].flatMap(
    ([, id], at) => {
      const markup = part(`ppt/${targets.get(id)}`);
      if (skipped === undefined || !/<p:sld\s[^<>]*\bshow="(0|false)"/.test(markup))
        return readMarkup(markup, slide, skipped).map((block) => ({ ...block, page: at + 1 }));
      skipped.add(`slide ${at + 1}`);
      return [];
    },
  );
}

/** The names of the OpenDocument styles that hide a sheet, a slide or text. */
function findHiddenStyles(xml: string): ReadonlySet<string> {
  const hiding = /(table:display="false"|presentation:visibility="hidden"|text:display="none")/;
  return findStyles(xml, 'style:style', hiding);
}

/** Returns the names of the style elements that contain `property`. Splitting first keeps the time linear. */
function findStyles(xml: string, element: string, property: RegExp): ReadonlySet<string> {
  const names = xml.split(new RegExp(`<${element}(?=\\s)`)).flatMap((piece) => {
    const end = piece.indexOf(`</${element}>`);
    const style = piece.slice(0, Math.max(0, end));
    return (property.test(style) && /\s(?:w:styleId|style:name)="([^"]+)"/.exec(style)?.[1]) || [];
  });
  return new Set(names);
}

/** The spreadsheet library does not report which sheets of an OpenDocument file are hidden. */
function markHiddenSheets(content: string): readonly boolean[] {
  const styles = findHiddenStyles(content);
  // The library leaves out a sheet whose element closes itself.
  return (content.match(/<table:table\s[^<>]*>/g) ?? [])
    .filter((tag) => !tag.endsWith('/>'))
    .map((tag) => styles.has(/table:style-name="([^"]+)"/.exec(tag)?.[1] ?? ''));
}

/** `hiddenSheets` marks further sheets as hidden, by position. */
export function readSpreadsheet(
  bytes: Uint8Array,
  skipped: Skipped,
  hiddenSheets: readonly boolean[] = [],
): readonly Block[] {
  // The library reports hidden rows and columns only together with the styles.
  const cellStyles = skipped !== undefined;
  const book = sheetLibrary().read(bytes, {
    dense: true,
    cellFormula: false,
    cellHTML: false,
    cellNF: true,
    cellStyles,
  });
  return book.SheetNames.flatMap((name, at) => {
    const sheet = book.Sheets[name]!;
    if (skipped !== undefined && (book.Workbook?.Sheets?.[at]?.Hidden || hiddenSheets[at])) {
      skipped.add(`sheet “${name}”`);
      return [];
    }
    // With the styles, the library also returns formatted empty cells, which may reach the last row of the sheet.
    const data = sheet['!data'] ?? [];
    data.length = data.findLastIndex((cells) => cells?.some((cell) => cell?.v !== undefined)) + 1;
    const rows = recordsOf(sheet, book).map((texts, row) => {
      const cells = texts.flatMap((text, column) => {
        const isRowHidden = sheet['!rows']?.[row]?.hidden;
        if (skipped !== undefined && (isRowHidden || sheet['!cols']?.[column]?.hidden)) {
          if (text !== '') skipped.add(`${isRowHidden ? 'rows' : 'columns'} of “${name}”`);
          return [];
        }
        // A cell that shows 15% holds 0.15.
        const cell = sheet['!data']?.[row]?.[column];
        return cell?.t === 'n' && cell.w?.includes('%') ? cell.w : text;
      });
      return cells.slice(0, cells.findLastIndex((cell) => cell !== '') + 1).join(' | ');
    });
    return [{ text: name, level: 1, isLabel: true }, ...readRows(rows)];
  });
}
