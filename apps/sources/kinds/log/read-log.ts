/** Reads a log in place, without an index. A stack trace stays with the line that it follows. */
import { hasBound, joinWindows, type TimeWindow } from '../../../../protocol/sources/index.ts';
import { credentialMask } from '../../../host/release/credentials.ts';
import { createNeedleFinder } from '../../../host/release/masker/find-needles.ts';
import { findPrivateKeys } from '../../../host/release/masker/private-keys.ts';
import type { Scan } from '../../scan/scan.ts';
import { findRange, smallLogBytes } from './find-range.ts';
import { decodeLines, type OpenText } from './open-text.ts';
import { chooseTimeFormat, type TimeFormat } from './timestamps.ts';

const chunkBytes = 2 ** 20;
/** Further lines begin a new record. */
const foldedLinesMax = 200;
const sampledLinesMax = 100;
const newline = 10;
const edgeBytes = 2_048;

export const sampleLines = (head: string) => head.split('\n', sampledLinesMax);

/** The first time in `start` and the last one in `end`. */
export function readTimes(start: string, end: string, format: TimeFormat | undefined): TimeWindow {
  const findTime = (lines: readonly string[]) =>
    lines
      .values()
      .map((line) => format?.read(line))
      .find((at) => at !== undefined);
  return joinWindows([{ since: findTime(sampleLines(start)), until: findTime(end.split('\n').reverse()) }]);
}

export async function readLog(file: string, text: OpenText, writtenAtMs: number, scan: Scan): Promise<void> {
  const { collector, window } = scan;
  const format = chooseTimeFormat(sampleLines(text.head), writtenAtMs);
  const caveat = format === undefined ? 'it has no times, so the window does not apply' : format.assumption;
  if (hasBound(window) && caveat !== undefined && text.head !== '') scan.notify(`${file}: ${caveat}.`);

  const range = await limitRange(file, text, format, scan);
  let line = range.start === 0 && (text.bytes <= smallLogBytes || collector.needsLineNumbers) ? 1 : undefined;
  let needles: readonly string[] | undefined;
  let findNeedles: ((bytes: Buffer) => number[]) | undefined;

  for await (const { bytes, position } of readChunks(text, range, format)) {
    scan.checkTime();
    if (collector.needles?.length === 0) return;
    scan.cover(
      readTimes(bytes.toString('utf8', 0, edgeBytes), bytes.subarray(-edgeBytes).toString(), format),
    );
    if (collector.needles !== needles) {
      needles = collector.needles;
      findNeedles = needles && createNeedleFinder(needles);
    }

    const hits = findNeedles?.(bytes);
    if (hits?.length !== 0) overwritePrivateKeys(bytes);

    let counted = 0;
    for (const { start, ...record } of listRecords(bytes, format, hits)) {
      if (line !== undefined) line += countLines(bytes.subarray(counted, start));
      counted = start;
      const place = line === undefined ? `byte ${position + start}` : undefined;
      if (record.text !== '')
        collector.add({ text: record.text, at: record.at, file, line, place, isLog: true });
    }
    if (line !== undefined) line += countLines(bytes.subarray(counted));
  }
}

/** A key may span many records, of which a reply has only one. Lines and bytes keep their positions. */
function overwritePrivateKeys(bytes: Buffer): void {
  if (!bytes.includes('PRIVATE KEY')) return;
  const text = bytes.toString('latin1');
  const cover = ({ length }: string) => (length < credentialMask.length ? '' : credentialMask).padEnd(length);
  for (const { start, end } of findPrivateKeys(text))
    bytes.write(text.slice(start, end).replaceAll(/[^\r\n]+/g, cover), start, 'latin1');
}

/** A search keeps the newest part of a range that is too long. A comparison keeps the part that follows the past. */
async function limitRange(file: string, text: OpenText, format: TimeFormat | undefined, scan: Scan) {
  const { bytesMax, pastBytes } = scan.collector;
  const { start, end } = await findRange(text, format, scan.window);
  const pastStart = Math.max(0, start - pastBytes);
  if (!text.canSeek || end - start <= bytesMax) return { start: pastStart, end };

  const keepsStart = pastBytes > 0 && start > 0;
  const part = `${keepsStart ? 'first' : 'newest'} ${bytesMax / 2 ** 20} MiB`;
  const use = pastBytes > 0 ? 'compared' : 'searched by words';
  scan.notify(`${file}: only the ${part} were ${use}. A shorter time window reaches the rest.`, 'cut');
  return keepsStart ? { start: pastStart, end: start + bytesMax } : { start: end - bytesMax, end };
}

/** Each chunk has whole records, and is valid until the next one is read. */
async function* readChunks(
  text: OpenText,
  { start, end }: { readonly start: number; readonly end: number },
  format: TimeFormat | undefined,
) {
  const buffer = Buffer.allocUnsafe(chunkBytes);
  let position = start;
  let filled = 0;

  for (let isLast = false; !isLast; ) {
    const count = await text.read(buffer.subarray(filled, end - position), position + filled);
    filled += count;
    isLast = count === 0;
    if (!isLast && filled < chunkBytes) continue;

    const bytes = buffer.subarray(0, filled);
    const isFileEnd = isLast && end >= text.bytes;
    const linesEnd = bytes.lastIndexOf(newline) + 1;
    const cut =
      isFileEnd || linesEnd === 0 ? filled : findRecordStart(bytes, linesEnd - 1, 0, format) || linesEnd;
    const skipped = position === start && start > 0 ? bytes.indexOf(newline) + 1 : 0;
    yield { bytes: bytes.subarray(skipped, cut), position: position + skipped };

    buffer.copyWithin(0, cut, filled);
    filled -= cut;
    position += cut;
  }
}

function readLine(bytes: Buffer, start: number, format: TimeFormat | undefined) {
  const found = bytes.indexOf(newline, start);
  const end = found < 0 ? bytes.length : found;
  const text = decodeLines(bytes.subarray(start, end));
  const at = format?.read(text);
  const isContinuation = format === undefined ? /^\s/.test(text) : at === undefined;
  return { start, next: end + 1, text, at, isContinuation };
}

function findRecordStart(bytes: Buffer, inside: number, min: number, format: TimeFormat | undefined): number {
  const lineStart = (at: number) => (at === 0 ? 0 : bytes.lastIndexOf(newline, at - 1) + 1);
  let start = lineStart(inside);
  for (let count = 1; count < foldedLinesMax && start > min; count += 1) {
    if (!readLine(bytes, start, format).isContinuation) break;
    start = lineStart(start - 1);
  }
  return start;
}

/** The records around `hits`, or all records. */
function* listRecords(bytes: Buffer, format: TimeFormat | undefined, hits: readonly number[] | undefined) {
  let line = readLine(bytes, 0, format);

  function takeRecord() {
    const { start, at } = line;
    const lines: string[] = [];
    do {
      lines.push(line.text);
      line = readLine(bytes, line.next, format);
    } while (line.isContinuation && line.start < bytes.length && lines.length < foldedLinesMax);
    return { start, at, text: lines.join('\n').trimEnd() };
  }

  while (hits === undefined && line.start < bytes.length) yield takeRecord();
  for (const hit of hits ?? []) {
    if (hit < line.start) continue;
    if (hit >= line.next) line = readLine(bytes, findRecordStart(bytes, hit, line.start, format), format);
    yield takeRecord();
  }
}

export function countLines(bytes: Buffer): number {
  let count = 0;
  for (let at = bytes.indexOf(newline); at >= 0; at = bytes.indexOf(newline, at + 1)) count += 1;
  return count;
}
