/** Finds every value that differs between two outputs of a command, and learns which of them always differ. */

export interface StateLine {
  readonly text: string;
  readonly line: number;
}

/** A line that was edited, added or removed. */
export interface Edit {
  readonly now?: StateLine | undefined;
  readonly old?: StateLine | undefined;
  /** Names each changed value by its line's words and its position, so that it is recognised in other outputs. */
  readonly values: readonly string[];
}

/** A date such as `Mon, 1 Jan 2024` or `2024-01-01`, or a time such as `09:30:00Z`. */
export const timestamp = /(?:\w{3}, )?\d\d? \w{3} \d{4}|\d{4}-\d\d-\d\dT?|\d\d:\d\d:\d\d\S*/g;

/** A size as `df` prints it, with a unit or in blocks. */
const size = /^(?:[\d.]+[KMGT]|\d{6,})$/;

export const splitState = (text: string): StateLine[] =>
  text
    .split('\n')
    .map((line, at) => ({ text: line.trim().replaceAll(/\s+/g, ' '), line: at + 1 }))
    .filter((row) => row.text !== '');

const toWords = ({ text }: StateLine) =>
  text.replaceAll(timestamp, (time) => time.replaceAll(/[ ,]/g, '')).split(/[ ,;="]+/);
const toShape = (line: StateLine) =>
  toWords(line)
    .map((word) => (/\d/.test(word) ? '#' : word))
    .join(' ');

/** Lines that differ only in words with digits are paired in their order. */
export function listEdits(before: readonly StateLine[], after: readonly StateLine[]): Edit[] {
  const removed = Map.groupBy(subtract(before, after).reverse(), toShape);
  const edits = subtract(after, before).map((now): Edit => {
    const shape = toShape(now);
    const old = removed.get(shape)?.pop();
    if (old === undefined) return { now, values: [shape] };
    const oldWords = toWords(old);
    return {
      now,
      old,
      values: toWords(now).flatMap((word, at) => (word === oldWords[at] ? [] : `${at} ${shape}`)),
    };
  });
  return [
    ...edits,
    ...[...removed].flatMap(([shape, lines]) => lines.map((old) => ({ old, values: [shape] }))),
  ];
}

/** Returns in how many of the `steps` the steadiest value of an edit has changed. */
export function countChanges(steps: readonly (readonly Edit[])[]): (edit: Edit) => number {
  const changed = steps.map((edits) => new Set(edits.flatMap(({ values }) => values)));
  return ({ values }) =>
    values.reduce(
      (least, value) => Math.min(least, changed.filter((changes) => changes.has(value)).length),
      steps.length,
    );
}

/**
 * A gauge is a line with a percentage, as in `df`, in which only numbers have changed. Its move is the share of
 * the way to 100 %, so that 98 to 100 is large, and 28 to 30 is small.
 */
function measureGauge({ now, old }: Edit): number | undefined {
  if (now === undefined || old === undefined || !now.text.includes('%')) return undefined;
  const oldWords = toWords(old);
  const pairs = toWords(now).flatMap((word, at) => (word === oldWords[at] ? [] : [[word, oldWords[at]!]]));
  if (!pairs.flat().every((word) => /^\d+(?:\.\d+)?(?:%|[a-z]{0,3})$/i.test(word))) return undefined;

  const moves = pairs
    .filter((pair) => pair.every((word) => word.endsWith('%')))
    .map((pair) => pair.map(Number.parseFloat).sort((a, b) => a - b))
    .map(([low = 0, high = 0]) => (high - low) / (Math.max(100, high) - low) || 0);
  if (moves.length > 0) return moves.reduce((a, b) => Math.max(a, b));

  const isRoundedAway =
    oldWords.some((word) => /^\d+%$/.test(word)) && pairs.flat().every((word) => size.test(word));
  return isRoundedAway ? 0 : undefined;
}

/** Returns by how much a gauge has moved further than in any of the `steps`, up to 1. */
export function rateGauges(steps: readonly (readonly Edit[])[]): (edit: Edit) => number | undefined {
  const usual = new Map<string, number>();
  for (const edit of steps.flat()) {
    const move = measureGauge(edit);
    if (move === undefined) continue;
    const shape = toShape(edit.now!);
    usual.set(shape, Math.max(move, usual.get(shape) ?? 0));
  }

  return (edit) => {
    const move = measureGauge(edit);
    return move && move - (usual.get(toShape(edit.now!)) ?? 0);
  };
}

/** Equal lines count as often as they occur. */
function subtract(lines: readonly StateLine[], others: readonly StateLine[]): StateLine[] {
  const unmatched = Map.groupBy(others, ({ text }) => text);
  return lines.filter(({ text }) => unmatched.get(text)?.pop() === undefined);
}

/** Whether one of several neighbouring numbers has changed, as the length of a queue does in `ss`. */
export function isCounterEdit(old: StateLine, now: StateLine): boolean {
  const withoutCounts = ({ text }: StateLine) => text.replaceAll(/(?: \d+){2,}(?= |$)/g, '');
  return withoutCounts(old) === withoutCounts(now) && listEdits([old], [now])[0]?.values.length === 1;
}
