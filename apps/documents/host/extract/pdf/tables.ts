/** Finds tables in the rows of a page, and gives each cell its column. It uses only the positions of text. */
import { isAmount, isNumeric } from '../notation.ts';
import { type Fragment, gapBetween } from './fragments.ts';
import type { Row } from './rows.ts';

interface Column {
  left: number;
  right: number;
  /** The rows that have a cell in it. */
  readonly rows: Set<number>;
  hasAmount: boolean;
}

export interface Grid {
  readonly columns: readonly Column[];
  readonly header: readonly (readonly string[])[];
  readonly body: readonly (readonly string[])[];
  readonly isContinued: boolean;
}

/** In font sizes. */
const rowGapMax = 4;
/** Rows in a sequence that have only a label, such as "Operating expenses:". */
const labelRowsMax = 4;
const headerRowsMax = 5;
const columnsMax = 64;

/** Replaces the rows of each table by a grid. `previous` is a table that ended the page before. */
export function findTables(rows: readonly Row[], previous: Grid | undefined): (Row | Grid)[] {
  const rowsAndGrids: (Row | Grid)[] = [];
  for (let at = 0; at < rows.length;) {
    const end = findEnd(rows, at);
    const run = rows.slice(at, end);
    const isAtTop = rowsAndGrids.length <= 2 && rowsAndGrids.every((block) => 'cells' in block);
    const continued = previous !== undefined && isAtTop ? continueGrid(run, previous) : undefined;
    const isTable = run.filter(({ cells }) => cells.length > 1).length > 1;
    const columns = isTable && continued === undefined ? findColumns(run) : [];
    if (columns.length > 1 && columns.length <= columnsMax) {
      // A heading that spans several columns may be alone in its row.
      for (let above = rowsAndGrids.at(-1); run.length < end - at + 3; above = rowsAndGrids.at(-1)) {
        if (above === undefined || !('cells' in above) || run[0]!.top - above.bottom > 2.2 * above.size) {
          break;
        }
        if (above.cells[0]!.left < columns[1]!.left - 2 * above.size) break;
        // A caption is centred over the whole table.
        const { left, right } = above.cells[0]!;
        if (Math.abs(left + right - columns[0]!.left - columns.at(-1)!.right) < 4 * above.size) break;
        run.unshift(above);
        rowsAndGrids.pop();
      }
      rowsAndGrids.push(buildGrid(run, columns));
    } else if (continued !== undefined) rowsAndGrids.push(continued);
    else for (const row of run) rowsAndGrids.push(row);
    at = end;
  }
  return rowsAndGrids;
}

/** The end of the table that begins at `start`, or `start + 1`. */
function findEnd(rows: readonly Row[], start: number): number {
  let end = start + 1;
  if (rows[start]!.cells.length < 2) return end;
  let hasAmounts = rows[start]!.cells.slice(1).some(({ text }) => isAmount(text));
  for (let at = end; at < rows.length && at - end <= labelRowsMax; at++) {
    const row = rows[at]!;
    const above = rows[at - 1]!;
    const lastFull = rows[end - 1]!;
    const gap = (row.top - above.bottom) / row.size;
    if (gap > rowGapMax) break;
    const [first] = row.cells as [Fragment];
    if (row.cells.length > 1) {
      const isValues = row.cells.slice(1).some(({ text }) => isAmount(text));
      // After a distance, a row without values is the header of the next table.
      const isNames = row.cells.length > 2 || first.left > lastFull.cells[0]!.right;
      const endsTable = () => {
        if (hasAmounts) return isNames && (gap > 2.4 || at > end);
        return at > end && end === start + 1;
      };
      if (!isValues && endsTable()) break;
      // In a table without amounts, only the distance shows that a lone line is the caption of the next table.
      const stepTo = (index: number) => rows[index]!.top - rows[index - 1]!.bottom;
      const followsLoneLine = !isValues && at > end && end > start + 1;
      if (followsLoneLine && stepTo(end) > 1.25 * stepTo(start + 1)) break;
      hasAmounts ||= isValues;
      end = at + 1;
      continue;
    }
    const crossed = lastFull.cells.filter((cell) => gapBetween(cell, first) < 0);
    const isInFirstColumn = first.left < lastFull.cells[0]!.right;
    if (crossed.length > 1 && (isInFirstColumn || hasAmounts)) break;
    const isWrapped = at === end && gap < 1.5 && crossed.length === 1 && !isInFirstColumn;
    if (isWrapped) end = at + 1;
  }
  return end;
}

