/** The text layer of a PDF, through PDF.js. */
import { getDocumentProxy, getResolvedPDFJS } from 'unpdf';
import { type Content, extractionLimits, Unreadable } from '../extracted.ts';
import type { PageText } from './furniture.ts';
import { layOut } from './lay-out.ts';
import { readLayers } from './read-layers.ts';

/** A page with an image and fewer characters, such as a page number or a stamp, counts as scanned. */
const scannedCharsMax = 20;

/** `unreadPages` are scanned or damaged. */
export async function readPdf(
  bytes: Uint8Array,
): Promise<Content & { readonly unreadPages: readonly number[] }> {
  // Images are never decoded.
  const options = { verbosity: 0, maxImageSize: 1 };
  const pdf = await getDocumentProxy(new Uint8Array(bytes), options).catch((error: Error) => {
    throw error.name === 'PasswordException'
      ? new Unreadable('is encrypted; save it without a password')
      : error;
  });
  try {
    const { pagesMax } = extractionLimits;
    if (pdf.numPages > pagesMax)
      throw new Unreadable(`has ${pdf.numPages} pages, more than the limit of ${pagesMax}`);
    const pages: PageText[] = [];
    const unreadPages: number[] = [];
    for (let page = 1; page <= pdf.numPages; page++) {
      const text = await readPage(pdf, page).catch(() => undefined);
      if (text === undefined) unreadPages.push(page);
      else pages.push(text);
    }
    const info: { Title?: string; Subject?: string; CreationDate?: string } = (await pdf.getMetadata()).info;
    const day = /^(?:D:)?(\d{4})(\d\d)(\d\d)/
      .exec(info.CreationDate ?? '')
      ?.slice(1)
      .join('-');
    const date = day === undefined ? undefined : new Date(day);
    return { blocks: layOut(pages), titleCandidates: [info.Title, info.Subject], date, unreadPages };
  } finally {
    await pdf.loadingTask.destroy();
  }
}

async function readPage(
  pdf: Awaited<ReturnType<typeof getDocumentProxy>>,
  number: number,
): Promise<PageText | undefined> {
  const page = await pdf.getPage(number);
  const { width, height } = page.getViewport({ scale: 1 });
  const text = { page: number, height, layers: await readLayers(page) };
  page.cleanup();
  if (text.layers.flat().reduce((sum, one) => sum + one.text.length, 0) > scannedCharsMax) return text;
  // An image is drawn into a unit square that a transformation scales up.
  const { OPS } = await getResolvedPDFJS();
  const { fnArray, argsArray } = await page.getOperatorList();
  const isLarge = ([a, b, c, d]: [number, number, number, number]) =>
    Math.abs(a * d - b * c) > (width * height) / 10;
  return fnArray.some((one, at) => one === OPS.transform && isLarge(argsArray[at])) ? undefined : text;
}
