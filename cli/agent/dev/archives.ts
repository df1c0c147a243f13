/** Writes the archives that npm and pip install. They hold no dates, so equal files give an equal checksum in a lock file. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { crc32, deflateRawSync, gzipSync } from 'node:zlib';

/** Only a ZIP archive keeps the POSIX `mode`. */
export type ArchiveFile = readonly [path: string, content: Buffer, mode?: number];

const tarBlockBytes = 512;
const madeOnUnix = 3;

/** A gzipped POSIX ustar archive. */
export function packTarball(files: readonly ArchiveFile[]): Buffer {
  const blocks = files.flatMap(([path, content]) => {
    assert(Buffer.byteLength(path) <= 100, `${path} is too long for a tar header.`);
    const header = Buffer.alloc(tarBlockBytes);
    const octal = (value: number, at: number, digits: number) =>
      header.write(`${value.toString(8).padStart(digits, '0')}\0`, at);
    header.write(path);
    for (const [at, value] of [0o644, 0, 0].entries()) octal(value, 100 + 8 * at, 7);
    octal(content.length, 124, 11);
    octal(0, 136, 11);
    // The checksum counts its own field as spaces. The type 0 is a regular file.
    header.write('        0', 148);
    header.write('ustar\x0000', 257);
    const checksum = header.reduce((sum, byte) => sum + byte, 0);
    octal(checksum, 148, 6);
    return [header, content, Buffer.alloc(-content.length & (tarBlockBytes - 1))];
  });
  return gzipSync(Buffer.concat([...blocks, Buffer.alloc(2 * tarBlockBytes)]), { level: 9 });
}

/** A ZIP archive, as in sections 4.3.7, 4.3.12 and 4.3.16 of its specification. */
export function packZip(files: readonly ArchiveFile[]): Buffer {
  const entries: Buffer[] = [];
  const directory: Buffer[] = [];
  const version = 20;
  const deflate = 8;
  const firstDate = 0x21;
  let offset = 0;
  for (const [path, content, mode = 0] of files) {
    const name = Buffer.from(path);
    const packed = deflateRawSync(content);
    const fields = Buffer.concat([
      integers(2, version, 0, deflate, 0, firstDate),
      integers(4, crc32(content), packed.length, content.length),
      integers(2, name.length, 0),
    ]);
    const entry = Buffer.concat([integers(4, 0x04034b50), fields, name, packed]);
    directory.push(integers(4, 0x02014b50), integers(1, version, mode === 0 ? 0 : madeOnUnix), fields);
    directory.push(integers(2, 0, 0, 0, 0, mode), integers(4, offset), name);
    entries.push(entry);
    offset += entry.length;
  }
  const listing = Buffer.concat(directory);
  const counts = integers(2, 0, 0, files.length, files.length);
  const end = [integers(4, 0x06054b50), counts, integers(4, listing.length, offset), integers(2, 0)];
  return Buffer.concat([...entries, listing, ...end]);
}

export interface Wheel {
  readonly name: string;
  readonly version: string;
  /** A platform tag, or `any`. */
  readonly platform: string;
  /** The lines of METADATA that follow the version. */
  readonly metadata: readonly string[];
  readonly entryPoints: readonly string[];
  readonly files: readonly ArchiveFile[];
}

/** A Python wheel (PEP 427), with its file name. */
export function packWheel({ name, version, platform, metadata, entryPoints, files }: Wheel): ArchiveFile {
  const stem = `${name.replaceAll('-', '_')}-${version}`;
  const info = `${stem}.dist-info`;
  const tag = `py3-none-${platform}`;
  const toFile = (file: string, lines: readonly string[]): ArchiveFile => [
    `${info}/${file}`,
    Buffer.from(`${lines.join('\n')}\n`),
  ];

  const all = [
    ...files,
    toFile('METADATA', ['Metadata-Version: 2.1', `Name: ${name}`, `Version: ${version}`, ...metadata]),
    toFile('WHEEL', [
      'Wheel-Version: 1.0',
      'Generator: ampmesh',
      `Root-Is-Purelib: ${platform === 'any'}`,
      `Tag: ${tag}`,
    ]),
    toFile('entry_points.txt', entryPoints),
  ];
  const record = all.map(([path, bytes]) => {
    assert(!/[",]/.test(path), `${path} would need quotes in RECORD.`);
    return `${path},sha256=${createHash('sha256').update(bytes).digest('base64url')},${bytes.length}`;
  });
  return [`${stem}-${tag}.whl`, packZip([...all, toFile('RECORD', [...record, `${info}/RECORD,,`])])];
}

function integers(widthBytes: number, ...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(widthBytes * values.length);
  for (const [at, value] of values.entries()) bytes.writeUIntLE(value, at * widthBytes, widthBytes);
  return bytes;
}
