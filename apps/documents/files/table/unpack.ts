/** Unpacks gzip, zstd, or a zip archive with one table, under a size limit. */
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { inflateZipEntry, listZipEntries } from '../zip.ts';

export interface Unpacked {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly notes: readonly string[];
}

/** Decompresses a file. An uncompressed file is returned unchanged. */
export function unpack(
  file: { readonly name: string; readonly bytes: Uint8Array },
  bytesMax: number,
): Unpacked | { readonly refused: string } {
  const { name, bytes } = file;
  const magic = Buffer.from(bytes.subarray(0, 4)).toString('hex');
  try {
    if (magic.startsWith('1f8b')) {
      return {
        name: name.replace(/\.gz$/i, ''),
        bytes: gunzipSync(bytes, { maxOutputLength: bytesMax }),
        notes: [],
      };
    }
    if (magic === '28b52ffd') {
      return {
        name: name.replace(/\.zst$/i, ''),
        bytes: zstdDecompressSync(bytes, { maxOutputLength: bytesMax }),
        notes: [],
      };
    }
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

/** The table in an archive; an office document stays whole, checked for its size. */
function unzip(file: { readonly name: string; readonly bytes: Uint8Array }, bytesMax: number): Unpacked {
  const buffer = Buffer.from(file.bytes.buffer, file.bytes.byteOffset, file.bytes.length);
  const entries = listZipEntries(buffer).filter(({ name }) => !/(^|\/)(\.|__MACOSX)|\/$/.test(name));
  const isDocument = entries.some(({ name }) => /^(\[Content_Types\]\.xml|mimetype)$/.test(name));
  if (isDocument) {
    let left = bytesMax * 4;
    for (const entry of entries) left -= inflateZipEntry(buffer, entry, left).length;
    return { ...file, notes: [] };
  }
  const tables = entries.filter(({ name }) =>
    /\.(csv|tsv|tab|txt|json|jsonl|ndjson|xlsx|xls|ods)$/i.test(name),
  );
  const candidates = tables.length > 0 ? tables : entries;
  const [first] = candidates;
  if (first === undefined) throw new Error('the archive is empty');
  const others = entries.filter((entry) => entry !== first).map((entry) => entry.name);
  const notes =
    others.length === 0
      ? []
      : [`Only “${first.name}” was read; the archive also holds ${others.slice(0, 3).join(', ')}.`];
  return { name: first.name, bytes: inflateZipEntry(buffer, first, bytesMax), notes };
}
