/** Reads a log in place, without an index. A stack trace stays with the line that it follows. */
import { hasBound, joinWindows, type TimeWindow } from '../../../../protocol/sources/index.ts';
import { credentialMask } from '../../../masking/credentials.ts';
import { createNeedleFinder } from '../../../masking/masker/find-needles.ts';
import { findPrivateKeys } from '../../../masking/masker/private-keys.ts';
import type { Scan } from '../../scan/scan.ts';
import { yieldTurn } from '../../scan/turns.ts';
import type { SourceInput } from '../../source.ts';
import { continuesTrace, cutBetweenMessages, isContainerLog, mayHavePieces } from './container-lines.ts';
import { findRange, smallLogBytes } from './find-range.ts';
import { decodeLines, type OpenText } from './open-text.ts';
import { chooseTimeFormat, type TimeFormat } from './timestamps.ts';

const chunkBytes = 2 ** 20;
/** Further lines begin a new record. */
const foldedLinesMax = 200;
const sampledLinesMax = 100;
const lastLinesMax = 10;
/** With this share of timed lines, any text is a log. */
export const timedShareMin = 0.5;
const newline = 10;
const edgeBytes = 2_048;

export const sampleLines = (head: string) => head.split('\n', sampledLinesMax);

/** A log may begin with a banner, its settings or zeros, so its last lines count too. */
export function chooseLogFormat(
  text: OpenText,
  { modifiedAtMs = Date.now(), times }: Pick<SourceInput, 'modifiedAtMs' | 'times'>,
): TimeFormat | undefined {
  const first = chooseTimeFormat(sampleLines(text.head), modifiedAtMs, times);
  if (first !== undefined && first.share >= timedShareMin) return first;
  const last = chooseTimeFormat(
    (text.readTail?.() || text.head).split('\n').slice(-sampledLinesMax),
    modifiedAtMs,
    times,
  );
  const usual = first === undefined || (last?.share ?? 0) >= timedShareMin ? last : first;
  if (usual !== undefined) return usual;

  // Only a few lines follow the banner so far, or it is longer than the head of a compressed log.
  const end = (text.readLongHead?.() ?? (text.readTail?.() || text.head)).trimEnd().split('\n');
  const late = chooseTimeFormat(end.slice(-lastLinesMax), modifiedAtMs, times);
  // So few lines do not show that a file is a log.
  return late && { ...late, share: 0 };
}

/** The first time in `start` and the last one in `end`. */
export function readTimes(start: string, end: string, format: TimeFormat | undefined): TimeWindow {
  const findTime = (lines: readonly string[]) =>
    lines
      .values()
      .map((line) => format?.read(line))
      .find((at) => at !== undefined);
  return joinWindows([{ since: findTime(start.split('\n')), until: findTime(end.split('\n').reverse()) }]);
}

export async function readLog(input: SourceInput, text: OpenText, scan: Scan): Promise<void> {
  const { file } = input;
  const { collector, window } = scan;
  const format = chooseLogFormat(text, input);
  const caveat = format === undefined ? 'it has no times, so the window does not apply' : format.assumption;
  if (hasBound(window) && caveat !== undefined && text.head !== '') scan.notify(`${file}: ${caveat}.`);

  const range = await limitRange(file, text, format, scan);
  let line = range.start === 0 && (text.bytes <= smallLogBytes || collector.needsLineNumbers) ? 1 : undefined;
  let needles: readonly string[] | undefined;
  let findNeedles: ((bytes: Buffer) => number[]) | undefined;

  for await (const { bytes, position } of readChunks(text, range, format)) {
    await yieldTurn();
    scan.checkTime();
    if (collector.needles?.length === 0) return;
    scan.cover(
      readTimes(bytes.toString('utf8', 0, edgeBytes), bytes.subarray(-edgeBytes).toString(), format),
    );
    if (collector.needles !== needles) {
      needles = collector.needles;
      findNeedles = needles && createNeedleFinder(needles);
    }

    const { decoded, hits } = decodeChunk(bytes, isContainerLog(text.head), needles, findNeedles);
    if (hits?.length !== 0) overwritePrivateKeys(decoded);

    const locate = createLocator(bytes, decoded);
    let counted = 0;
    for (const { start, ...record } of listRecords(decoded, format, hits)) {
      if (line !== undefined) line += countLines(decoded.subarray(counted, start));
      counted = start;
      const place = line === undefined ? `byte ${position + locate(start)}` : undefined;
      if (record.text !== '') {
        collector.add({ text: record.text, at: record.at, file, line, place, isLog: true });
      }
    }
    if (line !== undefined) line += countLines(decoded.subarray(counted));
  }
}

/** Decoding costs many times more than searching, so a chunk is decoded first only if that could reveal a needle. */
function decodeChunk(
  bytes: Buffer,
  isContainer: boolean,
  needles: readonly string[] | undefined,
  find: ((bytes: Buffer) => number[]) | undefined,
) {
  const hits = find?.(bytes);
  const mayBeEscaped =
    needles?.some((needle) => /[^\w.-]/.test(needle)) && (bytes.includes('\\') || bytes.includes('\x1b'));
  const mayBeSplit = isContainer && (hits?.length !== 0 || mayHavePieces(bytes));
  if (!mayBeEscaped && !mayBeSplit) return { decoded: bytes, hits };
  const decoded = Buffer.from(decodeLines(bytes));
  return { decoded, hits: find?.(decoded) };
}

/** Returns a function that takes ascending starts of lines in `decoded`, and gives their starts in `bytes`. */
function createLocator(bytes: Buffer, decoded: Buffer): (start: number) => number {
  let own = 0;
  let original = 0;
  return (start) => {
    if (decoded === bytes) return start;
    for (; own < start; own = decoded.indexOf(newline, own) + 1) {
      original = bytes.indexOf(newline, original) + 1;
    }
    return original;
  };
}

/** A key may span many records, of which a reply has only one. Lines and bytes keep their positions. */
function overwritePrivateKeys(bytes: Buffer): void {
  if (!bytes.includes('PRIVATE KEY')) return;
  const text = bytes.toString('latin1');
  const cover = ({ length }: string) => (length < credentialMask.length ? '' : credentialMask).padEnd(length);
  for (const { start, end } of findPrivateKeys(text)) {
    bytes.write(text.slice(start, end).replaceAll(/[^\r\n]+/g, cover), start, 'latin1');
  }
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

  for (let isLast = false; !isLast;) {
    const count = await text.read(buffer.subarray(filled, end - position), position + filled);
    filled += count;
    isLast = count === 0;
    if (!isLast && filled < chunkBytes) continue;

    const bytes = buffer.subarray(0, filled);
    const isFileEnd = isLast && end >= text.bytes;
    const linesEnd = bytes.lastIndexOf(newline) + 1;
    const cut =
      isFileEnd || linesEnd === 0
        ? filled
        : cutBetweenMessages(bytes, findRecordStart(bytes, linesEnd - 1, 0, format) || linesEnd);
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
  const isContinuation = format === undefined ? /^\s/.test(text) : at === undefined || continuesTrace(text);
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
    // The earlier pieces of a joined message are empty.
    while (line.text === '' && line.next < bytes.length) line = readLine(bytes, line.next, format);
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
