/** Finds the table that a query means. A large CSV file is read in pieces, with the layout that a sample shows. */
import { isUtf8 } from 'node:buffer';
import { parseRecords, sniffDialect } from '../../../../analysis/tables/dialect.ts';
import { readNumber } from '../../../../analysis/tables/numbers.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { decodeUnpadded } from '../../files/table/decode.ts';
import { keepRows, rowsMax } from '../../files/table/rows.ts';
import {
  describeTotals,
  type Layout,
  layOutTable,
  type Records,
  readRecords,
} from '../../files/table/table.ts';
import { isTotalLabel, watchTotals } from '../../files/table/totals.ts';
import { unpack } from '../../files/table/unpack.ts';
import { describeHiddenTotals } from './hidden-totals.ts';
import { addRowContext } from './row-context.ts';

type Row = readonly string[];

export interface OpenTable {
  readonly columns: Layout['columns'];
  readonly isSheet: boolean;
  readonly hasHeader: boolean;
  /** The rows, in pieces. The lists below are complete once all pieces have been read. */
  readonly pieces: Iterable<readonly Row[]>;
  readonly totals: readonly Row[];
  /** For the author of a query. */
  readonly notes: readonly string[];
  /** For the person who asked. */
  readonly warnings: readonly string[];
  /** Those warnings that name values which were not read. */
  readonly omissions: readonly string[];
}

/** A larger CSV file would take too much time and memory as a whole. */
const wholeBytesMax = 8 * 2 ** 20;
const aboveCharsMax = 1_000;
const pieceBytes = 2 ** 19;
const sample = { headRecords: 1_000, pieceCount: 100, pieceBytes: 4_096 } as const;
const columnsMax = 16_384;
const unpackedBytesMax = 2 ** 26;

/** `wanted` names a sheet, or a further table in it, as in `Costs #2`. @throws Error with the reason */
export function openTable(name: string, bytes: Buffer, wanted: string | undefined): OpenTable {
  if (bytes.length > wholeBytesMax && /\.[ct]sv$/i.test(name)) return openLargeTable(bytes);
  return chooseTable(readSheets(bytes), wanted);
}

export function readSheets(bytes: Buffer): readonly Records[] {
  // `unpack` limits the size to which an office file may expand.
  const checked = unpack({ name: 'it', bytes }, unpackedBytesMax);
  const found =
    'refused' in checked ? { refused: checked.refused.slice(3) } : readRecords(checked, { isShared: true });
  if ('refused' in found) throw new Error(`it ${found.refused}`);
  return found;
}

