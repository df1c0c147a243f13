/** Turns records into sources that an answer can cite. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import {
  describeWindow,
  hasWhole,
  joinWindows,
  type SourceRecord,
  showTime,
} from '../../../protocol/sources/index.ts';
import { tableName } from '../../documents/client/file-schemas.ts';
import type { SourceAnswer } from './ask-source.ts';
import type { FoldedRecord } from './folded-record.ts';

/** The records that one file has for one identifier or one set of words. */
export function groupRecords(records: readonly SourceRecord[]): SourceRecord[][] {
  const keyOf = ({ identifier, file, count, score }: SourceRecord) =>
    JSON.stringify([identifier, file, count, score]);
  return [...Map.groupBy(records, keyOf).values()];
}

/** Cites several records of one file as one source. The citation's place says so if more records match. */
export function citeRecords(
  { name, owner }: Pick<SourceAnswer, 'name' | 'owner'>,
  records: readonly FoldedRecord[],
  count = records[0]!.count ?? records.length,
): Evidence {
  const { file, line, place: recordPlace, at, firstAt, lastAt } = records[0]!;
  const lines = [...new Set(records.flatMap((record) => record.line ?? []))];
  const places = new Set(records.flatMap((record) => record.place ?? []));
  const amount = count > records.length ? `${records.length} of ${count} records` : countOf(count, 'record');
  const place = [
    file && oneLine(file, 200),
    lines.length > 0 && oneLine(`${lines.length === 1 ? 'line' : 'lines'} ${lines.join(', ')}`, 80),
    oneLine([...places].join('; '), 160),
  ];
  const isSample = count > records.length && firstAt !== undefined && lastAt !== undefined;
  const times = isSample
    ? `all ${count} are ${describeWindow({ since: firstAt, until: lastAt })}; these are ${describeWindow(joinWindows(records.map((record) => ({ since: record.at, until: record.at }))))}`
    : undefined;

  const { spread } = records[0]!;
  const commonSpread = records.every((record) => record.spread === spread) ? spread : undefined;

  return {
    by: name,
    place: `${place.filter(Boolean).join(', ') || 'its records'}${count > 1 ? ` (${amount})` : ''}${commonSpread ? `. ${showSpread(commonSpread)}` : ''}`,
    text: records.map((record) => showRecord(record, commonSpread === undefined)).join('\n'),
    isRecord: true,
    ...(owner !== undefined && { owner }),
    ...(file !== undefined && { file }),
    ...(line !== undefined && { line }),
    ...(recordPlace !== undefined && { recordPlace }),
    ...(at !== undefined && { at, context: times ?? showTime(at) }),
  };
}

export const showSpread = (spread: string) => oneLine(`Reported by ${spread}`, 400);

function showRecord({ text, change, spread }: FoldedRecord, showsSpread: boolean): string {
  const line = showsSpread && spread !== undefined ? `${text} [${showSpread(spread)}]` : text;
  return change === undefined ? line : `${change}:\n${line}`;
}

/** Of a table's passage, only the header and the rows that have the identifier. The other rows are look-alikes. */
export function narrowToRows(evidence: Evidence, identifier: string): Evidence {
  const lines = evidence.text.split('\n');
  if (!tableName.test(evidence.file ?? '') || !hasWhole(evidence.text, identifier)) return evidence;

  const header = lines.findIndex((line) => /^[^#]/.test(line));
  const rows = lines.filter((line, at) => at === header || hasWhole(line, identifier));
  const { version: _, passageCount: __, ...rest } = evidence;
  const place = rest.place?.replace(/\bline (?=\d+$)/, 'at or after line ');
  return { ...rest, ...(place !== undefined && { place }), text: rows.join('\n'), isRecord: true };
}
