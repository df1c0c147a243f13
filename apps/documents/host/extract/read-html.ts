/** Web pages, and the HTML inside e-mails and e-books. */
import type { Content, Reading } from './extracted.ts';
import { Flow, type Format } from './flow.ts';
import { type Element, elementsOf, findAll, parseHtml, parseMarkup, textOf } from './markup.ts';
import { writeCheckbox } from './notation.ts';
import { formatNumber } from './office/numbering.ts';
import { buildTable } from './table.ts';

const block =
  /^(p|div|h[1-6]|li|[ou]l|d[ldt]|pre|blockquote|section|article|main|header|footer|nav|aside|figure|(fig)?caption|title|address|form|fieldset|legend|details|summary|center|hr|tr)$/;
const invisible = /^(script|style|template|annotation|rp|iframe|noembed|desc|metadata|datalist)$/;
const listFormats: Readonly<Record<string, string>> = {
  a: 'lowerLetter',
  A: 'upperLetter',
  i: 'lowerRoman',
  I: 'upperRoman',
};
/** MathML elements whose second child is raised, lowered or a denominator. */
const mathSigns: Readonly<Record<string, string>> = { msup: '^', msub: '_', mfrac: '/' };
/** In pixels. Smaller pictures are icons. */
const pictureWidthMin = 120;

export function readHtml(markup: string, reading: Reading, kind: 'html' | 'xhtml' = 'html'): Content {
  const root = kind === 'html' ? parseHtml(markup) : parseMarkup(markup, kind);
  const flow = new Flow();

  function visit(node: Element | string, format: Format, isPreformatted: boolean): void {
    if (typeof node === 'string') {
      flow.write(isPreformatted ? node : node.replaceAll(/\s+/g, ' '), format);
      return;
    }
    const { name, attributes, children } = node;
    if (/^(iframe|frame|object|embed)$/.test(name)) reading.pictures.add('embedded pages');
    if (invisible.test(name)) return;
    const inner = formatOf(node, format);
    const visitAll = (nodes = children) => {
      for (const child of nodes) visit(child, inner, isPreformatted || name === 'pre');
    };
    const replacement = writeControl(node);
    if (name === 'img') {
      // An image without a width does not count as small.
      const isSmall = Number.parseInt(attributes.width ?? '', 10) < pictureWidthMin;
      if (!isSmall) reading.pictures.add('pictures');
    }
    if (replacement !== undefined) {
      flow.write(replacement, inner);
    } else if (name === 'table') {
      readTable(node, visitAll);
    } else if (Object.hasOwn(mathSigns, name)) {
      for (const [at, part] of elementsOf(node).entries()) {
        flow.write(at === 0 ? '(' : `${mathSigns[name]}(`);
        visitAll([part]);
        flow.write(')');
      }
    } else if (block.test(name)) {
      flow.flush();
      const outerLevel = flow.level;
      if (/^h\d$/.test(name)) flow.level = Number(name[1]);
      if (name === 'ol') readList(node, visitAll);
      else visitAll();
      flow.flush();
      flow.level = outerLevel;
    } else {
      visitAll();
      if (/^(t[dh]|button|label|text|option)$/.test(name)) flow.write(' ');
    }
  }

  function readList({ attributes, children }: Element, visitAll: (nodes: Element['children']) => void): void {
    const step = 'reversed' in attributes ? -1 : 1;
    const count = children.filter((child) => typeof child !== 'string' && child.name === 'li').length;
    const defaultStart = step < 0 ? count : 1;
    let number = Number.parseInt(attributes.start ?? `${defaultStart}`, 10) || 0;
    for (const child of children) {
      if (typeof child !== 'string' && child.name === 'li') {
        flow.flush();
        number = Number.parseInt(child.attributes.value ?? '', 10) || number;
        flow.marker = `${formatNumber(number, listFormats[attributes.type ?? ''])}.`;
        number += step;
      }
      visitAll([child]);
    }
    flow.marker = '';
  }

  function readTable(table: Element, visitAll: (nodes: Element['children']) => void): void {
    visitAll(elementsOf(table).filter(({ name }) => name === 'caption'));
    const rows = findAll(table, 'tr').map((row) => findAll(row, 'td', 'th'));
    const cells = rows.map((row) =>
      row.map(({ children, attributes }) => ({
        blocks: flow.capture(() => visitAll(children)),
        columnSpan: Number(attributes.colspan) || 1,
        rowSpan: Number(attributes.rowspan) || 1,
      })),
    );
    flow.add(
      table.attributes.role === 'presentation'
        ? cells.flat().flatMap(({ blocks }) => blocks)
        : buildTable(cells),
    );
  }

  visit(root, {}, false);
  flow.flush();
  const dates = findAll(root, 'meta').filter(({ attributes: { name, property } }) =>
    /^((dc(terms)?\.)?date|article:(published|modified)_time)$/i.test(name ?? property ?? ''),
  );
  const title = textOf(findAll(root, 'title')[0]).trim();
  return { blocks: flow.blocks, title, date: new Date(dates.at(-1)?.attributes.content?.slice(0, 10) ?? '') };
}

function formatOf({ name, attributes: { style = '' } }: Element, outer: Format): Format {
  let align = /vertical-align:\s*(super|sub)/.exec(style)?.[1];
  if (name === 'sup') align = 'super';
  else if (name === 'sub') align = 'sub';

  const isStruck = outer.isStruck || /^(s|del|strike)$/.test(name) || style.includes('line-through');
  return { script: (align as Format['script']) ?? outer.script, isStruck };
}

/** The text of an element that shows something else than its children. */
function writeControl(element: Element): string | undefined {
  const { name, attributes } = element;
  if (name === 'br') return '\n';
  if (name === 'img') return attributes.alt ? ` ${attributes.alt} ` : '';
  if (name === 'select') {
    const options = findAll(element, 'option');
    const chosen = options.filter((option) => 'selected' in option.attributes);
    return ` ${(chosen.length > 0 ? chosen : options.slice(0, 1)).map(textOf).join(', ')} `;
  }
  if (name !== 'input') return undefined;
  const type = attributes.type?.toLowerCase() ?? '';
  if (/^(checkbox|radio)$/.test(type)) return ` ${writeCheckbox('checked' in attributes)} `;
  return /^(hidden|password)$/.test(type) ? '' : ` ${attributes.value ?? ''} `;
}
