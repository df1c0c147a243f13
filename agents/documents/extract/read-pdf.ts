/** The text layer of a PDF, through PDF.js. */
import { getDocumentProxy, getResolvedPDFJS } from 'unpdf';
import { extractionLimits, type TextBlock, Unreadable } from './extracted.ts';

/** A step between two lines of more than this many font heights begins a paragraph. */
const paragraphGap = 1.55;
/** A page with an image and fewer characters, such as a page number or a stamp, counts as scanned. */
const scannedCharsMax = 20;

interface TextItem {
  readonly str: string;
  readonly transform: readonly number[];
  readonly height: number;
  readonly hasEOL: boolean;
}

/** `unreadPages` are scanned or damaged. */
export async function readPdf(
  bytes: Uint8Array,
): Promise<{ readonly blocks: readonly TextBlock[]; readonly unreadPages: readonly number[] }> {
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
    const blocks: TextBlock[] = [];
    const unreadPages: number[] = [];
    for (let page = 1; page <= pdf.numPages; page++) {
      const paragraphs = await readPage(pdf, page).catch(() => undefined);
      if (paragraphs === undefined) unreadPages.push(page);
      else for (const text of paragraphs) blocks.push({ page, text });
    }
    return { blocks, unreadPages };
  } finally {
    await pdf.loadingTask.destroy();
  }
}

async function readPage(
  pdf: Awaited<ReturnType<typeof getDocumentProxy>>,
  number: number,
): Promise<string[] | undefined> {
  const page = await pdf.getPage(number);
  const { items } = await page.getTextContent();
  const paragraphs = joinLines(items.filter((item) => 'str' in item));
  page.cleanup();
  if (paragraphs.join('').length > scannedCharsMax) return paragraphs;
  // An image is drawn into a unit square that a transformation scales up.
  const { OPS } = await getResolvedPDFJS();
  const { fnArray, argsArray } = await page.getOperatorList();
  const { width, height } = page.getViewport({ scale: 1 });
  const isLarge = ([a, b, c, d]: [number, number, number, number]) =>
    Math.abs(a * d - b * c) > (width * height) / 10;
  return fnArray.some((one, at) => one === OPS.transform && isLarge(argsArray[at])) ? undefined : paragraphs;
}

function joinLines(items: readonly TextItem[]): string[] {
  const paragraphs = [''];
  let last: TextItem | undefined;
  for (const item of items) {
    if (item.str.trim() !== '') {
      const step = last === undefined ? 0 : Math.abs(last.transform[5]! - item.transform[5]!);
      if (step > paragraphGap * item.height) paragraphs.push('');
      last = item;
    }
    paragraphs[paragraphs.length - 1] += item.hasEOL ? `${item.str}\n` : item.str;
  }
  return paragraphs.map((text) =>
    text
      .replaceAll(/(?<=\p{L}-)\n(?=\p{L})/gu, '')
      .replaceAll(/\s+/g, ' ')
      .trim(),
  );
}
