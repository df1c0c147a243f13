/** Separates the rows of a table from blank lines, repeated headers, footnotes and further tables. */

import { isMissing } from '../../../../analysis/tables/values.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import { areNames, countFilled, hasLabelForDate, hasQuantity, type TableFrame } from './frame.ts';
import { mayBeShifted } from './surplus-cells.ts';

type Row = readonly string[];

/** The maximum number of rows read, which keeps a numeric column at 8 MB. Further rows are reported as unread. */
export const rowsMax = 1_000_000;

export interface RowsInit {
  readonly frame: TableFrame;
  readonly width: number;
  /** Set for a text file. */
  readonly delimiter?: string | undefined;
  /** Receives a sentence for everything that is left out. */
  readonly notes: string[];
  /** Receives the sentences that concern values. */
  readonly warnings: string[];
  /** Receives the warnings that name values which were not read. */
  readonly omissions?: string[];
  /** The number of records before the first one. */
  readonly offset?: number;
  /** More records follow, so the last ones are no footnotes. */
  readonly isPart?: boolean;
  /** The positions of records that are not shared. */
  readonly hidden?: ReadonlySet<number> | undefined;
}

export interface Rows {
  readonly records: Row[];
  /** The number of each record in the file, as a spreadsheet shows it. */
  readonly numbers: number[];
  /** The position of the record at which another table begins. */
  readonly nextAt?: number | undefined;
}

export function keepRows(records: readonly Row[], init: RowsInit): Rows {
  const { frame, width, notes, warnings, offset = 0, hidden, delimiter } = init;
  const warn = (note: string) => [notes, warnings, init.omissions].map((list) => list?.push(note));
  const kept: Row[] = [];
  const numbers: number[] = [];
  const odd = { short: 0, long: 0, blank: 0, again: 0 };
  const header = frame.header?.join('\0');
  const end = init.isPart ? records.length : endOfRows(records, init);
  let nextAt: number | undefined;
  let firstLong = '';
  const shifted: number[] = [];
  // `width` lacks the columns beyond the limit.
  const cellsMax = Math.max(width, frame.header?.length ?? 0, frame.kinds.length);
  for (let index = frame.first; index < end && kept.length < rowsMax; index += 1) {
    const record = records[index]!;
    if (hidden?.has(index)) continue;
    nextAt = odd.blank > 0 ? findNextTable(records, index, init) : undefined;
    if (nextAt !== undefined) {
      warn(
        `Row ${offset + nextAt + 1} begins another table: only the first one was read; save each as a file.`,
      );
      break;
    }
    // In a single column of numbers or dates, a blank line is a missing value.
    const isBlankRow =
      width > 1 ? record.every(isMissing) : frame.kinds[0] === 'text' && countFilled(record) === 0;
    if (isBlankRow) {
      odd.blank += 1;
      continue;
    }
    if (record[0] === frame.header?.[0] && record.join('\0') === header) {
      // The parts of a long list may each have a title as well.
      if (countFilled(records[index - 1] ?? []) === 1 && numbers.at(-1) === offset + index) {
        kept.pop();
        numbers.pop();
      }
      odd.again += 1;
      continue;
    }
    if (delimiter && record.length > cellsMax && mayBeShifted(record, cellsMax, frame, delimiter)) {
      shifted.push(offset + index + 1);
      continue;
    }
    if (record.length < width) odd.short += 1;
    if (record.length > width && countFilled(record.slice(width)) > 0 && ++odd.long === 1) {
      firstLong = `row ${offset + index + 1}, which ends with “${record
        .slice(width - 1)
        .join(' | ')
        .slice(0, 60)}”`;
    }
    kept.push(record);
    numbers.push(offset + index + 1);
  }
  if (kept.length === rowsMax) warn(`Only the first ${rowsMax} rows were read.`);
  if (odd.again > 0) notes.push(`The header stands in ${countOf(odd.again, 'more row')}, left out.`);
  if (odd.blank > 0) notes.push(`${countOf(odd.blank, 'blank row')} skipped.`);
  if (odd.short > 0) {
    notes.push(`${countOf(odd.short, 'row')} shorter than the header: the missing cells count as missing.`);
  }
  if (odd.long > 0) {
    warn(
      `${countOf(odd.long, 'row')} longer than the header: the surplus cells were left out, so a sum may be wrong. Check ${firstLong}.`,
    );
  }
  if (shifted.length > 0) {
    const example = records[shifted[0]! - offset - 1]!.join(delimiter).slice(0, 100);
    warn(
      `${countOf(shifted.length, 'row')} with too many cells left out (${listRows(shifted)}), so sums and counts are incomplete. Row ${shifted[0]} is “${example}”. Put quotation marks around each value that contains ${JSON.stringify(delimiter)}.`,
    );
  }
  return { records: kept, numbers, nextAt };
}

