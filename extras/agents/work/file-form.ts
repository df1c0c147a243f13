/** Detects an attachment's file type from its name or, failing that, from its first lines. */

import { parseRecords, sniffDialect } from '../../../analysis/tables/dialect.ts';
import { decodeUnpadded } from '../../../apps/documents/files/table/decode.ts';
import { countFilled, usualWidth } from '../../../apps/documents/files/table/frame.ts';

/** `other`: an image, a document, an archive: nothing that any agent here can read. */
export type FileForm = 'table' | 'prose' | 'code' | 'other';

/** Bytes inspected to detect a file's type: a few hundred lines. */
export const headBytes = 16 * 1024;

const extensions: Readonly<Record<FileForm, RegExp>> = {
  table: /\.(csv|tsv|tab|psv|json|jsonl|ndjson|geojson|xlsx|xlsm|xlsb|xls|f?ods|parquet)$/i,
  prose: /\.(md|markdown|rst|log|html?|eml)$/i,
  code: /\.(m?[jt]sx?|c[jt]s|py|go|rs|java|kt|cs|c|h|cc|cpp|hpp|rb|php|swift|scala|sh|bash|sql|lua|r|pl)$/i,
  other:
    /\.(png|jpe?g|gif|webp|bmp|tiff?|ico|pdf|docx?|pptx?|odt|odp|mp[34]|mov|avi|wav|ogg|db|sqlite3?|exe|7z|rar|xz|bz2)$/i,
};
const mediaTypes: Readonly<Partial<Record<FileForm, RegExp>>> = {
  table:
    /^(?:text\/(?:csv|tab-separated-values)|application\/(?:json|x-ndjson|csv)|application\/.*(?:excel|spreadsheet))\b/,
  prose: /^text\/(?:markdown|html)\b/,
  other: /^(?:image|audio|video|font)\//,
};

/** The file type by name and media type. `undefined` if both are inconclusive: `notes.txt`, `export`, `data.dat`. */
export function formByName(file: {
  readonly name: string;
  readonly mediaType: string;
}): FileForm | undefined {
  const name = file.name.replace(/(?<=\.\w+)\.(gz|zst|zip)$/i, '');
  const forms = Object.keys(extensions) as FileForm[];
  return (
    forms.find((form) => extensions[form].test(name)) ??
    forms.find((form) => mediaTypes[form]?.test(file.mediaType))
  );
}

/** Detects the kind of a file by its name, or else by its first bytes. */
export function formOf(file: {
  readonly name: string;
  readonly mediaType: string;
  readonly bytes: Uint8Array;
}): FileForm {
  return formByName(file) ?? formByHead(file.bytes.subarray(0, headBytes));
}

/** Rows of one width, or JSON, make a table; other text is prose. */
export function formByHead(head: Uint8Array): FileForm {
  // The content of a compressed file is unknown until it is unpacked. Assume a table, which is the common case.
  if (/^(1f8b|28b52ffd|504b0304|d0cf11e0|50415231)/.test(Buffer.from(head.subarray(0, 4)).toString('hex'))) {
    return 'table';
  }
  const text = decodeUnpadded(head.length % 2 === 1 ? head.subarray(0, -1) : head)?.text;
  if (text === undefined) return 'other';
  if (/^\s*(?:\{\s*"|\[\s*[[{"\d])/.test(text)) return 'table';
  const { records } = parseRecords(text, sniffDialect(text), 200);
  const filled = records.filter((record) => countFilled(record) > 0);
  const width = usualWidth(filled);
  const rows = filled.filter((record) => record.length === width);
  const longest = Math.max(0, ...rows.map((row) => row.join('').length / width));
  return width > 1 && rows.length >= 2 && rows.length >= filled.length * 0.7 && longest < 80
    ? 'table'
    : 'prose';
}
