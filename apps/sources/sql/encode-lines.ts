/** Encodes lines as rows for DuckDB's CSV reader. It copies bytes, because a string for each row costs several times as much. */
import { createRequest, fields } from '../kinds/log/requests/fields.ts';
import type { RequestReader } from '../kinds/log/requests/request-reader.ts';
import { fullShape, hasOnlyNumbers } from './segment-shape.ts';

/** ASCII's unit separator. No field is quoted. */
export const separator = 0x1f;
const newline = 0x0a;
/**
 * These characters would end a field or a row, so they become their symbols among Unicode's Control Pictures.
 */
const reserved = ['\0', '\r', '\x1f'];
/** The most bytes beside a line's text: three numbers, the numbers of a request, and the separators. */
const overheadBytesMax = 128;
const noRequest = createRequest();

export interface NumberedLines {
  readonly fileNumber: number;
  readonly firstLine: number;
  readonly texts: readonly string[];
  /** Unix ms. */
  readonly times: readonly (number | undefined)[];
  /** If this is absent, no line is a request. */
  readonly requests: RequestReader | undefined;
}

/** The text and the rows share a buffer, so that `copyWithin` can copy a line. */
let shared = Buffer.alloc(0);

/** A row has three numbers, a text, and the fields of the shape. `rows` is valid until the next call. */
export function encodeLines(
  { fileNumber, firstLine, texts, times, requests }: NumberedLines,
  { columns, contains } = fullShape,
) {
  const hasText = columns.includes('text');
  const hasLine = columns.includes('line');
  const hasTime = columns.includes('at_ms');
  const positions = fields.flatMap((field, at) => (columns.includes(field) ? at : []));
  // Numbers have no reserved character.
  const joined = hasOnlyNumbers({ columns }) ? '' : texts.join('\n');
  let text = joined;
  for (const mark of reserved) {
    if (text.includes(mark)) text = text.replaceAll(mark, String.fromCharCode(0x2400 + mark.charCodeAt(0)));
  }

  const textBytes = Buffer.byteLength(text);
  const neededBytes = 3 * (textBytes + 1) + overheadBytesMax * texts.length;
  if (shared.length < neededBytes) shared = Buffer.allocUnsafe(Math.ceil(1.25 * neededBytes));
  const bytes = shared;
  if (hasText) bytes[bytes.write(text)] = newline;

  const lines = text === joined ? texts : text.split('\n');
  const isAscii = textBytes === text.length;
  let end = -1;
  let to = textBytes + 1;

  for (let at = 0; at < texts.length; at += 1) {
    const start = end + 1;
    if (hasText) end = isAscii ? start + texts[at]!.length : bytes.indexOf(newline, start);
    // The reader also counts the lines that are left out.
    const { values } = requests?.read(lines[at]!) ?? noRequest;
    if (contains !== undefined && !lines[at]!.includes(contains)) continue;

    to = writeNumber(bytes, to, fileNumber);
    to = writeNumber(bytes, to, hasLine ? firstLine + at : undefined);
    to = writeNumber(bytes, to, hasTime ? times[at] : undefined);
    if (hasText) {
      bytes.copyWithin(to, start, end);
      to += end - start;
    }

    for (const position of positions) {
      bytes[to++] = separator;
      to = writeText(bytes, to, values[position]!);
    }
    bytes[to++] = newline;
  }
  if (to > bytes.length) throw new Error('its numbers are too long');
  return { text, rows: bytes.subarray(textBytes + 1, to) };
}

/** Returns the next position. A loop is faster than `write` for a short text. */
function writeText(bytes: Buffer, start: number, text: string): number {
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code > 0x7f || text.length > 32) return start + bytes.write(text, start);
    bytes[start + at] = code;
  }
  return start + text.length;
}

/** Writes an integer and a separator, and returns the next position. */
function writeNumber(bytes: Buffer, start: number, value: number | undefined): number {
  let end = start;
  if (value !== undefined && value < 0) end += bytes.write(String(Math.round(value)), start);
  else if (value !== undefined) {
    // Each half is a small integer, whose division is fast.
    const high = Math.floor(value / 1e8);
    if (high > 0) end = writeDigits(bytes, end, high, 1);
    end = writeDigits(bytes, end, value - high * 1e8, high > 0 ? 8 : 1);
  }
  bytes[end] = separator;
  return end + 1;
}

function writeDigits(bytes: Buffer, start: number, value: number, countMin: number): number {
  let count = 1;
  for (let limit = 10; limit <= value || count < countMin; limit *= 10) count += 1;
  for (let at = start + count - 1, rest = value | 0; at >= start; at -= 1, rest = (rest / 10) | 0) {
    bytes[at] = 0x30 + (rest % 10);
  }
  return start + count;
}
