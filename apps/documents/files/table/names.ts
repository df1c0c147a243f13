/** Names the columns of a table from its header rows. */

import { isMissing } from '../../../../analysis/tables/values.ts';
import { countFilled, type TableFrame, usualWidth } from './frame.ts';

/** Maximum length of a column name. Survey questions often differ only at the end, so the middle is cut. */
const nameCharsMax = 120;

function shorten(text: string): string {
  const half = nameCharsMax / 2 - 1;
  return text.length <= nameCharsMax
    ? text
    : `${text.slice(0, half).trimEnd()} … ${text.slice(-half).trimStart()}`;
}

/** Header cells made distinct and non-empty; as wide as the header or as a usual row, whichever is wider. */
export function nameColumns(
  records: readonly (readonly string[])[],
  { first, header, groups, units }: TableFrame,
  { notes, warnings, columnsMax }: { notes: string[]; warnings: string[]; columnsMax: number },
): string[] {
  if (records.every((record) => countFilled(record) === 0)) return [];
  const usual = usualWidth(records.slice(first, first + 5000));
  const wanted = header === null ? Math.max(usual, 1) : Math.max(header.length, usual);
  const width = Math.min(wanted, columnsMax);
  if (wanted > columnsMax) {
    for (const list of [notes, warnings]) {
      list.push(`Only the first ${columnsMax} of ${wanted} columns were read.`);
    }
  }
  if (header === null) {
    notes.push(
      'No header: the columns are numbered. If there is one, say “the first row is the header” in the question.',
    );
  }
  const seen = new Map<string, number>();
  const doubled = new Set<string>();
  let group = '';
  let last = '';
  const written = (header ?? []).map((cell) => cell.replace(/\s+/g, ' ').trim());
  const names = Array.from({ length: width }, (_, index) => {
    const own = written[index] ?? '';
    group = (groups?.[index] ?? '').trim() || group;
    // `Response` below one question after another: the question makes the difference.
    const isRepeated = group !== '' && own !== '' && written.filter((name) => name === own).length > 1;
    const unit = isMissing(units?.[index] ?? '') ? '' : units![index]!.trim().replace(/^[[(]|[\])]$/g, '');
    // `Sales` above two columns, `home` and `abroad` below it.
    last = own || (unit === '' ? '' : last);
    const told = isRepeated ? `${group}: ${own}` : last || (groups?.[index] ?? '').trim();
    const columnLabel = told === '' ? `column ${index + 1}` : shorten(told);
    const unitSuffix = unit === '' ? '' : ` (${unit})`;
    const base = columnLabel + unitSuffix;
    const times = (seen.get(base) ?? 0) + 1;
    seen.set(base, times);
    if (times > 1) doubled.add(base);
    return times === 1 ? base : `${base} (${times})`;
  });
  for (const base of doubled) {
    notes.push(`The header names “${base}” ${seen.get(base)} times; later ones are numbered.`);
  }
  return names;
}
