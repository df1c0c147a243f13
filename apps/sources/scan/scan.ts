/** What passes between the readers of record files and the collectors that answer a request. */

import type { Severity, SourceRecord, TimeWindow } from '../../../protocol/sources/index.ts';
import type { MaskInit } from '../../masking/credentials.ts';

/** One log record, row or commit. Its credentials are not masked yet. */
export interface Entry
  extends Pick<SourceRecord, 'text' | 'line' | 'place' | 'at' | 'isLog' | 'foreignKeys'> {
  readonly file: string;
  /** The table in a database. */
  readonly table?: string | undefined;
  /** The numeric cells of a row. */
  readonly values?: ReadonlyMap<string, number> | undefined;
  /** The record's short text cells, which say what the numbers measure. */
  readonly labels?: string | undefined;
  /** In a lookup, the entry defines this identifier, and so ranks above the records that only mention it. */
  readonly defines?: string;
  /** In a lookup, it is a sample of this many entries, of which the others were not read. */
  readonly sampledCount?: number | undefined;
  /** The record is a change in itself, as a commit is. */
  readonly isChange?: boolean | undefined;
}

export interface Collector {
  /** If set, a reader may skip the entries that contain none of these texts, in any case. The list may shrink. */
  needles?: readonly string[] | undefined;
  /** The needles are whole identifiers, which an index may have. */
  readonly isLookup?: boolean;
  /** If set, a reader may skip every entry but the one at this place. */
  readonly place?: string | undefined;
  /** How much of a log to read, at most, and how much before the window. */
  readonly bytesMax: number;
  readonly pastBytes: number;
  /** If this is not set, the records of a large log are cited by byte, which is faster. */
  readonly needsLineNumbers?: boolean;
  /** Called before each file. It returns false if the file would add nothing. */
  begin?(file: string, isBeforeWindow: boolean): boolean;
  add(entry: Entry): void;
  finish(notify: Scan['notify']): SourceRecord[];
}

export interface Scan extends MaskInit {
  readonly window: TimeWindow;
  readonly collector: Collector;
  /** Reports an assumption, or a part that was not read. */
  notify(notice: string, severity?: Severity): void;
  /** Reports times that were read. */
  cover(times: TimeWindow): void;
  readonly deadlineAtMs: number;
  /** @throws Error once the request's time is used up */
  checkTime(): void;
}

export function toRecord({ text, file, line, place, at, isLog, foreignKeys }: Entry): SourceRecord {
  return { text, file, line, place, at, isLog, foreignKeys };
}

/** The first and the last time of all entries that match, of which a reply may have only some. */
export type Span = Pick<SourceRecord, 'firstAt' | 'lastAt'>;

export function extendSpan(span: Span, { at }: Entry): void {
  if (at === undefined) return;
  span.firstAt = Math.min(span.firstAt ?? at, at);
  span.lastAt = Math.max(span.lastAt ?? at, at);
}

/** A row also matches by the name of its table. */
export function toMatchedText({ text, place = '' }: Pick<SourceRecord, 'text' | 'place'>): string {
  return place.startsWith('table ') ? `${place.slice('table '.length).split(',', 1)[0]}\n${text}` : text;
}
