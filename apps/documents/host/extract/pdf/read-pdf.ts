/** PDF files, through PDF.js: their text layer, OCR of their scanned pages, and the files attached to them. */
import { readFileSync } from 'node:fs';
import { extractAttachments, extractImages, getDocumentProxy } from 'unpdf';
import { inflateZipEntry, listZipEntries } from '../../../files/zip.ts';
import { type Content, extractionLimits, listSome, type Reading, Unreadable } from '../extracted.ts';
import { readMetadataDate } from '../metadata-date.ts';
import { recognise } from '../read-image.ts';
import { gapMin } from './borders.ts';
import { type Drawing, type PdfPage, readDrawing } from './drawing.ts';
import type { PageText } from './furniture.ts';
import { isGarbled } from './garbled-text.ts';
import { layOut } from './lay-out.ts';
import { hasArabic } from './ligatures.ts';
import { readLayers } from './read-layers.ts';

type Pdf = Awaited<ReturnType<typeof getDocumentProxy>>;

/** A page with more text than a page number or a stamp is not only a scan. */
const stampCharsMax = 20;
/** The text layer of a scan has more characters. */
const layerCharsMin = 400;
/** A page with a large picture and fewer characters goes through OCR. */
const scannedCharsMax = 100;
/** Shares of the page. Smaller pictures are logos, and a page-sized one behind text is a scan with a text layer or a background. */
const pictureShare = { min: 0.04, scanMin: 0.25, max: 0.85 } as const;
/** A page without text that has more drawing operations shows something, such as letters drawn as outlines. */
const drawingOperationsMin = 60;
/** An A3 page at 600 dpi. */
const pixelsMax = 70e6;
const imagePixelsMin = 40_000;
/** Reading a page's drawing doubles its cost. After these pages, it is read only if the text gives a reason. */
const drawnPagesMin = 10;
/** Such as `12 340`, `Total12`, `12(3)`, `1.502.50` and `12003400`. */
const joinedCells = /\d[)%]? [-−(]?\p{Sc}?\d|\p{Ll}\d|\d[-(]\d+[.,]\d|\d\(|\d[.,]\d{4}|\d{5}/u;
const noDrawing: Drawing = { glyphs: [], borders: [], pictureShare: 0, operationCount: 0 };

let characterMaps: Buffer | undefined;

/** Gives PDF.js Adobe's predefined character maps, without which Chinese, Japanese and Korean text vanishes. */
class CharacterMaps {
  async fetch({ filename }: { readonly filename: string }): Promise<Uint8Array> {
    characterMaps ??= readFileSync(new URL('./cmaps.zip', import.meta.url));
    const entry = listZipEntries(characterMaps).find(({ name }) => name === filename);
    if (entry === undefined) throw new Error(`${filename} is not included`);
    return new Uint8Array(inflateZipEntry(characterMaps, entry, entry.bytes));
  }
}

const open = (bytes: Uint8Array, maxImageSize: number): Promise<Pdf> =>
  getDocumentProxy(new Uint8Array(bytes), {
    verbosity: 0,
    maxImageSize,
    BinaryDataFactory: CharacterMaps,
    useWorkerFetch: false,
    cMapPacked: true,
  }).catch((error: Error) => {
    throw error.name === 'PasswordException'
      ? new Unreadable('is encrypted; save it without a password')
      : error;
  });

export async function readPdf(bytes: Buffer, reading: Reading): Promise<Content> {
  // Images are decoded only for OCR, by a second instance.
  const pdf = await open(bytes, 1);
  let scans: Pdf | undefined;
  try {
    const { pagesMax } = extractionLimits;
    if (pdf.numPages > pagesMax) {
      throw new Unreadable(`has ${pdf.numPages} pages, more than the limit of ${pagesMax}`);
    }
    const hasImages = hasLargeImages(bytes.toString('latin1'));
    const fonts = new Set<string>();
    const pages: PageText[] = [];
    const gaps: { readonly page: number; readonly what: string }[] = [];
    for (let page = 1; page <= pdf.numPages; page++) {
      const found = await readPage(pdf, page, hasImages, fonts).catch(() => undefined);
      if (found === undefined) gaps.push({ page, what: 'damage' });
      else if (found.kind === 'scan') {
        const scan = await recognisePage(async () => (scans ??= await open(bytes, pixelsMax)), page, reading);
        pages.push(found.text, ...(typeof scan === 'string' ? [] : scan));
        if (typeof scan === 'string') {
          gaps.push({ page, what: countChars(found.text) > stampCharsMax ? 'pictures' : scan });
        }
      } else {
        pages.push(found.text);
        if (found.kind !== 'text') gaps.push({ page, what: found.kind });
      }
    }
    for (const [what, where] of Map.groupBy(gaps, (gap) => gap.what)) {
      const gapList = /^(pictures|drawings)$/.test(what) ? reading.pictures : reading.missed;
      const pageWord = where.length > 1 ? 'pages' : 'page';
      gapList.add(`${what} on ${pageWord} ${listSome(where.map(({ page }) => page))}`);
    }
    const info: {
      Title?: string;
      Subject?: string;
      ModDate?: string;
      CreationDate?: string;
      IsXFAPresent?: boolean;
      IsAcroFormPresent?: boolean;
    } = (await pdf.getMetadata()).info;
    if (info.IsXFAPresent && !info.IsAcroFormPresent) reading.missed.add('an XFA form');
    const date = readMetadataDate(info.ModDate, info.CreationDate);
    const attached = await extractAttachments(pdf).catch(() => void reading.missed.add('attached files'));
    const entries = attached?.map(({ filename, data }) => ({
      name: filename,
      open: () => Buffer.from(data),
    }));
    const blocks = layOut(pages);
    if (blocks.length + gaps.length + (entries?.length ?? 0) === 0) throw new Unreadable('has no text');
    return { blocks, titleCandidates: [info.Title, info.Subject], date, entries };
  } finally {
    await Promise.all([pdf.loadingTask.destroy(), scans?.loadingTask.destroy()]);
  }
}

const countChars = ({ layers }: PageText) => layers.flat().reduce((sum, { text }) => sum + text.length, 0);

/** The dictionary of an image is never compressed, so this tells pictures from icons and patterns that are scaled up. */
function hasLargeImages(source: string): boolean {
  return [...source.matchAll(/\/Subtype\s*\/Image/g)].some(({ index }) => {
    const before = source
      .slice(Math.max(0, index - 500), index)
      .split(/\d obj/)
      .at(-1);
    const dictionary = before + source.slice(index, index + 500).split('stream')[0]!;
    const size = (name: string) => Number(new RegExp(`/${name} (\\d+)\\b(?! \\d+ R)`).exec(dictionary)?.[1]);
    // An image of unknown size has the area NaN, and does not count as small.
    const isSmall = size('Width') * size('Height') < imagePixelsMin;
    return !isSmall;
  });
}

/** `kind` names what the text layer lacks. `fonts` collects the fonts of the pages so far. */
async function readPage(pdf: Pdf, number: number, hasImages: boolean, fonts: Set<string>) {
  const page = await pdf.getPage(number);
  const content = await page.getTextContent();
  const knownCount = fonts.size;
  for (const item of content.items) if ('fontName' in item) fonts.add(item.fontName);
  const isPlain = (texts: readonly string[]) =>
    texts.join('').length >= scannedCharsMax &&
    !texts.some((text) => hasArabic(text) || joinedCells.test(text));
  const quick =
    number <= drawnPagesMin || hasImages || fonts.size > knownCount || hasWideNumber(content.items)
      ? []
      : await readLayers(page, content, noDrawing);
  const drawn = isPlain(quick.flat().map(({ text }) => text)) ? noDrawing : await readDrawing(page);
  const layers = drawn === noDrawing ? quick : await readLayers(page, content, drawn);
  const texts = layers.flat().map(({ text }) => text);
  const pageText = texts.join('');
  const share = hasImages || pageText.length < scannedCharsMax ? drawn.pictureShare : 0;
  page.cleanup();
  const decoded = layers.map((layer) =>
    layer.map((fragment) => ({ ...fragment, text: fragment.text.replaceAll(/\p{Cc}/gu, '\ufffd') })),
  );
  const text = { page: number, height: page.getViewport({ scale: 1 }).height, layers: decoded };
  const scanShareMin = pageText === '' ? pictureShare.min : pictureShare.scanMin;
  if (pageText.length < scannedCharsMax && share > scanShareMin) {
    return { text, kind: 'scan' };
  }
  if (isGarbled(texts, drawn.glyphs)) return { text, kind: 'text in a font without correct Unicode' };
  if (pageText.length < stampCharsMax && drawn.operationCount > drawingOperationsMin) {
    return { text, kind: 'drawings' };
  }
  return {
    text,
    kind:
      share > pictureShare.min && (share < pictureShare.max || pageText.length < layerCharsMin)
        ? 'pictures'
        : 'text',
  };
}

/** The digits of a font are equally wide, so a number that is wider than others has a gap inside. */
function hasWideNumber(items: Awaited<ReturnType<PdfPage['getTextContent']>>['items']): boolean {
  const numbers = items.flatMap((item) => ('str' in item && /^\d+$/.test(item.str) ? item : []));
  return [...Map.groupBy(numbers, ({ fontName }) => fontName).values()].some((all) => {
    const digit = all.reduce(
      (least, { width, height, str }) => Math.min(least, width / height / str.length),
      1,
    );
    return all.some(({ width, height, str }) => width / height - digit * str.length > gapMin);
  });
}

/** The text of a page's images, or what to report instead. */
async function recognisePage(
  openScans: () => Promise<Pdf>,
  page: number,
  reading: Reading,
): Promise<PageText[] | string> {
  // An empty call asks whether OCR is available, before any image is decoded.
  const probe = await reading.runTool({ kind: 'ocr', bytes: new Uint8Array() });
  if ('failure' in probe) return `scanned text (OCR failed: ${probe.failure})`;
  const pdf = await openScans();
  const images = await extractImages(pdf, page).catch(() => []);
  (await pdf.getPage(page)).cleanup();
  const large = images.filter(({ width, height }) => width * height >= imagePixelsMin);
  if (large.length === 0) return 'scanned text (OCR failed: the image cannot be decoded)';
  const found: PageText[] = [];
  for (const image of stackStrips(large.sort((a, b) => b.bounds.y - a.bounds.y))) {
    const result = await recognise(image, reading);
    if ('failure' in result) return `scanned text (OCR failed: ${result.failure})`;
    found.push(...result.map((text) => ({ ...text, page })));
  }
  return found.some(({ layers }) => layers.flat().length > 0)
    ? found
    : 'scanned images in which OCR found no text';
}

/** Greyscale PGM files. Some scanners store a page as strips, so images of one width are joined. */
function stackStrips(images: readonly { readonly data: Uint8Array; readonly width: number }[]): Buffer[] {
  return [...Map.groupBy(images, ({ width }) => width)].map(([width, strips]) => {
    const greys = strips.map(({ data }) => {
      const grey = Buffer.alloc(data.length / 4);
      for (let at = 0; at < grey.length; at++) {
        const brightness = (data[4 * at]! + 2 * data[4 * at + 1]! + data[4 * at + 2]!) / 4;
        const alpha = data[4 * at + 3]!;
        grey[at] = 255 - ((255 - brightness) * alpha) / 255;
      }
      return grey;
    });
    const height = greys.reduce((sum, { length }) => sum + length, 0) / width;
    return Buffer.concat([Buffer.from(`P5 ${width} ${height} 255\n`), ...greys]);
  });
}