/** Other names after a blank row begin another table. It may have a title. */
function findNextTable(records: readonly Row[], at: number, { frame, hidden }: RowsInit): number | undefined {
  const isBlank = (index: number) => countFilled(records[index] ?? []) === 0 && !hidden?.has(index);
  if (!isBlank(at - 1) || isBlank(at)) return undefined;
  const isTitle = countFilled(records[at]!) === 1 && !hasQuantity(records[at]!, frame.kinds);
  const names = records[isTitle ? at + 1 : at] ?? [];
  return areNames(names, frame.kinds) && names.join('\0') !== frame.header?.join('\0') ? at : undefined;
}

/** The maximum number of trailing lines examined for footnotes and sources. */
const belowMax = 20;

/** Returns the index after the last data row, excluding trailing blank lines and footnotes. */
function endOfRows(
  records: readonly Row[],
  { frame: { first, kinds }, width, notes, warnings, offset = 0 }: RowsInit,
): number {
  let end = records.length;
  while (end > first && isRule(records[end - 1]!)) end -= 1;
  let start = end;
  const isBalance = (record: Row) => hasLabelForDate(record, kinds);
  // Among rows, `Lot: 7` is a label like others.
  const isData = (at: number) =>
    countFilled(records[at]!) > 1 &&
    hasQuantity(records[at]!, kinds) &&
    hasQuantity(records[at - 1] ?? [], kinds) &&
    isNote(records[first]!, width);
  const isFootnote = (at: number) => isNote(records[at]!, width) && !isData(at);
  while (
    start > first &&
    end - start < belowMax &&
    (isFootnote(start - 1) || isBalance(records[start - 1]!))
  ) {
    start -= 1;
  }
  // A blank row further down does not make footnotes of the full rows above it.
  while (
    start < end &&
    !isRule(records[start]!) &&
    records[start]!.length >= width &&
    hasQuantity(records[start]!, kinds) &&
    !isBalance(records[start]!)
  ) {
    start += 1;
  }
  // Footnotes follow a separator line, or have fewer cells than the data rows.
  const isApart = start > first && records.slice(start, end).some(isRule);
  const below = records.slice(start, end).filter((record) => !isRule(record));
  const areFooters = () => isApart || below.every((record) => record.length < width || isBalance(record));
  if (below.length === 0 || !areFooters()) return end;
  notes.push(`${countOf(below.length, 'line')} below the table left out.`);
  // In a table of texts, nothing tells a footnote from a row.
  const isText = kinds.every((kind) => kind === 'text');
  const valued = records.findIndex(
    (record, at) => at >= start && (isText ? !isRule(record) : hasQuantity(record, kinds)),
  );
  if (valued >= 0) {
    warnings.push(
      `Row ${offset + valued + 1} (“${labelOf(records[valued]!)}”) stands below the table and was left out.`,
    );
  }
  return start;
}

/** Names the first few of these rows. */
export const listRows = (numbers: readonly number[]) =>
  `${numbers.length === 1 ? 'row' : 'rows'} ${numbers.slice(0, 8).join(', ')}${numbers.length > 8 ? ', …' : ''}`;

/** The first cell that has text. */
export const labelOf = (record: Row) => (record.find((cell) => cell.trim() !== '') ?? '').slice(0, 60);

/** Whether a record is empty or a separator line such as `______`. */
function isRule(record: readonly string[]): boolean {
  return record.every((cell) => /^(?:\s*|[_=*-]{3,})$/.test(cell));
}

/** Whether a record is a footnote: blank, a single sentence, or `Source: …`. */
function isNote(record: readonly string[], width: number): boolean {
  const filled = countFilled(record);
  if (width < 2 || isRule(record)) return width > 1;
  const text = record.find((cell) => cell.trim() !== '')!;
  // A note begins with a footnote mark, a fence or a label such as `Source:`, or is a single cell of several
  // words.
  return (
    /^\s*(?:[*†‡]|```|\p{L}[\p{L}\s]{1,20}:)/u.test(text) ||
    (filled === 1 && /\p{L}.*[\s:]|\d\s+\p{L}/u.test(text))
  );
}
