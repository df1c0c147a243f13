/**
 * Puts the fragments of a page into reading order. Most programs draw text in that order, column by column and cell by
 * cell, so the order of drawing is used wherever the geometry agrees with it.
 */
import { isAmount } from '../notation.ts';
import { attachSigns, type Fragment, gapBetween, isOnSameLine } from './fragments.ts';

/** A line of text, or a row of a table whose cells may have several lines. */
export interface Row {
  /** From left to right. */
  readonly cells: readonly Fragment[];
  /** The first and the last baseline. */
  readonly top: number;
  readonly bottom: number;
  readonly size: number;
}

/** A longer jump upwards, in font sizes, begins a column and not a cell. */
const columnJump = 11;
const cellLinesMax = 12;
/** Even a newspaper column has this many characters in a line. */
const proseChars = 24;
/** Bounds the search for the flow that a column belongs to. */
const flowsBack = 8;

/** A flow is a column of the page, or another region that is read from top to bottom. */
export function arrangeFlows(fragments: readonly Fragment[]): Row[][] {
  const runs: Fragment[][] = [];
  for (const [at, fragment] of fragments.entries()) {
    const last = fragments[at - 1];
    if (last === undefined || last.y - fragment.y > columnJump * Math.min(last.size, fragment.size)) {
      runs.push([]);
    }
    runs.at(-1)!.push(fragment);
  }
  const flows: Fragment[][] = [];
  for (const run of runs) {
    const home = flows
      .slice(-flowsBack)
      .findLast((flow) => (!isProse(run) || isInsideTable(run, flow)) && isAligned(run, flow));
    if (home === undefined) flows.push(run);
    else for (const fragment of run) home.push(fragment);
  }
  // Page footers are often drawn first.
  const isAbove = (a: Fragment[], b: Fragment[]) => extent(a).bottom < extent(b).top;
  for (let at = 1; at < flows.length; at++) {
    for (let to = at; to > Math.max(0, at - flowsBack) && isAbove(flows[to]!, flows[to - 1]!); to--) {
      if (flows[to - 1]!.length > 3) break;
      flows.splice(to - 1, 2, flows[to]!, flows[to - 1]!);
    }
  }
  return flows.map((flow) => splitBands(flow).flatMap(readBand));
}

const isProse = (run: readonly Fragment[]) =>
  run.length > 2 && run.filter(({ text }) => text.length >= proseChars).length > 0.4 * run.length;

/** Long names in a column between the columns of a table are no column of text. */
function isInsideTable(run: readonly Fragment[], flow: readonly Fragment[]): boolean {
  const amounts = flow.filter(({ text }) => isAmount(text));
  const start = amounts.reduce((least, { left }) => Math.min(least, left), Number.POSITIVE_INFINITY);
  const end = amounts.reduce((most, { right }) => Math.max(most, right), 0);
  return amounts.length > 0.6 * flow.length && run.every(({ left, right }) => left > start && right < end);
}

/** Whether `run` completes the lines of `flow`, like a table's column or the values that were typed into a form. */
function isAligned(run: readonly Fragment[], flow: readonly Fragment[]): boolean {
  const baselines = new Set(flow.map(({ y }) => Math.round(y)));
  const aligned = run.filter(({ y }) => [-1, 0, 1].some((step) => baselines.has(Math.round(y) + step)));
  return aligned.length > 0.7 * run.length;
}

function extent(fragments: readonly Fragment[]): { readonly top: number; readonly bottom: number } {
  const top = fragments.reduce((least, { y }) => Math.min(least, y), Number.POSITIVE_INFINITY);
  return { top, bottom: fragments.reduce((most, { y }) => Math.max(most, y), top) };
}

/** Cuts wherever everything drawn before is above everything drawn after. */
function splitBands(flow: readonly Fragment[]): Fragment[][] {
  const highestAfter = [...flow];
  for (let at = flow.length - 2; at >= 0; at--) {
    if (highestAfter[at + 1]!.y < flow[at]!.y) highestAfter[at] = highestAfter[at + 1]!;
  }
  const bands: Fragment[][] = [];
  let lowest: Fragment | undefined;
  for (const [at, fragment] of flow.entries()) {
    const next = highestAfter[at]!;
    if (lowest === undefined || (next.y > lowest.y && !isOnSameLine(lowest, next))) bands.push([]);
    bands.at(-1)!.push(fragment);
    if (lowest === undefined || fragment.y > lowest.y) lowest = fragment;
  }
  return bands;
}

/** One row if the band consists of wrapped cells side by side, and otherwise one row for each line. */
function readBand(band: readonly Fragment[]): Row[] {
  const lines: Fragment[][] = [];
  for (const fragment of band.toSorted((a, b) => a.y - b.y)) {
    const line = lines.at(-1);
    if (line !== undefined && isOnSameLine(line[0]!, fragment)) line.push(fragment);
    else lines.push([fragment]);
  }
  const rows = lines.map((line) => attachSigns(line.sort((a, b) => a.left - b.left)));
  const cells = rows.length > 1 && rows.length <= 2 * cellLinesMax ? stackCells(band) : undefined;
  if (cells !== undefined) return [{ cells, ...extent(band), size: cells[0]!.size }];
  return rows.map((line) => ({ cells: line, ...extent(line), size: line[0]!.size }));
}

function stackCells(band: readonly Fragment[]): Fragment[] | undefined {
  const stacks: Fragment[][] = [];
  for (const fragment of attachSigns(band)) {
    const last = stacks.at(-1)?.at(-1);
    const step = last === undefined ? 0 : (fragment.y - last.y) / last.size;
    if (last !== undefined && step > 0.5 && step < 2.2 && gapBetween(last, fragment) < 0) {
      stacks.at(-1)!.push(fragment);
    } else {
      stacks.push([fragment]);
    }
  }
  if (stacks.some((stack) => stack.filter(({ text }) => isAmount(text)).length > 1)) return undefined;
  const cells = stacks
    .map((stack) => ({
      ...stack[0]!,
      parts: stack.length === 1 ? stack[0]!.parts : undefined,
      text: stack.map(({ text }) => text).join('\n'),
      left: Math.min(...stack.map(({ left }) => left)),
      right: Math.max(...stack.map(({ right }) => right)),
    }))
    .sort((a, b) => a.left - b.left);
  const isSideBySide = cells.every((cell, at) => at === 0 || gapBetween(cells[at - 1]!, cell) > 0);
  return isSideBySide && cells.length > 1 ? cells : undefined;
}
