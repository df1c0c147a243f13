/** Conversions between bytes and text that behave the same in Node.js and in browsers. */

const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder('utf-8', { fatal: true });

export function utf8(text: string): Uint8Array {
  return utf8Encoder.encode(text);
}

/** Decodes UTF-8 strictly. Returns `undefined` for invalid input. */
export function readUtf8(bytes: Uint8Array): string | undefined {
  try {
    return utf8Decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

const hasBuffer = typeof Buffer !== 'undefined';

/** Like {@link utf8}, without an allocation of its own. The result may share a larger buffer, so do not keep it. */
export function pooledUtf8(text: string): Uint8Array {
  if (!hasBuffer) return utf8(text);
  const { buffer, byteOffset, length } = Buffer.from(text);
  return new Uint8Array(buffer, byteOffset, length);
}

export function utf8Length(text: string): number {
  return hasBuffer ? Buffer.byteLength(text) : utf8(text).length;
}

/** Encodes the lines, separated by newlines, without building their joined text. */
export function utf8Lines(lines: readonly string[]): Uint8Array {
  if (!hasBuffer) return utf8(lines.join('\n'));
  const bytes = Buffer.allocUnsafe(lines.reduce((sum, line) => sum + Buffer.byteLength(line) + 1, 0));
  let length = 0;
  for (const line of lines) {
    length += bytes.write(line, length);
    bytes[length++] = 0x0a;
  }
  return bytes.subarray(0, length - 1);
}

/** Base64url without padding (RFC 4648 §5). */
export function toBase64Url(bytes: Uint8Array): string {
  // V8 keeps up to 64 bytes on its heap, and reading `buffer` would move them out.
  if (hasBuffer && bytes.length <= 64) return Buffer.from(bytes).toString('base64url');
  if (hasBuffer) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64url');
  let binary = '';
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return btoa(binary).replaceAll('+', '-').replaceAll('/', '_').replace(/=+$/, '');
}

/** Decodes canonical base64url only, so that each byte string has one encoding. Returns `undefined` otherwise. */
export function fromBase64Url(text: string): Uint8Array | undefined {
  if (text.length % 4 === 1) return undefined;
  const bytes = hasBuffer ? new Uint8Array(Buffer.from(text, 'base64url')) : decodeInBrowser(text);
  return bytes !== undefined && toBase64Url(bytes) === text ? bytes : undefined;
}

function decodeInBrowser(text: string): Uint8Array | undefined {
  if (!/^[A-Za-z0-9_-]*$/.test(text)) return undefined;
  return Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (char) => char.charCodeAt(0));
}

const hexDigits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/**
 * Encodes as lower-case hex. It uses `join` to get a flat string, because hashes are stored as keys and a concatenated
 * V8 rope takes ten times the memory (measured: 870 instead of 88 bytes for 32 input bytes).
 */
export function toHex(bytes: Uint8Array): string {
  const pairs: string[] = [];
  for (const byte of bytes) pairs.push(hexDigits[byte]!);
  return pairs.join('');
}

/** Compares byte arrays lexicographically. Returns a negative number, zero or a positive number. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Compares strings by UTF-16 code units, independently of machine and locale. */
export function compareText(a: string, b: string): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}
