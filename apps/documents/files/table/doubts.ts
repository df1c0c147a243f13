/**
 * Notes about ambiguous cells. Nothing is guessed: each note names a cell and says how to request the other reading.
 */
import { isNumber } from '../../../../analysis/tables/dialect.ts';
import { momentIn, unitBehind } from './moments.ts';

/** Lists other plausible readings of a numeric column. */
export function listAmbiguities(
  name: string,
  probe: readonly string[],
  read: (cell: string) => number,
): readonly string[] {
  const values = probe.map(read);
  const [cell] = probe;
  const notes: string[] = [];
  const unit = unitBehind(values);
  if (unit !== undefined) {
    notes.push(
      `“${name}” holds numbers; “${cell}” may be ${new Date(momentIn(unit, values[0]!)).toISOString().slice(0, 10)}. If so, say “${name} is a date” in the question.`,
    );
  }
  if (probe.length > 1 && probe.every((cell) => /^\d[.,]\d{2,}E\+1\d$/i.test(cell.trim()))) {
    notes.push(
      `“${name}” holds “${cell}”: if these are numbers of articles or accounts, a spreadsheet has cut their last digits; export the column as text.`,
    );
  }
  const none = signOfNone(values);
  if (none !== undefined) {
    notes.push(
      `“${name}”: ${none} is far from all others; if it stands for “no value”, say “${none} means nothing” in the question.`,
    );
  }
  return notes;
}

/** Finds a sentinel for missing values, such as a repeated `-9999` that is far from all other values. */
function signOfNone(values: readonly number[]): number | undefined {
  const nines = values.filter((value) => /^-?99+(?:\.9+)?$/.test(`${value}`));
  // Take the largest run of nines as the sentinel, because a smaller one such as `99` may be a real value.
  const sign = nines.reduce((far, value) => (Math.abs(value) > Math.abs(far) ? value : far), 0);
  if (nines.filter((value) => value === sign).length < 2) return undefined;
  const isClose = (value: number) => value !== sign && Math.abs(value) > Math.abs(sign) / 3;
  return values.some(isClose) ? undefined : sign;
}

/** Matches amounts that are not plain numbers, such as `1.2M`, `<0.5` or `1:23:45`. */
const amount = /^[<>~≈≤≥]?\s?(?:\d+(?:,\d{3})*(?:[.,]\d+)?|\d{1,3}(?::\d\d){1,2}(?:[.,]\d+)?)\s?[kKMB+]?$/;

/** Notes that explain why a column is typed as text although most of its cells are amounts. */
export function amountsIn(name: string, probe: readonly string[]): readonly string[] {
  const amounts = probe.filter((cell) => amount.test(cell.trim()) || isNumber(cell));
  const odd = probe.find((cell) => !isNumber(cell));
  if (odd === undefined || new Set(amounts).size < 2 || amounts.length < probe.length / 2) return [];
  return [
    `“${name}” was read as text because of cells such as “${odd.trim().slice(0, 40)}”; write plain numbers, or nothing, to have it counted.`,
  ];
}
