/** Chooses a reader by a file's content and name, and unpacks archives. */
import type { Excerpt, Extracted, UnreadFile } from '../../../client/documents/index.ts';
import { decodeText } from '../../../protocol/text/index.ts';
import { inflateZipEntry, listZipEntries, type ZipEntry } from '../../files/zip.ts';
import {
  type Block,
  type Content,
  type ExtractRequest,
  extractionLimits,
  type HiddenNotice,
  type Skipped,
  showMebibytes,
  Unreadable,
} from './extracted.ts';
import { html, readMarkup } from './read-markup.ts';
import { readOffice, readSpreadsheet } from './read-office.ts';
import { readRows, readText } from './read-text.ts';
import { describePassages } from './split-passages.ts';

const { unpackedBytesMax, archiveEntriesMax, archiveDepthMax } = extractionLimits;
const unpackedTooLarge = `unpacks to more than the limit of ${showMebibytes(unpackedBytesMax)}`;
const hiddenEntry = /(^|\/)(\.|__MACOSX)|\/$/;
const listedMax = 20;

/** Never throws: what cannot be read is named in `unread`. Entries of an archive are called `archive.zip/entry`. */
export async function readFile({ name, bytes: content, skipsHidden }: ExtractRequest): Promise<Extracted> {
  const excerpts: Excerpt[] = [];
  const unread: (UnreadFile | HiddenNotice)[] = [];
  const left = { bytes: unpackedBytesMax as number, entries: archiveEntriesMax as number };

  async function add(file: string, open: () => Buffer, depth: number): Promise<void> {
    const skipped = skipsHidden === true ? new Set<string>() : undefined;
    try {
      const found = await readBlocks(file, open(), depth, skipped);
      for (const passage of describePassages('blocks' in found ? found : { blocks: found }))
        excerpts.push({ file, ...passage });
      if (skipped?.size)
        unread.push({
          file,
          reason: `has hidden content that is not shared: ${listSome([...skipped])}`,
          isHidden: true,
        });
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      const damaged = `is damaged or encrypted (${message.slice(0, 200)})`;
      const reason =
        error instanceof Unreadable ? message : code === 'ERR_BUFFER_TOO_LARGE' ? unpackedTooLarge : damaged;
      unread.push({ file, reason });
    }
  }

  async function readBlocks(
    file: string,
    bytes: Buffer,
    depth: number,
    skipped: Skipped,
  ): Promise<readonly Block[] | Content> {
    const head = bytes.toString('latin1', 0, 1_024);
    if (head.startsWith('PK\x03\x04')) return readZip(file, bytes, depth, skipped);
    if (head.startsWith('%PDF-') || (/\.pdf$/i.test(file) && head.includes('%PDF-')))
      return readPages(file, bytes);
    const isOldOffice = head.startsWith('\xd0\xcf\x11\xe0');
    if (isOldOffice && /\.xls$/i.test(file)) return readSpreadsheet(bytes, skipped);
    if (isOldOffice || head.startsWith('{\\rtf'))
      throw new Unreadable(
        'is encrypted or in an old Office format; save it as .docx or PDF without a password',
      );
    if (/\.(pdf|docx|xlsx|pptx|od[tsp]|zip)$/i.test(file))
      throw new Unreadable('is damaged: its content does not match its name');
    const text = decodeText(bytes)?.text;
    if (text === undefined) throw new Unreadable('is an image or another file without text');
    if (/\.(x?html?)$/i.test(file)) return readMarkup(text, html).map(({ page: _, ...block }) => block);
    if (/\.[ct]sv$/i.test(file)) return readRows(text.split(/\r\n?|\n/));
    return readText(text, /\.(md|mdx|markdown)$/i.test(file));
  }

  async function readPages(file: string, bytes: Buffer): Promise<readonly Block[] | Content> {
    const { unreadPages, ...content } = await (await import('./pdf/read-pdf.ts')).readPdf(bytes);
    if (content.blocks.length === 0)
      throw new Unreadable('has no text layer; if it is a scan, run OCR on it first');
    if (unreadPages.length > 0)
      unread.push({
        file,
        reason: `has scanned or damaged pages that were not read: ${listSome(unreadPages)}`,
      });
    return content;
  }

  async function readZip(
    file: string,
    bytes: Buffer,
    depth: number,
    skipped: Skipped,
  ): Promise<readonly Block[] | Content> {
    const entries = listZipEntries(bytes);
    if (entries.reduce((sum, entry) => sum + entry.bytes, 0) > left.bytes)
      throw new Unreadable(unpackedTooLarge);
    const inflate = (entry: ZipEntry) => {
      const unpacked = inflateZipEntry(bytes, entry, left.bytes);
      left.bytes -= unpacked.length;
      return unpacked;
    };
    const office = readOffice(
      bytes,
      new Map(entries.map((entry) => [entry.name, () => inflate(entry).toString()])),
      skipped,
    );
    if (office?.length === 0 && !skipped?.size)
      throw new Unreadable('has no text; if it holds scans, run OCR on it first');
    if (office !== undefined) return office;
    if (depth >= archiveDepthMax)
      throw new Unreadable(`is nested deeper than the limit of ${archiveDepthMax} archives`);
    const visible = entries.filter((entry) => !hiddenEntry.test(entry.name));
    if (visible.length > left.entries)
      throw new Unreadable(`has more than the limit of ${archiveEntriesMax} entries`);
    left.entries -= visible.length;
    for (const entry of visible)
      await add(`${file}/${entry.name.slice(0, 500)}`, () => inflate(entry), depth + 1);
    return [];
  }

  await add(name, () => Buffer.from(content.buffer, content.byteOffset, content.length), 0);
  return { excerpts, unread };
}

function listSome(items: readonly (string | number)[]): string {
  return `${items.slice(0, listedMax).join(', ')}${items.length > listedMax ? ', …' : ''}`;
}