/** The fullest rows define the columns, so that a cell that spans columns does not join them. */
function findColumns(rows: readonly Row[]): Column[] {
  const columns: Column[] = [];
  const fullestFirst = [...rows.entries()].sort(
    ([a, rowA], [b, rowB]) => rowB.cells.length - rowA.cells.length || b - a,
  );
  for (const [at, { cells }] of fullestFirst) {
    for (const cell of cells) {
      if (columns.length > columnsMax) return columns;
      const [column, another] = columns.filter((column) => gapBetween(column, cell) < 0);
      const { left, right } = cell;
      const hasAmount = isAmount(cell.text);
      if (column === undefined) columns.push({ left, right, rows: new Set([at]), hasAmount });
      else if (another === undefined) widen(column, { left, right, rows: new Set([at]), hasAmount });
    }
  }
  columns.sort((a, b) => a.left - b.left);
  // A centred name may miss the right-aligned values below it.
  const isOnlyName = (column: Column) => !column.hasAmount && [...column.rows].every((row) => row < 3);
  // Spreadsheets align names to the left, so values end just before the name of the next column.
  const isNextName = (left: Column, right: Column) =>
    left.hasAmount && isOnlyName(right) && gapBetween(left, right) < 0.8 * rows[0]!.size;
  const distance = (left: Column, right: Column) =>
    isNextName(left, right) ? Number.MAX_VALUE : gapBetween(left, right);
  const named = new Set<Column>();
  for (;;) {
    const [pair] = columns
      .slice(1)
      .map((right, at) => ({ at, left: columns[at]!, right }))
      .filter(({ left, right }) => ![...left.rows].some((row) => right.rows.has(row)))
      .filter(
        ({ left, right, at }) => isOnlyName(left) !== isOnlyName(right) || (at === 0 && !right.hasAmount),
      )
      .filter(({ left, right }) => !named.has(left) || !isNextName(left, right))
      .sort((a, b) => distance(a.left, a.right) - distance(b.left, b.right));
    if (pair === undefined) return columns;
    named.add(pair.left);
    widen(pair.left, pair.right);
    columns.splice(pair.at + 1, 1);
  }
}

function widen(column: Column, other: Column): void {
  column.left = Math.min(column.left, other.left);
  column.right = Math.max(column.right, other.right);
  column.hasAmount ||= other.hasAmount;
  for (const row of other.rows) column.rows.add(row);
}

function buildGrid(rows: readonly Row[], columns: readonly Column[]): Grid {
  const placed = rows.map((row) => placeCells(row, columns));
  const isBody = (cells: readonly string[]) =>
    cells.slice(1).some(isAmount) || cells.slice(1).every((cell) => cell === '');
  const bodyAt = placed.findIndex(isBody);
  const stackedCount = Math.max(
    1,
    placed.findIndex(([label]) => label !== ''),
  );
  const hasValues = placed.some((cells) => cells.slice(1).some(isAmount));
  const isPlain = !hasValues || bodyAt > headerRowsMax || bodyAt < 0;
  const count = Math.min(isPlain ? stackedCount : bodyAt, headerRowsMax, rows.length - 1);
  const names = rows.slice(0, count).map((row, at) => spreadNames(row, columns, placed.slice(at + 1, count)));
  // Rows with labels of their own may be data, so they stay apart.
  const isOneHeader = names.filter(([label]) => label !== '').length <= 1;
  const joined = columns.map((_, at) =>
    names
      .map((cells) => cells[at])
      .filter(Boolean)
      .join('\n'),
  );
  const header = count > 0 && isOneHeader ? [joined] : names;
  return { columns, header, body: joinWrapped(rows.slice(count), placed.slice(count)), isContinued: false };
}

/** The rows as the rest of `previous`, if they fit its columns and have no header of their own. */
function continueGrid(rows: readonly Row[], previous: Grid): Grid | undefined {
  const { columns, header } = previous;
  const fits = ({ cells }: Row) =>
    cells.every((cell) => columns.filter((column) => gapBetween(column, cell) < 0).length === 1);
  if (rows[0]!.cells.length < 2 || rows.filter(fits).length < 0.8 * rows.length) return undefined;
  const placed = rows.map((row) => placeCells(row, columns));
  const first = placed[0]!;
  const isHeaderAgain = header.some((names) => names.join().replaceAll('\n', ' ') === first.join());
  const hasAmounts = columns.slice(1).some(({ hasAmount }) => hasAmount);
  if (!isHeaderAgain && hasAmounts && !first.slice(1).some(isAmount)) return undefined;
  const from = isHeaderAgain ? 1 : 0;
  return { columns, header, body: joinWrapped(rows.slice(from), placed.slice(from)), isContinued: true };
}