export function chooseTable(found: readonly Records[], wanted: string | undefined): OpenTable {
  const isSheetName = found.some(({ sheet }) => sheet === wanted);
  // `Sales #2` names the second table of the sheet `Sales`.
  const numbered = isSheetName ? null : /^(.*?) ?#(\d+)$/.exec(wanted ?? '');
  const [, base = wanted, count = '1'] = numbered ?? [];
  const isWanted = ({ sheet, records }: Records) =>
    base === undefined
      ? records.filter((row) => row.some(Boolean)).length > 1
      : (sheet ?? base).toLowerCase() === base.toLowerCase();
  // Small LLMs shorten a sheet's name to its first words.
  const longer = found.filter(({ sheet }) => sheet?.toLowerCase().startsWith(`${base?.toLowerCase()} `));
  const guessed = longer.length === 1 && !found.some(isWanted) ? longer[0] : undefined;
  let read = found.find(isWanted) ?? (wanted === undefined ? found[0] : guessed);
  let layout = read && layOutTable({ ...read, columnsMax });
  for (let left = Number(count) - 1; left > 0 && read && layout; left -= 1) {
    read = layout.rows.nextAt === undefined ? undefined : skipRecords(read, layout.rows.nextAt);
    layout = read && layOutTable({ ...read, columnsMax });
  }
  const names = found.flatMap(({ sheet }) => (sheet === undefined ? [] : `"${sheet}"`)).join(', ');
  if (read === undefined || layout === undefined) {
    throw new Error(`it has no such table. Its sheets with tables: ${names || 'none'}`);
  }
  const { sheet: own, sheet = '', hidden, offset = 0 } = read;
  const { frame, rows } = layout;
  const hiddenCount = [...(hidden ?? [])].filter((at) => at >= 0 && at < (rows.nextAt ?? Infinity)).length;
  const header = frame.header?.filter(Boolean) ?? [];
  // One month's sheet may have a misspelt or further column.
  const isAlike = (row: readonly string[]) =>
    header.filter((name) => row.includes(name)).length > header.length / 2;
  const twins =
    wanted === undefined
      ? found.filter((other) => other.sheet !== own && other.records.slice(0, 50).some(isAlike))
      : [];
  const mayBeCover = wanted === undefined && found.length > 1 && layout.columns.length === 1;
  const context = addRowContext(read, layout);
  const dropAdvice = (warning: string) => warning.replace('; save each as a file', '');
  const unreadParts = [
    ...(hiddenCount > 0
      ? [
          `${countOf(hiddenCount, 'row')} of ${hiddenCount + rows.records.length} left out: a filter or the author hides them. To include them, clear the filter or unhide the rows, and save the file.`,
        ]
      : []),
    ...((mayBeCover && twins.length === 0) || guessed
      ? [`Only the sheet “${sheet}” was read. All sheets: ${names}.`]
      : []),
    ...(twins.length > 0
      ? [
          `Only the sheet “${sheet}” was read. The same columns are in ${twins.map((twin) => `“${twin.sheet}”`).join(', ')}.`,
        ]
      : []),
  ];
  const warnings = [
    ...describeHiddenTotals(layout),
    ...context.warnings,
    ...layout.warnings.map(dropAdvice),
    ...unreadParts,
  ];
  const notes = [
    ...(found.length > 1 ? [`t is the sheet "${sheet}". All sheets: ${names}.`] : []),
    ...(rows.nextAt === undefined
      ? []
      : [`The next table is the sheet "${`${sheet} #${Number(count) + 1}`.trim()}".`]),
    ...(read.hasHiddenColumns ? ['Hidden columns are left out.'] : []),
    ...(offset > 0 ? [`t begins at row ${offset + 1}.`] : []),
    ...layout.notes.filter((note) => !layout.warnings.includes(note) && frame.header !== null),
    ...quoteAbove(read.records, layout),
  ];
  const facts = { isSheet: read.kind === 'sheet', hasHeader: frame.header !== null };
  return {
    ...facts,
    columns: context.columns,
    pieces: [context.records],
    totals: layout.totals.records,
    notes,
    warnings,
    omissions: [...layout.omissions.map(dropAdvice), ...unreadParts],
  };
}

/** A title or an upper header row may state the unit, or what the columns mean. */
function quoteAbove(records: readonly Row[], { frame }: Layout): readonly string[] {
  const above = records.slice(0, frame.start).filter((row) => row.some(Boolean));
  const text = above.map((row) => row.slice(0, row.findLastIndex(Boolean) + 1).join(' | ')).join(' / ');
  return text === '' ? [] : [`Above the table: “${oneLine(text, aboveCharsMax)}”.`];
}

function skipRecords(read: Records, count: number): Records {
  const shift = (rows: Records['hidden']) => new Set([...(rows ?? [])].map((at) => at - count));
  const offset = (read.offset ?? 0) + count;
  return {
    ...read,
    records: read.records.slice(count),
    offset,
    hidden: shift(read.hidden),
    summing: shift(read.summing),
    struck: shift(read.struck),
    comments: new Map([...(read.comments ?? [])].map(([at, text]) => [at - count, text])),
  };
}

function openLargeTable(given: Buffer): OpenTable {
  const bytes = isUtf8(given) && !given.includes(0) ? given : Buffer.from(decodeUnpadded(given)?.text ?? '');
  const head = bytes.toString('utf8', 0, findCut(bytes, 0)).replace(/^\ufeff/, '');
  const dialect = sniffDialect(head);
  const parse = (text: string) => parseRecords(text, dialect, rowsMax);
  const first = parse(head).records.slice(0, sample.headRecords);
  const spread = Array.from({ length: sample.pieceCount }, (_, at) => {
    const from = Math.floor(
      head.length + ((bytes.length - head.length - 2 * sample.pieceBytes) * at) / (sample.pieceCount - 1),
    );
    return parse(bytes.toString('utf8', from, from + sample.pieceBytes).replace(/^.*\n|\n.*$/g, '')).records;
  });
  const records = [...first, ...spread.flat().filter(({ length }) => length === first.at(-1)?.length)];
  const layout = layOutTable({
    ...dialect,
    records,
    notes: [],
    encoding: 'utf-8',
    kind: 'csv',
    isSample: true,
    columnsMax,
  });
  if (layout === undefined) throw new Error('it has no text');
  const { frame, width, columns } = layout;
  const notes = [...frame.notes, ...quoteAbove(records, layout)];
  const warnings = [
    ...describeHiddenTotals(layout, layout.rows.numbers.filter((number) => number <= first.length).length),
    ...(frame.header === null ? ['No header was found.'] : []),
  ];
  const omissions: string[] = [];
  const totals = { records: [] as Row[], numbers: [] as number[] };
  const amounts = columns.flatMap(({ at, column: { form } }) =>
    form?.kind === 'number' ? { at, mark: form.mark } : [],
  );
  const isTotal = watchTotals(amounts.length);
  const toNumber = (cell = '', mark: 'point' | 'comma') =>
    (mark === 'point' && Number(cell)) || readNumber(cell, mark);

  function* readPieces(): Iterable<readonly Row[]> {
    for (let from = 0, offset = 0; from < bytes.length;) {
      const to = findCut(bytes, from);
      const parsed = parse(from === 0 ? head : bytes.toString('utf8', from, to));
      const isPart = to < bytes.length;
      const rows = keepRows(parsed.records, {
        frame: from === 0 ? frame : { ...frame, first: 0 },
        width,
        notes,
        warnings,
        omissions,
        offset,
        isPart,
        delimiter: dialect.delimiter,
      });
      const faults = parsed.notes.map((note) =>
        note.replace(/(?<=in row )\d+/, (row) => String(offset + Number(row))),
      );
      warnings.push(...faults);
      omissions.push(...faults);
      yield rows.records.filter((record, at) => {
        const isLast = !isPart && at === rows.records.length - 1;
        const values = amounts.map((column) => toNumber(record[column.at], column.mark));
        const isLeft =
          isTotal(values, () => isLast || record.some((cell) => isTotalLabel(cell))) ||
          (isLast && record.some((cell) => isTotalLabel(cell, true)));
        if (isLeft) {
          totals.records[totals.numbers.length] = record;
          totals.numbers[totals.numbers.length] = rows.numbers[at]!;
        }
        return !isLeft;
      });
      from = rows.nextAt === undefined ? to : bytes.length;
      offset = offset + parsed.records.length;
    }
    warnings.push(...describeTotals(totals));
  }
  return {
    columns,
    isSheet: false,
    hasHeader: frame.header !== null,
    pieces: readPieces(),
    totals: totals.records,
    notes,
    warnings,
    omissions,
  };
}

/** The end of a piece: the end of a line outside quotation marks, if one is near. */
function findCut(bytes: Buffer, from: number): number {
  if (from + 2 * pieceBytes > bytes.length) return bytes.length;
  const text = bytes.toString('latin1', from, from + 2 * pieceBytes);
  let isQuoted = text.slice(0, pieceBytes).split('"').length % 2 === 0;
  let nearest = 0;
  for (const { 0: sign, index } of text.slice(pieceBytes).matchAll(/"|\r\n?|\n/g)) {
    const end = from + pieceBytes + index + sign.length;
    if (sign === '"') isQuoted = !isQuoted;
    else if (!isQuoted) return end;
    else nearest ||= end;
  }
  return nearest || bytes.length;
}
