/** Writes masked lines as a segment of the cache, with their times and the fields of access logs. */

import { closeSync, openSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoteText, type TimeWindow } from '../../../protocol/sources/index.ts';
import { credentialMask } from '../../masking/credentials.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { bitOf, fields, requestColumns } from '../kinds/log/requests/fields.ts';
import { fieldsDirective } from '../kinds/log/requests/named-fields.ts';
import {
  createRequestReader,
  type RequestCounts,
  type RequestReader,
} from '../kinds/log/requests/request-reader.ts';
import type { TimeFormat } from '../kinds/log/timestamps.ts';
import { encodeLines, separator } from './encode-lines.ts';
import type { SegmentCache } from './segment-cache.ts';
import { fullShape, type SegmentShape } from './segment-shape.ts';

/** The facts about consecutive lines of one file. */
export interface LineFacts extends TimeWindow, Readonly<RequestCounts> {
  readonly file: string;
  /** The number and the time of the last line, from which the next lines continue. */
  readonly lastLine: number;
  readonly lastAt?: number | undefined;
  /** The last `#Fields:` line so far. */
  readonly directive?: string | undefined;
  readonly lineCount: number;
  readonly untimedCount: number;
  readonly maskedCount: number;
  readonly assumption?: string | undefined;
}

export interface TimedLines {
  readonly texts: readonly string[];
  readonly times: readonly (number | undefined)[];
  readonly facts: LineFacts;
  /** Set if a line is a request. It has read nothing yet. */
  readonly requests: RequestReader | undefined;
}

export const lineColumns = {
  file: 'VARCHAR',
  line: 'BIGINT',
  at_ms: 'BIGINT',
  text: 'VARCHAR',
  ...requestColumns,
};

/** A line without a time inherits the time of the previous line. */
export function addTimes(
  input: Input,
  texts: readonly string[],
  format: TimeFormat | undefined,
  previous: LineFacts | undefined,
  { columns } = fullShape,
): TimedLines {
  let lastAt = previous?.lastAt;
  let since = Infinity;
  let until = -Infinity;
  let untimedCount = 0;
  const times: (number | undefined)[] = [];
  for (const text of texts) {
    lastAt = format?.read(text) ?? lastAt;
    if (lastAt === undefined) untimedCount += 1;
    since = Math.min(since, lastAt ?? Infinity);
    until = Math.max(until, lastAt ?? -Infinity);
    times.push(lastAt);
  }

  // The counts end at the first request. Writing completes them.
  const probe = createRequestReader(input, previous?.directive);
  const hasRequests = kindOf(input).lines?.kind !== 'text' && texts.some(probe.read);

  const wanted = fields.reduce(
    (bits, field) => (columns.includes(field) ? bits | bitOf(field) : bits),
    bitOf('status'),
  );

  const facts = {
    file: input.file,
    directive:
      texts.findLast((text) => text[0] === '#' && text.startsWith(fieldsDirective)) ?? previous?.directive,
    lastLine: (previous?.lastLine ?? 0) + texts.length,
    lastAt,
    ...(since <= until && { since, until }),
    lineCount: texts.length,
    untimedCount,
    ...probe.counts,
    maskedCount: 0,
    assumption: format?.assumption,
  };
  return {
    texts,
    times,
    facts,
    requests: hasRequests ? createRequestReader(input, previous?.directive, wanted) : undefined,
  };
}

/** Returns the facts of each part, with its counts. */
export async function writeSegment(
  cache: SegmentCache,
  key: string,
  { kind, scratch, shape }: { readonly kind: string; readonly shape: SegmentShape; readonly scratch: string },
  parts: readonly TimedLines[],
): Promise<LineFacts[]> {
  const path = join(scratch, 'lines');
  const fd = openSync(path, 'w');
  let facts: LineFacts[];
  try {
    facts = parts.map((part, at) => writeRows(fd, at + 1, part, shape));
  } finally {
    closeSync(fd);
  }

  const all = Object.entries({ ...lineColumns, file: 'INTEGER' });
  const isStored = (name: string) => !(name in requestColumns) || shape.columns.includes(name);
  const types = all.filter(([name]) => isStored(name)).map(([name, type]) => `'${name}': '${type}'`);
  const cells = shape.columns.map((name) => `"${name}"`);
  // A buffer costs time by its size.
  const bufferBytes = Math.min(32_000_000, statSync(path).size + 65_536);
  const names = facts.map(({ file }) => quoteText(file));
  const file = names.length === 1 ? names[0] : `([${names.join()}]::VARCHAR[])[file]`;
  await cache.write(
    key,
    `SELECT ${[`${file} AS file`, ...cells].join()}, ${quoteText(kind)} AS kind FROM read_csv(${quoteText(path)},
      auto_detect = false, header = false, delim = chr(${separator}), quote = '', escape = '', new_line = '\\n',
      max_line_size = ${bufferBytes - 1_024}, buffer_size = ${bufferBytes}, force_not_null = ['text'], columns = {${types.join()}})`,
  );
  return facts;
}

function writeRows(
  fd: number,
  fileNumber: number,
  { texts, times, facts, requests }: TimedLines,
  shape: SegmentShape,
): LineFacts {
  const { text, rows } = encodeLines(
    {
      fileNumber,
      firstLine: facts.lastLine - facts.lineCount + 1,
      texts,
      times,
      requests,
    },
    shape,
  );
  writeFileSync(fd, rows);

  const masked = text.includes(credentialMask) ? texts.filter((text) => text.includes(credentialMask)) : [];
  return { ...facts, ...requests?.counts, maskedCount: masked.length };
}