/** A text that nearly touches the next column was joined with its value. */
function splitAcross(cell: Fragment, columns: readonly Column[]): readonly Fragment[] {
  const crossedBy = (part: Fragment) => columns.filter((column) => gapBetween(column, part) < 0);
  const crossed = crossedBy(cell);
  if (crossed.length < 2) return [cell];
  if (cell.parts?.every((part) => crossedBy(part).length === 1)) return cell.parts;
  const [, label, value = ''] = /^(.*\S) (\S+)$/.exec(cell.text) ?? [];
  const { left, right, hasAmount } = crossed.at(-1)!;
  const estimatedValueLeft = cell.right - 0.7 * cell.size * value.length;
  const isValue =
    hasAmount && isAmount(value) && cell.right <= right + 1 && estimatedValueLeft < left + cell.size;
  return label !== undefined && isValue
    ? [
        { ...cell, text: label, right: crossed[0]!.right },
        { ...cell, text: value, left },
      ]
    : [cell];
}

function placeCells({ cells }: Row, columns: readonly Column[]): string[] {
  const texts = columns.map(() => '');
  for (const cell of cells.flatMap((fragment) =>
    cells.length > 1 ? splitAcross(fragment, columns) : fragment,
  )) {
    const gaps = columns.map((column) => gapBetween(column, cell));
    const first = gaps.findIndex((gap) => gap < 0);
    let at = first < 0 || isNumeric(cell.text) ? gaps.indexOf(Math.min(...gaps)) : first;
    if (texts[at] !== '' && (gaps[at + 1] ?? 0) < 0) at += 1;
    // Two numbers in one cell must not look like one.
    texts[at] += texts[at] === '' ? cell.text : `${isNumeric(cell.text) ? ';' : ''} ${cell.text}`;
  }
  return texts;
}

/** A name that is centred over several columns belongs to each of them. */
function spreadNames(row: Row, columns: readonly Column[], below: readonly string[][]): string[] {
  const texts = placeCells(row, columns);
  const middle = ({ left, right }: Pick<Column, 'left' | 'right'>) => (left + right) / 2;
  // A name that begins its column and has no name below it is not centred over other columns.
  const isComplete = ({ left }: Fragment) =>
    columns.some((column, at) => column.left === left && below.every((cells) => cells[at] === ''));
  const names = row.cells.filter((cell) => cell.left > columns[0]!.right && !isComplete(cell));
  if (below.length === 0 || names.length === 0) return texts;
  const nearest = columns.map((column, at) => {
    const distances = names.map((name) => Math.abs(middle(name) - middle(column)));
    return at === 0 || row.cells.some((cell) => cell.left === column.left && isComplete(cell))
      ? undefined
      : names[distances.indexOf(Math.min(...distances))];
  });
  for (const name of names) {
    let from = nearest.indexOf(name);
    let to = nearest.lastIndexOf(name);
    const offset = () => (columns[from]!.left + columns[to]!.right) / 2 - middle(name);
    while (from >= 0 && from < to && Math.abs(offset()) > 2 * name.size) offset() > 0 ? to-- : from++;
    const own = texts.indexOf(name.text, Math.max(0, from));
    if (from >= 0 && own >= from && own <= to) texts.fill(name.text, from, to + 1);
  }
  return texts;
}

/** Joins the lines of cells that were drawn as rows of their own. */
function joinWrapped(rows: readonly Row[], placed: readonly string[][]): string[][] {
  const body: string[][] = [];
  const stepTo = (at: number) => {
    // A label that is centred between two rows is lower than the rest of its row.
    const above = rows[at - 1]?.cells.find((cell) => gapBetween(cell, rows[at]!.cells[0]!) < 0);
    const baseline = above !== undefined && !above.text.includes('\n') ? above.y : rows[at - 1]?.bottom;
    return rows[at]!.top - (baseline ?? Number.NEGATIVE_INFINITY);
  };
  const rowStep = placed.reduce(
    (least, [label], at) => (label === '' ? least : Math.min(least, stepTo(at))),
    Number.POSITIVE_INFINITY,
  );
  for (const [at, cells] of placed.entries()) {
    const above = body.at(-1);
    const isClose = stepTo(at) < 1.45 * rows[at]!.size;
    const isRest = (cell: string, column: number) => {
      if (cell === '') return true;
      if (column === 0 || isNumeric(cell)) return false;
      const looksWrapped = stepTo(at) < 0.9 * rowStep || /^\p{Ll}/u.test(cell);
      return looksWrapped && above?.[column] !== '' && !isNumeric(above![column]!);
    };
    const isLabelRest = () =>
      above!.slice(1).every((cell) => cell === '') && !above![0]!.endsWith(':') && /^\p{Ll}/u.test(cells[0]!);
    const continuesRowAbove = () => cells.every(isRest) || isLabelRest();
    if (above === undefined || !isClose || !continuesRowAbove()) body.push([...cells]);
    else for (const [column, cell] of cells.entries()) above[column] = `${above[column]}\n${cell}`.trim();
  }
  return body;
}
