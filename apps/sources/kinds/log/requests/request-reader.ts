/** Reads the requests among a log's lines, and counts those that it does not understand. */
import { basename } from 'node:path';
import type { SourceInput } from '../../../source.ts';
import { compileLogFormat, type LineReader } from './compile-format.ts';
import { fields, type Request } from './fields.ts';
import { compileDirective, fieldsDirective, readNamedFields } from './named-fields.ts';
import { ipAddress } from './rival-values.ts';
import { distinctReaders, looseReaders } from './usual-formats.ts';

export interface RequestCounts {
  requestCount: number;
  /** Requests in an unknown format. */
  missedCount: number;
  /**
   * The requests without a status, in a file that is not named as an access log. These lines may only quote a
   * request.
   */
  quotedCount: number;
  /** Other lines with several parts of a request. An application's message may have those too. */
  similarCount: number;
  /** One bit for each field that some request's format does not establish. */
  unknownFields: number;
}

export type RequestReader = ReturnType<typeof createRequestReader>;

const methods = 'GET|POST|PUT|HEAD|DELETE|PATCH|OPTIONS|CONNECT';
const commonTime = /\/\d{4}:\d\d:\d\d:\d\d [+-]\d{4}/;
/** One quick test spares the lines of other logs all further ones. */
const requestMark = new RegExp(
  String.raw`${methods}|HTTP/|\] "|ethod"?[:=]|<BADREQ>|"status": ?"?400|/\d{4}:\d\d`,
);
const requestLine = /[A-Z]{3} \S{1,8192} HTTP\/\d/;
const status = /(?<![\w./-]|\w\[|:\d\d,)[1-5]\d\d(?![\w./-])/;
const requestParts = [
  status,
  new RegExp(String.raw`\b(?:${methods})\b`),
  /(?<![\w/<])\/(?!\/)|https?:\/\//,
  new RegExp(String.raw`(?<![\w.])(?:${ipAddress})(?![\w.])`),
  /HTTP\/\d/,
];
const requestPartsMin = 3;
/** The error logs of nginx, Apache and Caddy repeat requests that their access logs have. */
const errorLine =
  /^[^"]{0,200}(?:\[[a-z]+\] \d+#\d+: |\[\w*:\w+\] \[pid )|^.{0,200}(?:"logger":"|\t)http\.(?:log\.error|handlers)/;
const accessName = /(?<![a-z])access(?![a-z])/i;
/** Lines without a mark are examined only at the start, and further if one of those was similar to a request. */
const sampledLinesMax = 50;
/** Servers refuse far shorter requests, and a pattern could exhaust its stack. */
const lineCharsMax = 256 * 1024;
const statusPosition = fields.indexOf('status');

/** `directive` is the last `#Fields:` line before the first line that is read. `wanted` has the bits of the needed fields. */
export function createRequestReader(
  { file, logFormats = [] }: Pick<SourceInput, 'file' | 'logFormats'>,
  directive?: string,
  wanted = -1,
) {
  const counts: RequestCounts = {
    requestCount: 0,
    missedCount: 0,
    quotedCount: 0,
    similarCount: 0,
    unknownFields: 0,
  };
  const declared = logFormats.flatMap((format) => compileLogFormat(format) ?? []);
  const hasAccessName = accessName.test(basename(file));
  let readDirected = directive === undefined ? undefined : compileDirective(directive);
  let readAsBefore: LineReader | undefined;
  let otherCount = 0;

  function readExpected(line: string): Request | undefined {
    return readFirst(declared, line) ?? readDirected?.(line) ?? readAsBefore?.(line, wanted);
  }

  function readAny(line: string): Request | undefined {
    if (line.startsWith('{')) return readNamedFields(line) ?? readFirst(looseReaders, line);
    const reader = distinctReaders.find((distinctReader) => distinctReader(line) !== undefined);
    readAsBefore = reader ?? readAsBefore;
    return reader?.(line) ?? readFirst(looseReaders, line) ?? readNamedFields(line);
  }

  function countUnread(line: string): void {
    const isAccessLine = hasAccessName || commonTime.test(line);
    if (requestLine.test(line) || (isAccessLine && status.test(line))) {
      counts.missedCount += 1;
      if (!isAccessLine && !status.test(line)) counts.quotedCount += 1;
    } else if (requestParts.filter((part) => part.test(line)).length >= requestPartsMin) {
      counts.similarCount += 1;
    }
  }

  function read(whole: string): Request | undefined {
    const line = whole.length > lineCharsMax ? whole.slice(0, lineCharsMax) : whole;
    let request = readExpected(line);
    if (request === undefined) {
      if (line.startsWith(fieldsDirective)) readDirected = compileDirective(line);
      otherCount += 1;
      const isSuspect =
        hasAccessName || otherCount <= sampledLinesMax || counts.similarCount * sampledLinesMax > otherCount;
      if (!(isSuspect || requestMark.test(line)) || errorLine.test(line)) return undefined;
      request = readAny(line);
    }

    if (!request?.values[statusPosition]) return void countUnread(line);
    counts.requestCount += 1;
    counts.unknownFields |= ~request.known & wanted;
    return request;
  }

  return { read, counts };
}

function readFirst(readers: readonly LineReader[], line: string): Request | undefined {
  for (const read of readers) {
    const request = read(line);
    if (request !== undefined) return request;
  }
  return undefined;
}
