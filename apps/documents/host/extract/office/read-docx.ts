/** Word documents. @see ECMA-376 part 1, 17 */
import { posix } from 'node:path';
import { type Block, type Content, type Entry, type Reading, skipHidden } from '../extracted.ts';
import { appendMargins, Flow, type Format, labelled, linesOf, withPage } from '../flow.ts';
import { childOf, type Element, elementsOf, findAll, textOf } from '../markup.ts';
import { writeCheckbox, writeSymbols } from '../notation.ts';
import { buildTable, type Cell } from '../table.ts';
import { writeFormula } from './formula.ts';
import { formatNumber } from './numbering.ts';
import type { Package } from './package.ts';
import { readDrawing } from './read-drawing.ts';
import { isOn, valueAt, WordStyles } from './word-styles.ts';

/** Less than an A4 page holds in a 12 pt font. */
const usualPage = { lines: 40, lineChars: 80 } as const;
/** Deleted text, field codes, properties, and the second copy of a drawing. */
const invisible = /^(w:(del|moveFrom|instrText|\w+Pr|rt)|mc:Fallback)$/;
const signs: Readonly<Record<string, string>> = {
  'w:tab': '\t',
  'w:ptab': '\t',
  'w:br': '\n',
  'w:cr': '\n',
  'w:noBreakHyphen': '-',
};
const noteFormats = { footnote: 'decimal', endnote: 'lowerRoman' } as const;

/** `main` is the path of the body's part. */
export function readDocx(parts: Package, main: string, reading: Reading): Content {
  const styles = new WordStyles(parts.xml('word/styles.xml'), parts.xml('word/numbering.xml'));
  const body = parts.xml(main);
  const mainRelations = parts.relations(main);
  // Only Word records where its pages ended. Other programs leave just the breaks that the author typed.
  const hasRenderedBreaks = findAll(body, 'w:lastRenderedPageBreak').length > 0;
  const flow = new Flow();
  const entries: Entry[] = [];
  /** The notes and comments that visible text refers to, with their labels. */
  const references = new Map<string, string>();
  const noteCounts = { footnote: 0, endnote: 0 };
  let relations = mainRelations;
  /** Text boxes and charts follow the paragraph that holds them. */
  let floating: Block[] = [];

  function visit(
    element: Element,
    style: string | undefined,
    format: Format & { font?: string | undefined },
  ): void {
    const { name, attributes } = element;
    if (invisible.test(name)) return;
    const isTypedBreak = name === 'w:br' && attributes['w:type'] === 'page';
    if (name === 'w:lastRenderedPageBreak' || (isTypedBreak && !hasRenderedBreaks)) {
      flow.flush();
      flow.page &&= flow.page + 1;
    } else if (name === 'w:p') {
      readParagraph(element);
    } else if (name === 'w:r') {
      readRun(element, style);
    } else if (name === 'w:tbl') {
      flow.add(readTable(element));
    } else if (name === 'w:t') {
      flow.write(writeSymbols(textOf(element), format.font), format);
    } else if (Object.hasOwn(signs, name)) {
      flow.write(signs[name]!, format);
    } else if (name === 'w:sym') {
      flow.write(
        writeSymbols(
          String.fromCharCode(Number.parseInt(attributes['w:char'] ?? '', 16)),
          attributes['w:font'],
        ),
        format,
      );
    } else if (name === 'm:oMath') {
      flow.write(` ${writeFormula(element)} `);
    } else if (name === 'w:ffData') {
      flow.write(writeFormField(element));
    } else if (/^w:(footnote|endnote|comment)Reference$/.test(name)) {
      refer(name.slice(2, -9), attributes['w:id']);
    } else if (name === 'w:txbxContent') {
      floating = [...floating, ...flow.capture(() => visitAll(element))];
    } else if (name === 'v:textpath' && attributes.string) {
      floating.push({ page: flow.page, text: attributes.string });
    } else if (name === 'v:imagedata') {
      reading.pictures.add('pictures');
    } else if (name === 'o:OLEObject' || name === 'w:control') {
      reading.missed.add('embedded objects');
    } else if (name === 'w:altChunk') {
      const path = relations.get(attributes['r:id'])?.path ?? '';
      entries.push({ name: posix.basename(path), open: () => parts.bytes(path) });
    } else {
      if (name === 'w:drawing') {
        if (findAll(element, 'wp:docPr')[0]?.attributes.hidden === '1' && skipHidden(reading, 'text')) return;
        floating.push(...withPage(readDrawing(element, { parts, relations, reading }), flow.page));
      }
      for (const child of elementsOf(element)) visit(child, style, format);
    }
  }

  function visitAll(parent: Element, style?: string): void {
    for (const child of elementsOf(parent)) visit(child, style, {});
  }

  function readParagraph(paragraph: Element): void {
    const properties = childOf(paragraph, 'w:pPr');
    const outer = floating;
    floating = [];
    const mark = childOf(properties, 'w:rPr');
    const isGone = childOf(mark, 'w:del') ?? childOf(mark, 'w:moveFrom');
    flow.level = styles.headingLevel(properties);
    flow.marker =
      isGone || (isOn(childOf(mark, 'w:vanish')) && textOf(paragraph) === '')
        ? ''
        : styles.nextMarker(properties);
    visitAll(paragraph, valueAt(properties, 'w:pStyle'));
    flow.endParagraph();
    flow.add(floating);
    floating = outer;
  }

  function readRun(run: Element, paragraphStyle: string | undefined): void {
    const property = (name: string) =>
      childOf(run, 'w:rPr', name) ??
      styles.find(valueAt(run, 'w:rPr', 'w:rStyle'), 'w:rPr', name) ??
      styles.find(paragraphStyle, 'w:rPr', name);
    if (isOn(property('w:vanish')) && reading.skipped !== undefined) {
      if (findAll(run, 'w:t', 'w:drawing').length > 0) skipHidden(reading, 'text');
      return;
    }
    const align = valueAt(property('w:vertAlign'));
    // In half points. Authors also raise a small digit by hand.
    const isRaised = Number(valueAt(property('w:position'))) >= 6 && textOf(run).length <= 3;
    let script: 'super' | 'sub' | undefined;
    if (align === 'superscript' || isRaised) script = 'super';
    else if (align === 'subscript') script = 'sub';

    const format = {
      script,
      isStruck: isOn(property('w:strike')) || isOn(property('w:dstrike')),
      font: property('w:rFonts')?.attributes['w:ascii'],
    } as const;
    for (const child of elementsOf(run)) visit(child, paragraphStyle, format);
  }

  function refer(kind: string, id: string | undefined): void {
    const isNote = kind === 'footnote' || kind === 'endnote';
    const label = isNote ? `[${formatNumber(++noteCounts[kind], noteFormats[kind])}]` : 'Comment:';
    references.set(`${kind} ${id}`, label);
    if (isNote) flow.write(label);
  }

  function readTable(table: Element): Block[] {
    const rows = findAll(table, 'w:tr').filter((row) => childOf(row, 'w:trPr', 'w:del') === undefined);
    return buildTable(
      rows.map((row) => {
        const before = Number(valueAt(row, 'w:trPr', 'w:gridBefore'));
        const cells: Cell[] = before > 0 ? [{ blocks: [], columnSpan: before }] : [];
        const firstPage = flow.page;
        for (const cell of findAll(row, 'w:tc')) {
          // Word repeats a page break in every cell of the row that it splits.
          const lastPage = flow.page;
          flow.page = firstPage;
          const merge = childOf(cell, 'w:tcPr', 'w:vMerge');
          cells.push({
            blocks: flow.capture(() => visitAll(cell)),
            columnSpan: Number(valueAt(cell, 'w:tcPr', 'w:gridSpan')),
            isMergedUp: merge !== undefined && valueAt(merge) !== 'restart',
          });
          flow.page &&= Math.max(flow.page, lastPage ?? 1);
        }
        return cells;
      }),
    );
  }

  function readPart(path: string, element = parts.xml(path)): Block[] {
    relations = parts.relations(path);
    return flow.capture(() => visitAll(element));
  }

  flow.page = 1;
  const blocks = readPart(main, body);
  const isCountable = hasReliablePages(blocks, flow.page, parts, body);
  flow.page = undefined;
  const margins = findAll(body, 'w:headerReference', 'w:footerReference').flatMap(({ name, attributes }) =>
    labelled(`Page ${name.slice(2, 8)}:`, readPart(mainRelations.get(attributes['r:id'])?.path ?? '')),
  );
  const notes = ['footnote', 'endnote', 'comment'].flatMap((kind) => {
    relations = parts.relations(`word/${kind}s.xml`);
    return findAll(parts.xml(`word/${kind}s.xml`), `w:${kind}`).flatMap((note) => {
      const label = references.get(`${kind} ${note.attributes['w:id']}`);
      return label === undefined
        ? []
        : labelled(
            label,
            flow.capture(() => visitAll(note)),
          );
    });
  });
  const all = appendMargins(isCountable ? blocks : withPage(blocks, undefined), [...margins, ...notes]);
  return { ...parts.metadata(), blocks: all, entries };
}

