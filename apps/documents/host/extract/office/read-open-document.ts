/** OpenDocument text, presentations and drawings. @see OpenDocument 1.3 part 3 */
import { type Block, type Content, type Reading, skipHidden } from '../extracted.ts';
import { appendMargins, Flow, type Format, labelled, withPage } from '../flow.ts';
import { childOf, type Element, elementsOf, findAll, textOf } from '../markup.ts';
import { buildTable, type Cell } from '../table.ts';
import { type ListLevel, Numbering } from './numbering.ts';
import type { Package } from './package.ts';

const invisible =
  /^(text:(tracked-changes|number|page-number|\w+(-\w+)*-source)|office:(binary-data|forms|scripts|automatic-styles)|svg:(title|desc)|dc:\w+|meta:.*)$/;
const signs: Readonly<Record<string, string>> = { 'text:s': ' ', 'text:tab': '\t', 'text:line-break': '\n' };
const formats: Readonly<Record<string, string>> = {
  a: 'lowerLetter',
  A: 'upperLetter',
  i: 'lowerRoman',
  I: 'upperRoman',
  '': 'none',
};
const repeatsMax = 100;
const inheritanceMax = 20;

interface List {
  /** Lists that continue each other have one key. */
  readonly key: unknown;
  readonly levels: readonly ListLevel[];
  readonly depth: number;
}

/** Looks up the formatting of an element through its style and that style's parents. */
function indexStyles(...roots: readonly Element[]) {
  const styles = new Map(
    roots
      .flatMap((root) => findAll(root, 'style:style'))
      .map((element) => [element.attributes['style:name'], element]),
  );
  return ({ attributes }: Element, property: string): string | undefined => {
    const name =
      attributes['text:style-name'] ?? attributes['draw:style-name'] ?? attributes['table:style-name'];
    for (let style = styles.get(name), step = 0; style !== undefined && step < inheritanceMax; step++) {
      const holder = elementsOf(style).find((element) => property in element.attributes);
      if (holder !== undefined) return holder.attributes[property];
      style = styles.get(style.attributes['style:parent-style-name']);
    }
    return undefined;
  };
}

