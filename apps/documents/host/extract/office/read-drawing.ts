/** DrawingML, which Word, Excel and PowerPoint share: text in shapes, tables, charts, diagrams and pictures. */
import { type Block, type Reading, skipHidden } from '../extracted.ts';
import { Flow, scriptOfRise } from '../flow.ts';
import { childOf, type Element, elementsOf, findAll, textOf } from '../markup.ts';
import { writeSymbols } from '../notation.ts';
import { arrangeRows, buildTable } from '../table.ts';
import { writeFormula } from './formula.ts';
import { Numbering } from './numbering.ts';
import { isTrue, type Package, type Relation } from './package.ts';

export interface DrawingSource {
  readonly parts: Package;
  /** Those of the part that holds the drawing. */
  readonly relations: ReadonlyMap<string | undefined, Relation>;
  readonly reading: Reading;
  /** Placeholders of other types are left out, such as the prompts on a slide's layout. @default all */
  readonly placeholders?: RegExp;
}

/** Two square inches in English Metric Units. Smaller pictures are logos and icons. */
const pictureAreaMin = 2 * 914_400 ** 2;
const pointsMax = 100_000;

export function readDrawing(root: Element, source: DrawingSource): Block[] {
  const { parts, relations, reading, placeholders } = source;
  const flow = new Flow();
  const numbering = new Numbering();

  function visit(element: Element, body: Element): void {
    const { name, attributes } = element;
    const visitAll = (parent = body) => {
      for (const child of elementsOf(element)) visit(child, parent);
    };
    const related = (key: string) => parts.xml(relations.get(attributes[key])?.path ?? '');
    const identity = elementsOf(element).find((element) => /:nv\w+Pr$/.test(element.name));
    if (isTrue(elementsOf(identity)[0]?.attributes.hidden) && skipHidden(reading, 'text')) return;
    const placeholder = childOf(identity, 'p:nvPr', 'p:ph');
    const type = placeholder && (placeholder.attributes.type ?? 'body');
    if (type !== undefined && (type === 'sldNum' || placeholders?.test(type) === false)) return;
    if (type !== undefined && /^(title|ctrTitle)$/.test(type)) {
      const lines = flow.capture(visitAll).flatMap((block) => ('text' in block ? block.text : []));
      if (lines.length > 0) flow.blocks.unshift({ level: 1, text: lines.join('\n') });
    } else if (name === 'a:p') {
      readParagraph(element, body);
    } else if (name === 'a:tbl') {
      flow.add(readTable(element));
    } else if (/^cx?:chart$/.test(name) && 'r:id' in attributes) {
      flow.add(readChart(related('r:id'), source));
    } else if (name === 'dgm:relIds') {
      visit(related('r:dm'), body);
    } else if (name === 'p:oleObj') {
      reading.missed.add('embedded objects');
    } else if (name.endsWith(':pic')) {
      const { cx, cy } =
        findAll(element, 'a:xfrm').map((element) => childOf(element, 'a:ext'))[0]?.attributes ?? {};
      // A picture of unknown size has the area NaN, and does not count as small.
      const isSmall = Number(cx) * Number(cy) < pictureAreaMin;
      if (!isSmall) reading.pictures.add('pictures');
    } else if (!/^(mc:Fallback|p:timing|w:txbxContent)$/.test(name)) {
      visitAll(name.endsWith(':txBody') ? element : body);
    }
  }

  function readParagraph(paragraph: Element, body: Element): void {
    for (const run of paragraph.children) {
      if (typeof run === 'string') {
        flow.write(run.trim());
        continue;
      }
      const { baseline = '0', strike = 'noStrike' } = childOf(run, 'a:rPr')?.attributes ?? {};
      const rise = Number.parseFloat(baseline);
      const font = childOf(run, 'a:rPr', 'a:sym')?.attributes.typeface;
      const text = textOf(childOf(run, 'a:t')).replaceAll(/[\uf021-\uf0ff]/g, (character) =>
        writeSymbols(character, font),
      );
      if (run.name === 'a:br') {
        flow.write('\n');
      } else if (run.name === 'a14:m') {
        flow.write(writeFormula(run));
      } else if (run.attributes.type !== 'slidenum' && text !== '') {
        flow.write(text, {
          script: scriptOfRise(rise),
          isStruck: strike !== 'noStrike',
        });
      }
    }
    const { type, startAt = '1' } = childOf(paragraph, 'a:pPr', 'a:buAutoNum')?.attributes ?? {};
    const depth = Math.min(8, Number(childOf(paragraph, 'a:pPr')?.attributes.lvl) || 0);
    if (textOf(paragraph).trim() !== '') {
      const letterCase = type?.includes('Uc') ? 'upper' : 'lower';
      const numerals = type?.startsWith('roman') ? 'Roman' : 'Letter';
      const format = `${letterCase}${numerals}`;
      const opening = type?.endsWith('ParenBoth') ? '(' : '';
      const closing = type?.includes('Paren') ? ')' : '.';
      const template = `${opening}%${depth + 1}${closing}`;
      const level = {
        format: /^(alpha|roman)/.test(type ?? '') ? format : 'decimal',
        template,
        start: Number(startAt),
      };
      // A paragraph without a number ends the list at its depth.
      const marker = numbering.next(
        body,
        Array(depth + 1).fill(level),
        depth,
        type === undefined ? 0 : undefined,
      );
      flow.marker = type === undefined ? '' : marker;
    }
    flow.endParagraph();
  }

  function readTable(table: Element): Block[] {
    const readCell = (cell: Element) => ({
      blocks: flow.capture(() => visit(cell, cell)),
      columnSpan: Number(cell.attributes.gridSpan),
      isMergedUp: isTrue(cell.attributes.vMerge),
    });
    return buildTable(
      findAll(table, 'a:tr').map((row) =>
        findAll(row, 'a:tc')
          .filter(({ attributes }) => !isTrue(attributes.hMerge))
          .map(readCell),
      ),
    );
  }

  visit(root, root);
  return flow.blocks;
}