/** The check boxes and drop-down lists of older forms keep their value outside the text. */
function writeFormField(field: Element): string {
  const box = childOf(field, 'w:checkBox');
  if (box !== undefined) return writeCheckbox(isOn(childOf(box, 'w:checked') ?? childOf(box, 'w:default')));
  const list = childOf(field, 'w:ddList');
  return (
    valueAt(
      findAll(list, 'w:listEntry')[Number(valueAt(list, 'w:result') ?? valueAt(list, 'w:default') ?? 0)],
    ) ?? ''
  );
}

/**
 * A word processor's file has no fixed pages. They are cited if their count matches the one that the file states, or if
 * the author typed page breaks and the text between any two of them is too short to overflow a page.
 */
function hasReliablePages(blocks: readonly Block[], count: number, parts: Package, body: Element): boolean {
  const stated = /<Pages>(\d+)</.exec(parts.text('docProps/app.xml'))?.[1];
  const pages = [...Map.groupBy(blocks, (block) => ('rows' in block ? block.rows[0] : block)?.page).values()];
  const countLines = (page: readonly Block[]) =>
    linesOf(page).reduce((sum, text) => sum + 1 + Math.ceil(text.length / usualPage.lineChars), 0);
  // Libraries copy the count of their template.
  if (stated !== undefined) {
    if (Number(stated) !== count) return false;
    return count > 1 || countLines(blocks) <= 3 * usualPage.lines;
  }
  const hasPictures = findAll(body, 'w:drawing', 'w:pict').length > 0;
  return !hasPictures && pages.length > 1 && pages.every((page) => countLines(page) <= usualPage.lines);
}
