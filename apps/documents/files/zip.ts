/** Reads zip archives in memory, under a size limit. @see PKWARE APPNOTE 4.3 */
import { inflateRawSync } from 'node:zlib';

export interface ZipEntry {
  readonly name: string;
  readonly method: number;
  readonly isEncrypted: boolean;
  readonly at: number;
  readonly packedBytes: number;
  /** The unpacked size that the archive declares. It may be false. */
  readonly bytes: number;
}

/** Reads the central directory. @throws Error for a damaged archive */
export function listZipEntries(buffer: Buffer): readonly ZipEntry[] {
  const end = buffer.lastIndexOf('PK\x05\x06', 'latin1');
  if (end < 0) throw new Error('the archive or office document is truncated');
  const entries: ZipEntry[] = [];
  let at = buffer.readUInt32LE(end + 16);
  for (let index = 0; index < buffer.readUInt16LE(end + 10); index += 1) {
    const nameBytes = buffer.readUInt16LE(at + 28);
    const extraBytes = buffer.readUInt16LE(at + 30);
    const commentBytes = buffer.readUInt16LE(at + 32);
    entries.push({
      name: buffer.toString('utf8', at + 46, at + 46 + nameBytes),
      isEncrypted: (buffer.readUInt16LE(at + 8) & 1) === 1,
      method: buffer.readUInt16LE(at + 10),
      packedBytes: buffer.readUInt32LE(at + 20),
      bytes: buffer.readUInt32LE(at + 24),
      at: buffer.readUInt32LE(at + 42),
    });
    at += 46 + nameBytes + extraBytes + commentBytes;
  }
  return entries;
}

/** @throws Error with the code ERR_BUFFER_TOO_LARGE beyond `bytesMax` */
export function inflateZipEntry(buffer: Buffer, entry: ZipEntry, bytesMax: number): Buffer {
  const { at, method, packedBytes } = entry;
  if (entry.isEncrypted) throw new Error('it is encrypted');
  const from = at + 30 + buffer.readUInt16LE(at + 26) + buffer.readUInt16LE(at + 28);
  const packed = buffer.subarray(from, from + packedBytes);
  if (method === 0) return packed;
  if (method !== 8) throw new Error(`compression method ${method}`);
  return inflateRawSync(packed, { maxOutputLength: Math.max(1, bytesMax) });
}

/** Returns a reader of the parts of a zipped file. A missing part, or a file of another kind, reads as empty. */
export function openParts(file: Uint8Array): (name: string) => string {
  const buffer = Buffer.from(file.buffer, file.byteOffset, file.length);
  const entries = buffer.toString('latin1', 0, 2) === 'PK' ? listZipEntries(buffer) : [];
  return (name) => {
    const entry = entries.find((zipEntry) => zipEntry.name === name);
    return entry === undefined ? '' : inflateZipEntry(buffer, entry, 2 ** 28).toString();
  };
}
