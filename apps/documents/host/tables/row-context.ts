/**
 * What a person sees in a sheet besides its values: strike-through, headings between the rows, comments and ditto marks.
 * The first three become columns, because only the question decides whether such a row counts.
 */

import { readNumber } from '../../../../analysis/tables/numbers.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { countFilled } from '../../files/table/frame.ts';
import { labelOf } from '../../files/table/rows.ts';
import { type Layout, type Records, typeColumns } from '../../files/table/table.ts';
import { isNear } from '../../files/table/totals.ts';

type Row = readonly string[];

const dittoMark = /^(?:-? ?["”“〃] ?-?|''|ditto)$/i;
const quotedMax = 5;
/** In a narrower table, a row with one cell is often a row that lacks its values. */
const wideColumnsMin = 4;

export function addRowContext(read: Records, layout: Layout) {
  const { columns, rows, width } = layout;
  const places = rows.numbers.map((number) => number - (read.offset ?? 0) - 1);
  const sections = findSections(read, layout, places);
  const comments = places.map((at) => read.comments?.get(at) ?? '');
  const added = Object.entries({
    is_struck_out: places.map((at) => (read.struck?.has(at) ? '1' : '0')),
    section_heading: sections,
    cell_comment: comments,
  }).filter(([, cells]) => cells.some((cell) => cell !== '' && cell !== '0'));
  const extra = places.map((_, row) => added.map(([, cells]) => cells[row]!));
  const typed = typeColumns(
    added.map(([name]) => name),
    extra,
    { ...read, stored: new Set() },
  );
  const { records, count } = resolveDittoMarks(rows.records, columns);
  return {
    columns: [...columns, ...typed.columns.map((column, at) => ({ at: width + at, column }))],
    records:
      added.length === 0
        ? records
        : records.map((record, row) => [
            ...Array.from({ length: width }, (_, at) => record[at] ?? ''),
            ...extra[row]!,
          ]),
    warnings: [
      ...quoteSome('Rows that look like headings divide the table', sections),
      ...quoteSome('Some rows have comments', comments),
      ...(count > 0 ? [`The value above replaces ${countOf(count, 'ditto mark')}.`] : []),
    ],
  };
}

function quoteSome(opening: string, texts: readonly string[]): readonly string[] {
  const distinct = [...new Set(texts)].filter(Boolean);
  const quoted = distinct.slice(0, quotedMax).map((text) => `“${oneLine(text, 100)}”`);
  return quoted.length === 0
    ? []
    : [`${opening}: ${quoted.join(', ')}${distinct.length > quotedMax ? ' and more' : ''}.`];
}

/** For each row, the nearest heading above it: a line with one text, before a line with several cells. */
function findSections(
  { records, offset = 0 }: Records,
  { frame, columns, totals }: Layout,
  places: readonly number[],
): readonly string[] {
  const totalPlaces = new Set(totals.numbers.map((number) => number - offset - 1));
  const filledAt = (at: number) => countFilled(records[at] ?? []);
  const isHeading = (at: number) => {
    const startsSection = () =>
      at === frame.first ||
      filledAt(at - 1) === 0 ||
      totalPlaces.has(at - 1) ||
      columns.length >= wideColumnsMin;
    const isLoneLabel = filledAt(at) === 1 && /\p{L}{2}/u.test(labelOf(records[at]!));
    if (!isLoneLabel) return false;
    const cellsBelow = filledAt(at + 1) || filledAt(at + 2);
    return cellsBelow > 1 && startsSection();
  };
  const amount = columns.find(({ column }) => column.type === 'number');
  const { form, values } = amount?.column ?? {};
  const headings: string[] = [];
  let section = { heading: '', start: 0, sum: 0, end: Infinity };
  const close = () => headings.fill('', Math.min(section.end, headings.length));
  for (let at = frame.first; headings.length < places.length || totalPlaces.has(at); at += 1) {
    if (isHeading(at)) {
      close();
      section = { heading: labelOf(records[at]!), start: headings.length, sum: 0, end: Infinity };
    }
    // A section ends at the last row that sums it up.
    if (totalPlaces.has(at) && form?.kind === 'number') {
      const total = readNumber(records[at]![amount!.at] ?? '', form.mark);
      if (isNear(total, section.sum, headings.length - section.start)) section.end = headings.length;
    }
    if (at < places[headings.length]! || headings.length === places.length) continue;
    section.sum += values?.[headings.length] || 0;
    headings.push(section.heading);
  }
  return close();
}

function resolveDittoMarks(given: readonly Row[], columns: Layout['columns']) {
  const records = [...given];
  let count = 0;
  for (const { at } of columns) {
    for (let row = 1; row < records.length; row += 1) {
      const above = records[row - 1]![at];
      if (!above || !dittoMark.test(records[row]![at]?.trim() ?? '') || dittoMark.test(above)) continue;
      records[row] = records[row]!.with(at, above);
      count += 1;
    }
  }
  return { records, count };
}