/** A chart as its titles and a table of the values that it shows. */
function readChart(chart: Element, source: DrawingSource): Block[] {
  const pointsOf = (series: Element, ...names: readonly string[]) => {
    const values: string[] = [];
    const [holder] = findAll(series, ...names);
    const isDate = /[dy]/.test(
      textOf(findAll(holder, 'c:formatCode')[0]).replaceAll(/"[^"]*"|\[[^\]]*\]/g, ''),
    );
    for (const point of findAll(holder, 'c:pt')) {
      const at = Number(point.attributes.idx);
      const text = textOf(point).trim();
      const date = new Date(isDate ? (Number(text) - 25_569) * 86_400_000 : Number.NaN);
      const value =
        date.toJSON()?.slice(0, 10) ??
        (/^-?\d+\.\d{12}/.test(text) ? String(Number(Number(text).toPrecision(15))) : text);
      if (at < pointsMax) values[at] = `${value} ${values[at] ?? ''}`.trim();
    }
    return values;
  };
  const series = findAll(chart, 'c:ser');
  const columns = series.map((element) => pointsOf(element, 'c:val', 'c:yVal'));
  if (columns.every(({ length }) => length === 0)) source.reading.pictures.add('charts');
  const titles = findAll(chart, 'c:title').flatMap((title) => [
    ...readDrawing(title, source),
    ...findAll(title, 'c:v').map((element) => ({ text: textOf(element) })),
  ]);
  const labels = series.map((element) => pointsOf(element, 'c:cat', 'c:xVal'));
  const groups = Map.groupBy(series.keys(), (at) => labels[at]!.join());
  const tables = [...groups.values()].flatMap((group) => {
    const names = group.map(
      (at) => textOf(findAll(childOf(series[at], 'c:tx'), 'c:v')[0]) || `Series ${at + 1}`,
    );
    const rows = Array.from({ length: Math.max(...group.map((at) => columns[at]!.length)) }, (_, row) => ({
      cells: [labels[group[0]!]![row] ?? '', ...group.map((at) => columns[at]![row] ?? '')],
    }));
    return rows.length === 0 ? [] : arrangeRows([{ cells: ['Chart', ...names] }, ...rows]);
  });
  return [...titles, ...tables];
}
