/** Text from HTML and from the XML inside Word, PowerPoint and OpenDocument files. */
import { Parser } from 'htmlparser2';
import type { Skipped, TextBlock } from './extracted.ts';

type Attributes = Readonly<Record<string, string>>;

/** Describes how the elements of one markup format map to text blocks. */
export interface Dialect {
  readonly isXml: boolean;
  /** Elements that begin and end a block. */
  readonly block: RegExp;
  readonly row: string;
  readonly cell: RegExp;
  /** Elements that stand for white space. */
  readonly space: RegExp;
  /** Elements whose content a reader does not see. */
  isHidden(name: string, attributes: Attributes): boolean;
  /**
   * How many open elements the author has hidden with this one: 1 for itself, 3 for a property of its grandparent, or 0.
   * `parents` ends with the innermost.
   */
  countConcealed?(name: string, attributes: Attributes, parents: readonly string[]): number;
  /** Elements that make their block a heading. */
  isHeading(name: string, attributes: Attributes): boolean;
  /** The element at which the authoring program began a new page. */
  readonly pageBreak?: string;
}

const isOn = (value: string | undefined) => /^(1|true|on)$/.test(value ?? '');

export const html: Dialect = {
  isXml: false,
  block:
    /^(p|div|h[1-6]|li|d[td]|pre|blockquote|section|article|header|footer|nav|aside|(fig)?caption|title|table)$/,
  row: 'tr',
  cell: /^t[dh]$/,
  space: /^(br|hr)$/,
  isHidden: (name) => /^(script|style|template|svg)$/.test(name),
  isHeading: (name) => /^h[1-6]$/.test(name),
};

/** `headingStyles` holds style ids, which depend on the language of the word processor. */
export const word = (headingStyles: ReadonlySet<string>, hiddenStyles: ReadonlySet<string>): Dialect => ({
  isXml: true,
  block: /^w:p$/,
  row: 'w:tr',
  cell: /^w:tc$/,
  space: /^w:(tab|br|cr|noBreakHyphen)$/,
  isHidden: (name) => /^(w:(del|moveFrom|instrText)|mc:Fallback|wp:(posOffset|align))$/.test(name),
  countConcealed(name, { 'w:val': value }, parents) {
    const isStyled = /^w:[rp]Style$/.test(name) && hiddenStyles.has(value ?? '');
    const isConcealed = isStyled || (name === 'w:vanish' && isOn(value ?? 'on'));
    // Elsewhere these properties describe a paragraph mark, or the format before a tracked change.
    return isConcealed && parents.at(-2) === (name === 'w:pStyle' ? 'w:p' : 'w:r') ? 3 : 0;
  },
  isHeading: (name, attributes) => name === 'w:pStyle' && headingStyles.has(attributes['w:val'] ?? ''),
  pageBreak: 'w:lastRenderedPageBreak',
});

export const slide: Dialect = {
  isXml: true,
  block: /^a:p$/,
  row: 'a:tr',
  cell: /^a:tc$/,
  space: /^a:br$/,
  isHidden: (name) => /^(mc:Fallback|p:timing|a:tableStyleId)$/.test(name),
  countConcealed: (name, { hidden }) => (name === 'p:cNvPr' && isOn(hidden) ? 3 : 0),
  isHeading: () => false,
};

export const openDocument = (hiddenStyles: ReadonlySet<string>): Dialect => ({
  isXml: true,
  block: /^text:[ph]$/,
  row: 'table:table-row',
  cell: /^table:table-cell$/,
  space: /^text:(s|tab|line-break)$/,
  isHidden: (name) => /^(text:tracked-changes|office:(annotation|binary-data))$/.test(name),
  countConcealed(_name, attributes) {
    const style = attributes['text:style-name'] ?? attributes['draw:style-name'] ?? '';
    return hiddenStyles.has(style) || attributes['text:display'] === 'none' ? 1 : 0;
  },
  isHeading: (name) => name === 'text:h',
  pageBreak: 'text:soft-page-break',
});

/** Every block has a `page`, counted by the dialect's page breaks. The caller decides whether that count is reliable. */
export function readMarkup(markup: string, dialect: Dialect, skipped?: Skipped): readonly TextBlock[] {
  const parents: string[] = [];
  const blocks: TextBlock[] = [];
  let [text, page, hiddenDepth, rowDepth, isHeading] = ['', 1, 0, 0, false];
  let hasRowBreak = false;

  function flush(): void {
    const clean = text.replaceAll(/\s+/g, ' ').trim();
    text = '';
    if (clean === '') return;
    blocks.push({ page, level: isHeading ? 1 : undefined, text: clean });
  }

  const parser = new Parser(
    {
      onopentag(name, attributes) {
        const concealedCount = (skipped && dialect.countConcealed?.(name, attributes, parents)) ?? 0;
        parents.push(name);
        if (hiddenDepth > 0 || dialect.isHidden(name, attributes)) hiddenDepth += 1;
        else if (concealedCount > 0) {
          hiddenDepth = concealedCount;
          skipped?.add(name === 'draw:page' ? 'slides' : 'text');
        } else if (name === dialect.row && rowDepth++ === 0) flush();
        else if (dialect.cell.test(name)) text += text.trim() === '' ? '' : ' | ';
        else if (name === dialect.pageBreak) {
          // Word repeats the break in every cell of a row that it splits.
          if (rowDepth > 0 && hasRowBreak) return;
          flush();
          [page, hasRowBreak] = [page + 1, rowDepth > 0];
        } else if (dialect.block.test(name) && rowDepth === 0) flush();
        else if (dialect.space.test(name) || dialect.block.test(name)) text += ' ';
        if (hiddenDepth === 0 && rowDepth === 0 && dialect.isHeading(name, attributes)) isHeading = true;
      },
      ontext(piece) {
        if (hiddenDepth === 0) text += piece;
      },
      onclosetag(name) {
        parents.pop();
        if (hiddenDepth > 0) hiddenDepth -= 1;
        else if (name === dialect.row ? --rowDepth === 0 : rowDepth === 0 && dialect.block.test(name)) {
          flush();
          [isHeading, hasRowBreak] = [false, false];
        }
      },
    },
    { xmlMode: dialect.isXml },
  );
  parser.end(markup);
  flush();
  return blocks;
}
