/** Turns cells into tables: resolves merged cells, and finds title rows and the rows that name the columns. */
import type { Block, TextBlock } from './extracted.ts';
import { linesOf } from './flow.ts';
import { isAmount, isNumeric, writeRow } from './notation.ts';

export interface Cell {
  readonly blocks: readonly Block[];
  readonly columnSpan?: number | undefined;
  /** For HTML, where the rows below leave out the covered cells. */
  readonly rowSpan?: number | undefined;
  /** The cell is a part of the one above it. */
  readonly isMergedUp?: boolean | undefined;
}

export interface GridRow extends Pick<TextBlock, 'page' | 'line'> {
  readonly cells: readonly string[];
  /** The columns that continue a merged cell on their left. */
  readonly spanned?: ReadonlySet<number> | undefined;
  /** The row as the file has it. @default its cells */
  readonly text?: string | undefined;
}

const columnsMax = 1_000;
const titleRowsMax = 12;
const headerRowsMax = 3;
/** A longer text in a merged cell is not repeated. */
const repeatedCharsMax = 200;
/** Edges of cells that are closer than this, in twips, are one edge. */
const edgeTolerance = 40;

export function buildTable(rows: readonly (readonly Cell[])[]): Block[] {
  const inner = rows.flat().flatMap(({ blocks }) => blocks);
  const isOneColumn = rows.every((cells) => cells.length < 2);
  // Web pages and e-mails use tables to arrange whole sections.
  const isLayout = inner.some((block) => 'rows' in block || block.level !== undefined) && rows.length < 2;
  if (isOneColumn || isLayout) return inner;
  const grid: GridRow[] = [];
  const nested: Block[] = [];
  /** For each column, the first row that no cell from above covers. */
  const coveredUntil: number[] = [];
  for (const [at, row] of rows.entries()) {
    const cells: string[] = [];
    const spanned = new Set<number>();
    const fromAbove = () => repeatMerged(grid.at(-1)?.cells[cells.length] ?? '', at);
    const skipCovered = () => {
      while ((coveredUntil[cells.length] ?? 0) > at) cells.push(fromAbove());
    };
    for (const { blocks, columnSpan = 1, rowSpan = 1, isMergedUp } of row) {
      skipCovered();
      const isInner = (block: Block) => 'rows' in block && block.rows.length > 1;
      for (const block of blocks.filter(isInner)) nested.push(block);
      const text = linesOf(blocks.filter((block) => !isInner(block))).reduce(joinParagraphs, '');
      const count = Math.max(1, Math.min(columnSpan || 1, columnsMax - cells.length));
      for (let column = 0; column < count; column++) {
        coveredUntil[cells.length] = at + rowSpan;
        if (column > 0) {
          spanned.add(cells.length);
          cells.push('');
        } else {
          cells.push(isMergedUp && text === '' ? fromAbove() : text);
        }
      }
    }
    skipCovered();
    const first = row.flatMap(({ blocks }) => blocks).find((block) => 'text' in block);
    grid.push({ cells, spanned, page: first?.page ?? grid.at(-1)?.page });
  }
  const width = grid.reduce((most, { cells }) => Math.max(most, cells.length), 0);
  const used = Array.from({ length: width }, (_, at) => at).filter((at) =>
    grid.some(({ cells }) => cells[at]),
  );
  const compact = grid.map(({ cells, spanned, page }) => ({
    page,
    cells: used.map((at) => cells[at] ?? ''),
    spanned: new Set(used.flatMap((at, to) => (spanned?.has(at) ? [to] : []))),
  }));
  return [...arrangeRows(compact), ...nested];
}

/** A label that is merged over several rows applies to each of them. An amount would be counted again. */
export const repeatMerged = (text: string, row: number) =>
  (row > 1 && isAmount(text) && !/\d[-/:]\d|^\d+\.\d+\.\d/.test(text)) || text.length > repeatedCharsMax
    ? ''
    : text;

const joinParagraphs = (all: string, next: string) =>
  all === '' ? next : `${all}${/\d$/.test(all) && /^\W?\d/.test(next) ? ';' : ''} ${next}`;

/** For formats that give each cell its horizontal position instead of a span. `edges` has one more entry than `cells`. */
export function spanByEdges(
  rows: readonly { readonly cells: readonly Cell[]; readonly edges: readonly number[] }[],
): Cell[][] {
  if (rows.every(({ cells }) => cells.length === rows[0]!.cells.length)) {
    return rows.map(({ cells }) => [...cells]);
  }
  const sorted = [...new Set(rows.flatMap(({ edges }) => edges))].sort((a, b) => a - b);
  const grid = sorted.filter((edge, at) => at === 0 || edge - sorted[at - 1]! > edgeTolerance);
  const columnAt = (edge = Number.NaN) => grid.findLastIndex((gridEdge) => gridEdge <= edge);
  return rows.map(({ cells, edges }) => [
    ...(columnAt(edges[0]) > 0 ? [{ blocks: [], columnSpan: columnAt(edges[0]) }] : []),
    ...cells.map((cell, at) => ({ ...cell, columnSpan: columnAt(edges[at + 1]) - columnAt(edges[at]) })),
  ]);
}

