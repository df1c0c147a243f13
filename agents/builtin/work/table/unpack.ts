/** What a file was packed in: gzip, zstd, or a zip archive with one table. Under a limit, so that no file unpacks to all memory. */
import { gunzipSync, inflateRawSync, zstdDecompressSync } from 'node:zlib';

export interface Unpacked {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly notes: readonly string[];
}

/** Take the packing off; a file that has none comes back as it is. */
export function unpack(
  file: { readonly name: string; readonly bytes: Uint8Array },
  bytesMax: number,
): Unpacked | { readonly refused: string } {
  const { name, bytes } = file;
  const magic = Buffer.from(bytes.subarray(0, 4)).toString('hex');
  try {
    if (magic.startsWith('1f8b'))
      return {
        name: name.replace(/\.gz$/i, ''),
        bytes: gunzipSync(bytes, { maxOutputLength: bytesMax }),
        notes: [],
      };
    if (magic === '28b52ffd')
      return {
        name: name.replace(/\.zst$/i, ''),
        bytes: zstdDecompressSync(bytes, { maxOutputLength: bytesMax }),
        notes: [],
      };
    if (magic === '504b0304') return unzip(file, bytesMax);
  } catch (cause) {
    if (!(cause instanceof Error)) throw cause;
    const why =
      'code' in cause && cause.code === 'ERR_BUFFER_TOO_LARGE'
        ? `unpacks to more than ${bytesMax / 1024 / 1024} MiB`
        : `is ${magic.startsWith('1f8b') ? 'gzip-compressed' : 'packed'} and cannot be unpacked (${cause.message})`;
    return { refused: `${name} ${why}` };
  }
  return { ...file, notes: [] };
}

interface Entry {
  readonly name: string;
  readonly method: number;
  readonly at: number;
  readonly packedBytes: number;
}

/** The table in an archive; an office document stays whole, checked for its size. */
function unzip(file: { readonly name: string; readonly bytes: Uint8Array }, bytesMax: number): Unpacked {
  const buffer = Buffer.from(file.bytes.buffer, file.bytes.byteOffset, file.bytes.length);
  const entries = listEntries(buffer).filter(({ name }) => !/(^|\/)(\.|__MACOSX)|\/$/.test(name));
  const isDocument = entries.some(({ name }) => /^(\[Content_Types\]\.xml|mimetype)$/.test(name));
  if (isDocument) {
    let left = bytesMax * 4;
    for (const entry of entries) left -= inflate(buffer, entry, left).length;
    return { ...file, notes: [] };
  }
  const tables = entries.filter(({ name }) =>
    /\.(csv|tsv|tab|txt|json|jsonl|ndjson|xlsx|xls|ods)$/i.test(name),
  );
  const [first] = tables.length > 0 ? tables : entries;
  if (first === undefined) throw new Error('the archive is empty');
  const others = entries.filter((entry) => entry !== first).map((entry) => entry.name);
  const notes =
    others.length === 0
      ? []
      : [`Only “${first.name}” was read; the archive also holds ${others.slice(0, 3).join(', ')}.`];
  return { name: first.name, bytes: inflate(buffer, first, bytesMax), notes };
}

/** @see PKWARE, APPNOTE 4.3.12: the central directory at the archive's end. */
function listEntries(buffer: Buffer): readonly Entry[] {
  const end = buffer.lastIndexOf('PK\x05\x06', undefined, 'latin1');
  if (end < 0) throw new Error('the archive or office document is cut off');
  const entries: Entry[] = [];
  let at = buffer.readUInt32LE(end + 16);
  for (let index = 0; index < buffer.readUInt16LE(end + 10); index += 1) {
    const [nameBytes, extraBytes, commentBytes] = [28, 30, 32].map((place) =>
      buffer.readUInt16LE(at + place),
    );
    entries.push({
      name: buffer.toString('utf8', at + 46, at + 46 + nameBytes!),
      method: buffer.readUInt16LE(at + 10),
      packedBytes: buffer.readUInt32LE(at + 20),
      at: buffer.readUInt32LE(at + 42),
    });
    at += 46 + nameBytes! + extraBytes! + commentBytes!;
  }
  return entries;
}

function inflate(buffer: Buffer, { at, method, packedBytes }: Entry, bytesMax: number): Uint8Array {
  const from = at + 30 + buffer.readUInt16LE(at + 26) + buffer.readUInt16LE(at + 28);
  const packed = buffer.subarray(from, from + packedBytes);
  if (method === 0) return packed;
  if (method !== 8) throw new Error(`compression method ${method}`);
  return inflateRawSync(packed, { maxOutputLength: Math.max(1, bytesMax) });
}
