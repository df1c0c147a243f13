/** Writes masked lines as a segment of the cache, with their times and the fields of access logs. */
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoteText, type TimeWindow } from '../../../protocol/sources/index.ts';
import { credentialMask } from '../../host/release/credentials.ts';
import { readAccessLine } from '../kinds/log/access-line.ts';
import type { TimeFormat } from '../kinds/log/timestamps.ts';
import type { SegmentCache } from './segment-cache.ts';

/** What is known about consecutive lines of one file. */
export interface LineFacts extends TimeWindow {
  readonly file: string;
  /** The number and the time of the last line, from which the next lines continue. */
  readonly lastLine: number;
  readonly lastAt?: number | undefined;
  readonly lineCount: number;
  readonly untimedCount: number;
  readonly requestCount: number;
  readonly maskedCount: number;
  readonly assumption?: string | undefined;
}

export interface TimedLines {
  readonly texts: readonly string[];
  readonly times: readonly (number | undefined)[];
  readonly facts: LineFacts;
}

const separator = '\x1f';
/** A carriage return would end the row. These get their symbols from Unicode's Control Pictures. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is replaced
const reserved = /[\0\r\x1f]/g;
const noRequest = separator.repeat(6);
/** Short strings die young, which is cheap. */
const flushChars = 64 * 1024;

export const lineColumns = {
  file: 'VARCHAR',
  line: 'BIGINT',
  at_ms: 'BIGINT',
  text: 'VARCHAR',
  client: 'VARCHAR',
  username: 'VARCHAR',
  method: 'VARCHAR',
  path: 'VARCHAR',
  query: 'VARCHAR',
  status: 'INTEGER',
  bytes: 'BIGINT',
};

/** A line without a time inherits that of the line before it. */
export function addTimes(
  file: string,
  texts: readonly string[],
  format: TimeFormat | undefined,
  previous: LineFacts | undefined,
): TimedLines {
  let lastAt = previous?.lastAt;
  let since = Infinity;
  let until = -Infinity;
  let untimedCount = 0;
  const times = texts.map((text) => {
    lastAt = format?.read(text) ?? lastAt;
    if (lastAt === undefined) untimedCount += 1;
    since = Math.min(since, lastAt ?? Infinity);
    until = Math.max(until, lastAt ?? -Infinity);
    return lastAt;
  });

  const facts = {
    file,
    lastLine: (previous?.lastLine ?? 0) + texts.length,
    lastAt,
    ...(since <= until && { since, until }),
    lineCount: texts.length,
    untimedCount,
    // Only writing counts them.
    requestCount: Number(texts.some(readAccessLine)),
    maskedCount: 0,
    assumption: format?.assumption,
  };
  return { texts, times, facts };
}

/** Returns the facts of each part, with its counts. */
export async function writeSegment(
  cache: SegmentCache,
  key: string,
  { kind, scratch }: { readonly kind: string; readonly scratch: string },
  parts: readonly TimedLines[],
): Promise<LineFacts[]> {
  const path = join(scratch, 'lines');
  const fd = openSync(path, 'w');
  let facts: LineFacts[];
  try {
    facts = parts.map((part, at) => writeRows(fd, at + 1, part));
  } finally {
    closeSync(fd);
  }

  const types = Object.entries({ ...lineColumns, file: 'INTEGER' }).map(
    ([name, type]) => `'${name}': '${type}'`,
  );
  const names = facts.map(({ file }) => quoteText(file));
  const file = names.length === 1 ? names[0] : `([${names.join()}]::VARCHAR[])[file]`;
  await cache.write(
    key,
    `SELECT * REPLACE (${file} AS file), ${quoteText(kind)} AS kind FROM read_csv(${quoteText(path)},
      auto_detect = false, header = false, delim = '${separator}', quote = '', escape = '', new_line = '\\n',
      max_line_size = 30000000, buffer_size = 32000000, force_not_null = ['text'], columns = {${types.join()}})`,
  );
  return facts;
}

function writeRows(fd: number, fileNumber: number, { texts, times, facts }: TimedLines): LineFacts {
  let line = facts.lastLine - facts.lineCount;
  let requestCount = 0;
  let maskedCount = 0;
  let rows = '';

  for (let at = 0; at < texts.length; at += 1) {
    const text = texts[at]!.replace(reserved, toSymbol);
    const request = facts.requestCount > 0 ? readAccessLine(text) : undefined;
    line += 1;
    if (request !== undefined) requestCount += 1;
    if (text.includes(credentialMask)) maskedCount += 1;

    const fields = request?.join(separator) ?? noRequest;
    rows += `${fileNumber}${separator}${line}${separator}${times[at] ?? ''}${separator}${text}${separator}${fields}\n`;
    if (rows.length < flushChars) continue;
    writeFileSync(fd, rows);
    rows = '';
  }
  writeFileSync(fd, rows);
  return { ...facts, requestCount, maskedCount };
}

const toSymbol = (control: string) => String.fromCharCode(0x2400 + control.charCodeAt(0));