/** Empty rows separate tables, if new column names follow them. */
export function arrangeRows(all: readonly GridRow[]): Block[] {
  const sections: GridRow[][] = [[]];
  for (const [at, row] of all.entries()) {
    const section = sections.at(-1)!;
    if (countFilled(row) === 0) continue;
    const isAfterGap =
      // One narrow row, such as "Account, Birch", is no header of the wider rows after a gap.
      (section.length > 1 || (section.length === 1 && countFilled(section[0]!) < countFilled(row))) &&
      countFilled(all[at - 1]!) === 0 &&
      countFilled(section.at(-1)!) > 1;
    const rowsAfterGap = isAfterGap
      ? all.slice(at, at + 6).filter((gridRow) => countFilled(gridRow) > 1)
      : [];
    const [next, below] = rowsAfterGap;
    const hasNewNames =
      next !== undefined && !next.cells.some(isAmount) && below?.cells.some(isNumeric) === true;
    if (hasNewNames) sections.push([row]);
    else section.push(row);
  }
  return sections.flatMap(arrangeSection);
}

const countFilled = ({ cells }: GridRow) =>
  cells.reduce((count, cell) => count + (cell.trim() === '' ? 0 : 1), 0);

function arrangeSection(rows: readonly GridRow[]): Block[] {
  const counts = rows.slice(0, 4 * titleRowsMax).map(countFilled);
  const width = Math.max(0, ...counts);
  const firstFilled = ({ cells }: GridRow) => cells.findIndex((cell) => cell.trim() !== '');
  const left = Math.min(...rows.slice(0, counts.length).map(firstFilled));
  const isGroupRow = (row: GridRow) =>
    [...(row.spanned ?? [])].some((at) => at > firstFilled(row)) &&
    (countFilled(row) > 1 || firstFilled(row) > left);
  const isTitle = (row: GridRow, at: number) => {
    const isSparse = counts[at]! <= width / 2;
    const isLoneCell = counts[at] === 1 && width > 2;
    return !isGroupRow(row) && isSparse && (firstFilled(row) === left || isLoneCell);
  };
  const found = rows.slice(0, titleRowsMax + 1).findIndex((row, at) => !isTitle(row, at));
  // A sparse row of names is followed by values. A title is followed by names.
  const start =
    found > 0 && counts[found - 1]! > 1 && rows[found]!.cells.some(isAmount) ? found - 1 : Math.max(0, found);
  const first = rows[start];
  const second = rows[start + 1];
  const amounts = second?.cells.flatMap((cell, at) => (isAmount(cell) ? [at] : [])) ?? [];
  const isData = amounts.length > 0 && amounts.every((at) => isAmount(first?.cells[at] ?? ''));
  let end = isData || second === undefined ? start : start + 1;
  const hasNames = (row: GridRow | undefined) =>
    row !== undefined && countFilled(row) > 1 && !row.cells.some(isAmount);
  /** A row with a label of its own is data, unless the corner above it is empty. */
  const isUnlabelled = (at: number) =>
    ['', rows[at - 1]!.cells[left]].includes(rows[at]!.cells[left]) ||
    (at === start + 1 && first?.cells[left] === '');
  while (
    end > start &&
    end - start < headerRowsMax &&
    end + 1 < rows.length &&
    isGroupRow(rows[end - 1]!) &&
    hasNames(rows[end]) &&
    isUnlabelled(end)
  ) {
    end++;
  }
  const toBlock = ({ cells, text = writeRow(cells), page, line }: GridRow) => ({ text, page, line });
  const titles = rows.slice(0, start).map((row) => toBlock({ ...row, cells: row.cells.filter(Boolean) }));
  const header = end > start ? [toBlock(joinNames(rows.slice(start, end)))] : [];
  return [...titles, { header, rows: rows.slice(end).map(toBlock) }];
}

/** Gives each column all the names above it, as in "2025 Q1". */
function joinNames(rows: readonly GridRow[]): GridRow {
  const nameAt = ({ cells, spanned }: GridRow, column: number) => {
    let at = column;
    while (at > 0 && spanned?.has(at) && !cells[at]) at--;
    return cells[at] ?? '';
  };
  const length = Math.max(
    ...rows.map(({ cells, spanned }) => Math.max(cells.length, ...[...(spanned ?? [])].map((at) => at + 1))),
  );
  const cells = Array.from({ length }, (_, at) => [...new Set(rows.map((row) => nameAt(row, at)))].join(' '));
  return { ...rows[0]!, cells };
}