export function readOpenDocument(parts: Package, reading: Reading): Content {
  const content = parts.xml('content.xml');
  const common = parts.xml('styles.xml');
  const styleOf = indexStyles(common, content);
  const listStyles = new Map(
    [common, content]
      .flatMap((root) => findAll(root, 'text:list-style'))
      .map((element) => [element.attributes['style:name'], readLevels(element)]),
  );
  const outline = readLevels(findAll(common, 'text:outline-style')[0]);
  const numbering = new Numbering();
  /** The key of each list by its id, and of the latest list of each style. */
  const listKeys = new Map<unknown, unknown>();
  const flow = new Flow();
  const notes: Block[] = [];
  let floating: Block[] = [];
  let slideCount = 0;

  function visit(element: Element, outer: Format, list: List | undefined): void {
    const { name, attributes } = element;
    if (invisible.test(name)) return;
    const isHidden =
      (attributes['text:display'] ?? styleOf(element, 'text:display')) === 'none' ||
      styleOf(element, 'presentation:visibility') === 'hidden';
    if (name === 'draw:page') flow.page = ++slideCount;
    if (isHidden && skipHidden(reading, name === 'draw:page' ? `slide ${slideCount}` : 'text')) return;
    const format = formatOf(element, outer);
    const visitAll = (inner = list, parent = element) => {
      for (const child of parent.children) {
        if (typeof child !== 'string') visit(child, format, inner);
        else if (name.startsWith('text:')) flow.write(child.replaceAll(/\s+/g, ' '), format);
      }
    };
    const capture = (parent = element) => flow.capture(() => visitAll(undefined, parent));
    if (Object.hasOwn(signs, name)) flow.write(signs[name]!, format);
    else if (name === 'text:soft-page-break') {
      flow.flush();
      flow.page &&= flow.page + 1;
    } else if (name === 'text:p' || name === 'text:h') {
      const before = floating;
      floating = [];
      if (name === 'text:h') flow.level = Math.min(10, Number(attributes['text:outline-level']) || 1);
      if (flow.level !== undefined && list === undefined && attributes['text:is-list-header'] !== 'true') {
        flow.marker = numbering.next(outline, outline, flow.level - 1);
      }
      visitAll();
      flow.endParagraph();
      flow.add(floating);
      floating = before;
    } else if (name === 'text:list') visitAll(openList(element, list));
    else if (name === 'text:list-item' && list !== undefined) {
      const restart = Number(attributes['text:start-value']) || undefined;
      if (elementsOf(element)[0]?.name !== 'text:list') {
        flow.marker = numbering.next(list.key, list.levels, list.depth, restart);
      }
      visitAll();
    } else if (name === 'table:table') flow.add(readTable(element));
    else if (name === 'text:note') {
      const label = `[${textOf(childOf(element, 'text:note-citation'))}]`;
      flow.write(label);
      notes.push(...labelled(label, capture(childOf(element, 'text:note-body'))));
    } else if (/^office(ooo)?:annotation$/.test(name)) notes.push(...labelled('Comment:', capture()));
    else if (name === 'presentation:notes') flow.add(labelled('Speaker notes:', capture(), flow.page));
    else if (name === 'draw:page') flow.add([{ level: 1, isLabel: true, text: '' }, ...capture()]);
    else if (name === 'draw:image') reading.pictures.add('pictures');
    else if (/^draw:(object|object-ole|control)$/.test(name)) reading.missed.add('embedded objects');
    else if (name.startsWith('draw:') && name !== 'draw:a') {
      const level = attributes['presentation:class'] === 'title' ? 1 : undefined;
      const blocks = capture().map((block) => (level === undefined ? block : { ...block, level }));
      if (slideCount > 0 || name === 'draw:text-box') flow.add(blocks);
      else floating.push(...blocks);
    } else visitAll();
  }

  function formatOf(element: Element, outer: Format): Format {
    const position = styleOf(element, 'style:text-position');
    const line = styleOf(element, 'style:text-line-through-style');
    let script: 'super' | 'sub' | undefined;
    if (/^(super|[1-9])/.test(position ?? '')) script = 'super';
    else if (/^(sub|-)/.test(position ?? '')) script = 'sub';

    return {
      script: position === undefined ? outer.script : script,
      isStruck: line === undefined ? outer.isStruck : line !== 'none',
    };
  }

  function openList(element: Element, outer: List | undefined): List {
    const { 'text:style-name': style, 'text:continue-list': continued, 'xml:id': id } = element.attributes;
    const levels = listStyles.get(style) ?? outer?.levels ?? [];
    if (outer !== undefined) return { key: outer.key, levels, depth: outer.depth + 1 };
    const key =
      listKeys.get(continued ?? (element.attributes['text:continue-numbering'] === 'true' && levels)) ??
      element;
    listKeys.set(id ?? element, key).set(levels, key);
    return { key, levels, depth: 0 };
  }

  function readTable(table: Element): Block[] {
    const rows = findAll(table, 'table:table-row', 'text:soft-page-break').flatMap((row) => {
      if (row.name === 'text:soft-page-break') {
        visit(row, {}, undefined);
        return [];
      }
      const cells = findAll(row, 'table:table-cell').flatMap((cell): Cell[] =>
        Array(
          Math.min(repeatsMax, Math.trunc(Number(cell.attributes['table:number-columns-repeated'])) || 1),
        ).fill({
          blocks: flow.capture(() => visit(cell, {}, undefined)),
          columnSpan: Number(cell.attributes['table:number-columns-spanned']) || 1,
          rowSpan: Number(cell.attributes['table:number-rows-spanned']) || 1,
        }),
      );
      return [cells];
    });
    return buildTable(rows);
  }

  const read = (element: Element) => {
    floating = [];
    return [...flow.capture(() => visit(element, {}, undefined)), ...floating];
  };
  flow.page = 1;
  const body = read(content);
  // A text file has no fixed pages. They are cited only if their count matches the one that the file states.
  const isCountable = slideCount > 0 || parts.text('meta.xml').includes(`meta:page-count="${flow.page}"`);
  flow.page = undefined;
  const used = new Set(
    findAll(content, 'draw:page').map(({ attributes }) => attributes['draw:master-page-name']),
  );
  const margins = findAll(common, 'style:master-page')
    .filter(({ attributes }) => slideCount === 0 || used.has(attributes['style:name']))
    .flatMap(elementsOf)
    .filter(
      ({ name, attributes }) => name !== 'presentation:notes' && attributes['style:display'] !== 'false',
    )
    .filter(({ attributes }) => /^(footer|header|)$/.test(attributes['presentation:class'] ?? ''))
    .flatMap((element) =>
      labelled(`Page ${/header|footer/.exec(element.name)?.[0] ?? 'background'}:`, read(element)),
    );
  const declared = findAll(content, 'presentation:footer-decl', 'presentation:header-decl').map(
    (element) => ({
      text: textOf(element),
    }),
  );
  return {
    ...parts.metadata(),
    blocks: appendMargins(isCountable ? body : withPage(body, undefined), [
      ...margins,
      ...declared,
      ...notes,
    ]),
  };
}

function readLevels(style: Element | undefined): ListLevel[] {
  return elementsOf(style).map(({ name, attributes }, depth) => {
    const shown = Math.min(depth + 1, Number(attributes['text:display-levels']) || 1);
    const numbers = Array.from({ length: shown }, (_, at) => `%${depth + 2 - shown + at}`).join('.');
    const format = /(bullet|image)$/.test(name)
      ? 'bullet'
      : (formats[attributes['style:num-format'] ?? ''] ?? 'decimal');
    const template = `${attributes['style:num-prefix'] ?? ''}${format === 'none' ? '' : numbers}${attributes['style:num-suffix'] ?? ''}`;
    return { format, template, start: Number(attributes['text:start-value'] ?? 1) };
  });
}
