/** Names the format of binary data, for an error message. */

const magics: readonly (readonly [mark: string, name: string])[] = [
  ['PK\x03\x04', 'a zip archive or an office document'],
  ['%PDF', 'a PDF document; export its tables as CSV'],
  ['\x1f\x8b', 'gzip-compressed'],
  ['\x89PNG', 'an image'],
  ['\xff\xd8\xff', 'an image'],
  ['GIF8', 'an image'],
  ['PAR1', 'a Parquet file'],
  ['SQLite format 3', 'an SQLite database; export its tables as CSV'],
  ['BZh', 'bzip2-compressed; unpack it first'],
  ['\xfd7zXZ', 'xz-compressed; unpack it first'],
  ['7z\xbc\xaf', 'a 7z archive; unpack it first'],
  ['Rar!', 'a rar archive; unpack it first'],
];

export function nameBinary(bytes: Uint8Array): string {
  const head = String.fromCharCode(...bytes.subarray(0, 16));
  return magics.find(([mark]) => head.startsWith(mark))?.[1] ?? 'binary data; export it as CSV';
}
