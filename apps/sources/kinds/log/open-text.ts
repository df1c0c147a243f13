/** Opens a text file that may be growing, compressed or in UTF-16, and reads it as UTF-8 with constant memory. */

import { isUtf8 } from 'node:buffer';
import { closeSync, createReadStream, fstatSync, readSync } from 'node:fs';
import { pipeline } from 'node:stream';
import { createGunzip, gunzipSync, constants as zlib } from 'node:zlib';
import { decodeMixed, decodeText } from '../../../../protocol/text/index.ts';
import { openListed, readStart } from '../read-file.ts';
import { isContainerLog, unwrapContainerLines } from './container-lines.ts';
import { findUnpacker, unpackAll, unpackStart } from './unpackers.ts';

const headBytes = 32 * 1024;
/** Deflate expands data at most about a thousandfold. */
const packedHeadBytes = 8 * 1024;
/** Longer than any banner. */
const longHeadFactor = 8;
const crashZeros = Buffer.alloc(8);

export interface OpenText {
  /** The start of the text. */
  readonly head: string;
  /** The size on disk when it was opened. */
  readonly bytes: number;
  /** The file is compressed, or a journal. */
  readonly isPacked?: boolean;
  /** Whether `read` accepts any position. Otherwise each call must continue where the last one ended. */
  readonly canSeek: boolean;
  /** Fills the start of `target`, and returns the number of bytes. 0 means the end. */
  read(target: Buffer, position: number): number | Promise<number>;
  /** The last lines of a long file that can seek. */
  readTail?(): string;
  /** More of the start of a compressed file. */
  readLongHead?(): string;
  close(): void;
}

/** @throws Error if the file cannot be opened, or has been replaced by a link */
export function openText(path: string): OpenText {
  const fd = openListed(path);
  try {
    const first = Buffer.alloc(headBytes);
    const raw = first.subarray(0, readSync(fd, first, 0, headBytes, 0));
    const isPacked = raw[0] === 0x1f && raw[1] === 0x8b;
    const unpacker = findUnpacker(raw);
    let start: Buffer = raw;
    if (unpacker) start = unpackStart(unpacker, path, headBytes);
    else if (isPacked) start = unpackHead(raw);

    const head = decodeLines(createConverter(start)?.(start) ?? start);
    const facts = { head, bytes: fstatSync(fd).size, isPacked: isPacked || unpacker !== undefined };
    const convert = createConverter(start);
    if (facts.isPacked || convert) {
      const file = createReadStream('', { fd, start: 0 });
      // The iterator throws the pipeline's errors.
      const gunzip = () => pipeline(file, createGunzip({ chunkSize: 256 * 1024 }), () => undefined);
      const open = () => {
        if (unpacker) return unpackAll(unpacker, path);
        return isPacked ? gunzip() : file;
      };
      const readLongHead = () =>
        decodeLines(
          unpacker
            ? unpackStart(unpacker, path, longHeadFactor * headBytes)
            : unpackHead(readStart(path, longHeadFactor * packedHeadBytes), longHeadFactor),
        );
      return {
        ...facts,
        ...(!convert && { readLongHead }),
        ...openStream(open, convert, () => file.destroy()),
      };
    }

    return {
      ...facts,
      canSeek: true,
      read: (target, position) => readSync(fd, target, 0, target.length, position),
      readTail: () =>
        facts.bytes <= headBytes
          ? ''
          : decodeLines(first.subarray(0, readSync(fd, first, 0, headBytes, facts.bytes - headBytes))),
      close: () => closeSync(fd),
    };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/** A text in memory. */
export function wrapText(text: string): OpenText {
  const bytes = Buffer.from(text);
  return {
    head: decodeLines(bytes.subarray(0, headBytes)),
    bytes: bytes.length,
    canSeek: true,
    read: (target, position) => bytes.copy(target, 0, Math.min(position, bytes.length)),
    close: () => undefined,
  };
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: terminals' colour codes begin with ESC
const decoration = /(?:\x1b|\\u001b(?<!\\\\u001b))\[[\d;]*[A-Za-z]|\0{8,}|\r$|^\ufeff/gm;
const jsonLine = /^(?:\S+ std(?:out|err) F )?\{.*/gm;
/** Go escapes angle brackets, Python letters, and PHP slashes. Quotation marks and control characters stay escaped. */
const needlessEscape = /\\(?:\\|\/|u(?!00[0189]|0022|005c|202[89])[\da-f]{4})/gi;

const unescapeJson = (line: string) =>
  line.replaceAll(needlessEscape, (code) => (code === '\\\\' ? code : JSON.parse(`"${code.toLowerCase()}"`)));

/** Decodes lines, without containers' wrappers, colour codes, and the zeros that a crash leaves. */
export function decodeLines(bytes: Buffer): string {
  const raw = isUtf8(bytes) ? bytes.toString() : decodeMixed(bytes).text;
  const decoded = isContainerLog(raw) ? unwrapContainerLines(raw) : raw;
  // Searching for single characters is many times faster than the pattern.
  const isDecorated = ['\x1b', '\\u001b', '\0', '\r', '\ufeff'].some((mark) => decoded.includes(mark));
  const plain = isDecorated ? decoded.replaceAll(decoration, '') : decoded;
  return plain.includes('\\') ? plain.replaceAll(jsonLine, unescapeJson) : plain;
}

/** Returns `undefined` unless the text is in UTF-16, or ends its lines with carriage returns alone. */
function createConverter(start: Buffer): ((piece: Buffer) => Buffer) | undefined {
  const wide = findUtf16(start);
  if (wide !== undefined) {
    const decoder = new TextDecoder(wide);
    return (piece) => Buffer.from(decoder.decode(piece, { stream: true }));
  }
  if (start.includes('\n') || start.includes(0) || !start.subarray(0, -1).includes('\r')) return undefined;
  return (piece) => Buffer.from(piece.toString('latin1').replaceAll('\r', '\n'), 'latin1');
}

function findUtf16(start: Buffer): string | undefined {
  // The zeros that a crash leaves would make the text look binary.
  const gapAt = start.indexOf(crashZeros);
  const written = gapAt < 0 ? start : start.subarray(0, gapAt + (gapAt % 2));
  // UTF-16 has zeros, unless its byte order mark is all that has been written.
  const mayBeWide = written.includes(0) || written.length === 2;
  const encoding = mayBeWide ? decodeText(written)?.encoding : undefined;
  return encoding?.startsWith('utf-16') ? encoding : undefined;
}

function unpackHead(raw: Buffer, factor = 1): Buffer {
  const unpacked = gunzipSync(raw.subarray(0, factor * packedHeadBytes), { finishFlush: zlib.Z_SYNC_FLUSH });
  return unpacked.subarray(0, factor * headBytes);
}

function openStream(
  open: () => AsyncIterable<Buffer>,
  convert: ReturnType<typeof createConverter>,
  closeFile: () => void,
) {
  let pieces: AsyncIterator<Buffer> | undefined;
  let rest: Buffer = Buffer.alloc(0);

  async function read(target: Buffer): Promise<number> {
    pieces ??= open()[Symbol.asyncIterator]();
    while (rest.length === 0) {
      const { done, value } = await pieces.next();
      if (done) return 0;
      rest = convert?.(value) ?? value;
    }
    const count = rest.copy(target);
    rest = rest.subarray(count);
    return count;
  }

  function close(): void {
    void pieces?.return?.();
    closeFile();
  }

  return { canSeek: false, read, close };
}
