/** Chooses a reader by a file's content and name, and reads the files inside archives and e-mails. */

import { isUtf8 } from 'node:buffer';
import { basename, extname } from 'node:path';
import iconv from 'iconv-lite';
import { decodeText } from '../../../../protocol/text/index.ts';
import { checkName } from '../../../masking/withheld.ts';
import type { Excerpt, Extracted, UnreadFile } from '../../client/index.ts';
import { sheetLibrary } from '../../files/spreadsheet.ts';
import { inflateZipEntry, listZipEntries, type ZipEntry } from '../../files/zip.ts';
import { describeMasked } from '../describe-masked.ts';
import {
  type Content,
  type ExtractRequest,
  extractionLimits,
  type HiddenNotice,
  listSome,
  type Reading,
  type RunTool,
  showMebibytes,
  Unreadable,
} from './extracted.ts';
import { linesOf } from './flow.ts';
import { isMail } from './is-plain-text.ts';
import { maskContent } from './mask-content.ts';
import { Package } from './office/package.ts';
import { readDoc } from './office/read-doc.ts';
import { readDocx } from './office/read-docx.ts';
import { readOpenDocument } from './office/read-open-document.ts';
import { readPpt } from './office/read-ppt.ts';
import { readPptx } from './office/read-pptx.ts';
import { readRtf } from './office/read-rtf.ts';
import { readSpreadsheet } from './office/read-spreadsheet.ts';
import { readEpub } from './read-epub.ts';
import { readHtml } from './read-html.ts';
import { isImage, noTextInImage, readImage } from './read-image.ts';
import { readCsv, readText } from './read-text.ts';
import { isTranscript, readTranscript } from './read-transcript.ts';
import { describePassages } from './split-passages.ts';

const { unpackedBytesMax, archiveEntriesMax, archiveDepthMax } = extractionLimits;
const unpackedTooLarge = `unpacks to more than the limit of ${showMebibytes(unpackedBytesMax)}`;
const nameIt = "--exclude '!PATH' shares the file unmasked";
const hiddenEntry = /(^|\/)(\.|__MACOSX)|\/$/;
/** A forwarded mail in a mailbox in an archive, with its attachments. */
const nestingMax = 6;

/** The bytes and entries that one file, with all files inside it, may still use. */
interface Budget {
  bytes: number;
  entries: number;
}

/** Never throws: what cannot be read is named in `unread`. Entries of an archive are called `archive.zip/entry`. */
export async function readFile(request: ExtractRequest, runTool: RunTool): Promise<Extracted> {
  const { name, bytes: content, skipsHidden, masksCredentials, unmask, converters = {}, encoding } = request;
  const excerpts: Excerpt[] = [];
  const unread: (UnreadFile | HiddenNotice)[] = [];
  const left: Budget = { bytes: unpackedBytesMax, entries: archiveEntriesMax };

  /** `latest` is the date of the e-mail that carries the file. */
  async function add(
    file: string,
    open: () => Buffer,
    depth: number,
    archiveDepth: number,
    latest?: Date,
  ): Promise<void> {
    const reading: Reading = {
      skipped: skipsHidden === true ? new Set() : undefined,
      missed: new Set(),
      pictures: new Set(),
      runTool,
      encoding,
    };
    try {
      if (depth > nestingMax) throw new Unreadable(`is nested deeper than the limit of ${nestingMax} files`);
      const secret = masksCredentials && depth > 0 ? checkName(basename(file), false) : undefined;
      if (secret !== undefined) {
        unread.push({
          file,
          reason: `${secret.reason}, and is left out`,
          isHidden: true,
          hasCredentials: true,
        });
        return;
      }

      const original = await convertAndRead(file, open(), reading);
      const { content: found, fields } = masksCredentials
        ? await maskContent(file, original, { unmask })
        : { content: original, fields: [] };
      if (found !== original) {
        unread.push({
          file,
          reason: `${describeMasked(fields)}. ${nameIt}`,
          isHidden: true,
          hasCredentials: true,
        });
      }

      const isArchive = 'isArchive' in found;
      if (isArchive && archiveDepth >= archiveDepthMax) {
        throw new Unreadable(`is nested deeper than the limit of ${archiveDepthMax} archives`);
      }
      const date =
        latest === undefined || (found.date !== undefined && found.date < latest) ? found.date : latest;
      const passages = describePassages({ ...found, date });
      for (const passage of passages) excerpts.push({ file, ...passage });
      unread.push(...describeGaps(file, reading, passages.length > 0));
      for (const entry of found.entries ?? []) {
        await add(
          `${file}/${entry.name.slice(0, 500)}`,
          entry.open,
          depth + 1,
          archiveDepth + Number(isArchive),
          Number.isNaN(Number(date)) ? latest : date,
        );
      }
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      const damaged = `is damaged or encrypted (${message.slice(0, 200)})`;
      const usualReason = code === 'ERR_BUFFER_TOO_LARGE' ? unpackedTooLarge : damaged;
      const reason = error instanceof Unreadable ? message : usualReason;
      unread.push({
        file,
        reason,
        ...(depth > 0 && reason === noTextInImage && { isPartial: true, isMinor: true }),
      });
    }
  }

  async function convertAndRead(file: string, bytes: Buffer, reading: Reading): Promise<Content> {
    const extension = extname(file).slice(1).toLowerCase();
    if (!Object.hasOwn(converters, extension)) return readContent(extension, bytes, reading, left);
    const output = await runTool({ kind: 'converter', bytes, extension });
    if ('failure' in output) throw new Unreadable(`could not be converted: ${output.failure}`);
    const converted = await readContent(output.extension, Buffer.from(output.bytes), reading, left);
    // The line numbers of the converted output do not match the original file.
    const strip = <Part extends object>(part: Part) => ({ ...part, line: undefined });
    const blocks = converted.blocks.map((block) =>
      'rows' in block
        ? { ...block, header: block.header.map(strip), rows: block.rows.map(strip) }
        : strip(block),
    );
    return { ...converted, blocks };
  }

  await add(name, () => Buffer.from(content.buffer, content.byteOffset, content.length), 0, 0);
  return { excerpts, unread };
}

