/** Opens a text file that may be growing, gzipped or in UTF-16, and reads it as UTF-8 with constant memory. */
import { closeSync, constants, createReadStream, fstatSync, openSync, readSync } from 'node:fs';
import { pipeline } from 'node:stream';
import { createGunzip, gunzipSync, constants as zlib } from 'node:zlib';

const headBytes = 32 * 1024;
/** Deflate expands data at most about a thousandfold. */
const packedHeadBytes = 8 * 1024;

export interface OpenText {
  /** The start of the text. */
  readonly head: string;
  /** The size on disk when it was opened. */
  readonly bytes: number;
  /** Whether `read` accepts any position. Otherwise each call must continue where the last one ended. */
  readonly canSeek: boolean;
  /** Fills the start of `target`, and returns the number of bytes. 0 means the end. */
  read(target: Buffer, position: number): number | Promise<number>;
  close(): void;
}

/** @throws Error if the file cannot be opened, or has been replaced by a link */
export function openText(path: string): OpenText {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const first = Buffer.alloc(headBytes);
    const raw = first.subarray(0, readSync(fd, first, 0, headBytes, 0));
    const isPacked = raw[0] === 0x1f && raw[1] === 0x8b;
    const start = isPacked ? unpackHead(raw) : raw;
    const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[start.toString('hex', 0, 2)];
    const head = encoding === undefined ? decodeLines(start) : new TextDecoder(encoding).decode(start);
    const facts = { head, bytes: fstatSync(fd).size };
    if (isPacked || encoding !== undefined) return { ...facts, ...openStream(fd, isPacked, encoding) };

    return {
      ...facts,
      canSeek: true,
      read: (target, position) => readSync(fd, target, 0, target.length, position),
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
const decoration = /(?:\x1b|\\u001b(?<!\\\\u001b))\[[\d;]*[A-Za-z]|\r$|^\ufeff/gm;
/** Go's JSON encoder, which Docker uses, escapes angle brackets. */
const escapedBracket = /(?<!\\)\\u003[ce]/g;

/** Decodes UTF-8, or else Latin-1, without colour codes and carriage returns. */
export function decodeLines(bytes: Buffer): string {
  const text = bytes.toString();
  // A cut may have split the last character.
  const isLegacy = text.slice(0, -1).includes('\ufffd') && !/[\xa0-\ufffc]/.test(text);
  const decoded = isLegacy ? bytes.toString('latin1') : text;
  // Searching for single characters is many times faster than the pattern.
  const isDecorated = ['\x1b', '\\u001b', '\r', '\ufeff'].some((mark) => decoded.includes(mark));
  const plain = isDecorated ? decoded.replaceAll(decoration, '') : decoded;
  return plain.startsWith('{') ? plain.replaceAll(escapedBracket, (code) => JSON.parse(`"${code}"`)) : plain;
}

function unpackHead(raw: Buffer): Buffer {
  const unpacked = gunzipSync(raw.subarray(0, packedHeadBytes), { finishFlush: zlib.Z_SYNC_FLUSH });
  return unpacked.subarray(0, headBytes);
}

function openStream(fd: number, isPacked: boolean, encoding: string | undefined) {
  const file = createReadStream('', { fd, start: 0 });
  const decoder = encoding === undefined ? undefined : new TextDecoder(encoding);
  let pieces: AsyncIterator<Buffer> | undefined;
  let rest: Buffer = Buffer.alloc(0);

  async function read(target: Buffer): Promise<number> {
    // The iterator throws the pipeline's errors.
    const unpack = () => pipeline(file, createGunzip({ chunkSize: 256 * 1024 }), () => undefined);
    pieces ??= (isPacked ? unpack() : file)[Symbol.asyncIterator]();
    while (rest.length === 0) {
      const { done, value } = await pieces.next();
      if (done) return 0;
      rest = decoder === undefined ? value : Buffer.from(decoder.decode(value, { stream: true }));
    }
    const count = rest.copy(target);
    rest = rest.subarray(count);
    return count;
  }

  return { canSeek: false, read, close: () => void file.destroy() };
}