function describeGaps(
  file: string,
  { skipped, skippedRowCount, missed, pictures, guessedEncoding }: Reading,
  hasText: boolean,
): (UnreadFile | HiddenNotice)[] {
  const gaps = [...missed, ...pictures];
  const reason = `has ${hasText ? 'content that was not read' : 'no text, and this was not read'}: ${gaps.slice(0, 20).join('; ')}`;
  const degree = hasText ? { isPartial: true, ...(missed.size === 0 && { isMinor: true }) } : {};
  const guess = {
    file,
    reason: `is not all UTF-8, and its encoding is an uncertain guess (${guessedEncoding}). If names look wrong, state it with --encoding`,
    isHidden: true,
    hasGuessedEncoding: true,
  } as const;
  return [
    ...(guessedEncoding === undefined ? [] : [guess]),
    ...(gaps.length === 0 ? [] : [{ file, reason, ...degree }]),
    ...(skipped?.size
      ? [
          {
            file,
            reason: `has hidden content that is not shared: ${listSome([...skipped])}`,
            isHidden: true as const,
            rowCount: skippedRowCount,
          },
        ]
      : []),
  ];
}

export async function readContent(
  extension: string,
  bytes: Buffer,
  reading: Reading,
  left: Budget = { bytes: unpackedBytesMax, entries: archiveEntriesMax },
): Promise<Content> {
  const head = bytes.toString('latin1', 0, 1_024);
  if (head.startsWith('PK\x03\x04')) return readZip(bytes, reading, left);
  if (head.startsWith('%PDF-') || (extension === 'pdf' && head.includes('%PDF-'))) {
    return (await import('./pdf/read-pdf.ts')).readPdf(bytes, reading);
  }
  if (head.startsWith('\xd0\xcf\x11\xe0')) return readCompoundFile(bytes, reading);
  if (/^(\xef\xbb\xbf)?\s*\{\\rtf/.test(head)) return readRtf(bytes.subarray(head.indexOf('{')), reading);
  if (isImage(head)) return readImage(bytes, reading);
  if (/^(pdf|docx|xlsx|pptx|od[tsp]|zip|epub)$/.test(extension)) {
    throw new Unreadable('is damaged: its content does not match its name');
  }
  const beginsLikeMailbox = () => /^From \S+ [^\n]*\d\d:\d\d[^\n]*\n[\w-]+:/.test(head);
  if (extension === 'mbox' || (extension !== 'eml' && beginsLikeMailbox())) {
    return (await import('./read-mail.ts')).readMbox(bytes);
  }
  if (/^(eml|mht(ml)?)$/.test(extension) || isMail(extension, head)) {
    return (await import('./read-mail.ts')).readEml(bytes, reading);
  }
  const decoded = decodeText(bytes, reading.encoding);
  const text = decoded?.text;
  if (extension === 'xls' && (text === undefined || /<(ss:)?Workbook/.test(head))) {
    return readSpreadsheet(bytes, reading);
  }
  if (text === undefined) throw new Unreadable('is in a format that cannot be read without a converter');
  if (reading.skipped !== undefined && isTranscript(text)) {
    reading.skipped.add('tool calls and their output');
    return readTranscript(text);
  }
  // Web applications export HTML under the names of Office files.
  if (/^x?html?$/.test(extension) || (/^(doc|xls)$/.test(extension) && /<(html|table)/i.test(head))) {
    return readHtml(decodeDeclared(head, bytes) ?? text, reading, extension === 'xhtml' ? 'xhtml' : 'html');
  }

  if (decoded!.notes.length > 0) reading.guessedEncoding = decoded!.encoding;
  return /^([ct]sv|xls)$/.test(extension)
    ? readCsv(text)
    : readText(text, /^(md|mdx|markdown)$/.test(extension));
}

/** A page that is not in Unicode usually names its encoding, which is surer than a guess. */
function decodeDeclared(head: string, bytes: Buffer): string | undefined {
  // Captures the name in `<meta charset="windows-1252">`, unless it is a form of UTF.
  const name = /<meta[^<>]*charset=["']?((?!utf)[\w-]+)/i.exec(head)?.[1];
  return name !== undefined && !isUtf8(bytes) && iconv.encodingExists(name)
    ? iconv.decode(bytes, name.replace(/^iso-8859-1$/i, 'cp1252'))
    : undefined;
}

/** The container of Office 97–2003 and of Outlook. */
async function readCompoundFile(bytes: Buffer, reading: Reading): Promise<Content> {
  const container: { FullPaths: string[]; FileIndex: { content?: Uint8Array }[] } = sheetLibrary().CFB.read(
    bytes,
    { type: 'buffer' },
  );
  const names = container.FullPaths.map((path) => path.slice(path.indexOf('/') + 1).toLowerCase());
  const streams = (name: string) => {
    const stream = container.FileIndex[names.indexOf(name.toLowerCase())]?.content;
    return stream && Buffer.from(stream);
  };
  if (names.includes('worddocument')) return readDoc(streams, reading);
  if (names.includes('powerpoint document')) return readPpt(streams, reading);
  if (names.some((name) => name.startsWith('__substg'))) {
    return (await import('./read-mail.ts')).readMsg(bytes, reading);
  }
  if (names.includes('encryptedpackage')) throw new Unreadable('is encrypted; save it without a password');
  const book = streams('Workbook') ?? streams('Book');
  if (book === undefined) throw new Unreadable('is in a format that cannot be read without a converter');
  // The library skips the records of type Obj: charts (5), text boxes (6) and pictures (8). @see [MS-XLS] 2.5.143
  for (let at = 0; at + 10 <= book.length; at += 4 + book.readUInt16LE(at + 2)) {
    const kind = book.readUInt16LE(at) === 0x5d ? book.readUInt16LE(at + 8) : 0;
    if (kind === 6) reading.missed.add('text boxes');
    if (kind === 5 || kind === 8) reading.pictures.add(kind === 5 ? 'charts' : 'pictures');
  }
  return readSpreadsheet(bytes, reading);
}

function readZip(bytes: Buffer, reading: Reading, left: Budget): Content & { readonly isArchive?: true } {
  const listed = listZipEntries(bytes);
  if (listed.reduce((sum, entry) => sum + entry.bytes, 0) > left.bytes) {
    throw new Unreadable(unpackedTooLarge);
  }
  const counted = new Set<ZipEntry>();
  const inflate = (entry: ZipEntry) => {
    const unpacked = inflateZipEntry(bytes, entry, counted.has(entry) ? unpackedBytesMax : left.bytes);
    if (!counted.has(entry)) left.bytes -= unpacked.length;
    counted.add(entry);
    return unpacked;
  };
  const parts = new Package(
    new Map(listed.map((entry) => [entry.name.replaceAll('\\', '/'), () => inflate(entry)])),
  );
  const document = readPackage(bytes, parts, reading);
  const isScan = document !== undefined && !reading.skipped?.size && linesOf(document.blocks).join('') === '';
  if (document !== undefined && !isScan) return document;
  // A document that consists of pictures is read like an archive of them.
  const visible = listed.filter(({ name }) =>
    isScan ? /(media|Pictures)\/.+\.(png|jpe?g|tiff?)$/i.test(name) : !hiddenEntry.test(name),
  );
  if (visible.length > left.entries) {
    throw new Unreadable(`has more than the limit of ${archiveEntriesMax} entries`);
  }
  left.entries -= visible.length;
  if (visible.length > 0) {
    reading.pictures.clear();
  } else if (isScan && !document.entries?.length && reading.missed.size + reading.pictures.size === 0) {
    throw new Unreadable('has no text');
  }
  const entries = visible.map((entry) => ({ name: entry.name, open: () => inflate(entry) }));
  return {
    blocks: [],
    entries: [...(document?.entries ?? []), ...entries],
    ...(!isScan && { isArchive: true }),
  };
}

/** `undefined` for an archive that is not a document. */
function readPackage(bytes: Buffer, parts: Package, reading: Reading): Content | undefined {
  const body = parts.names.find((name) => /^word\/document\d*\.xml$/.test(name));
  if (body !== undefined) return readDocx(parts, body, reading);
  if (parts.has('ppt/presentation.xml')) return readPptx(parts, reading);
  const type = parts.text('mimetype');
  if (type.includes('opendocument') && parts.text('META-INF/manifest.xml').includes('encryption-data')) {
    throw new Unreadable('is encrypted');
  }
  if (
    parts.has('xl/workbook.xml') ||
    parts.has('xl/workbook.bin') ||
    type.includes('opendocument.spreadsheet')
  ) {
    return readSpreadsheet(bytes, reading, parts);
  }
  if (type.includes('opendocument')) return readOpenDocument(parts, reading);
  return type.includes('epub') || parts.has('META-INF/container.xml') ? readEpub(parts, reading) : undefined;
}
