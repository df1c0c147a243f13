/** Scans and photos, through Tesseract. The positions of the words go through the same layout as a PDF page. */
import { type Content, type Reading, Unreadable } from './extracted.ts';
import { type Fragment, joinPieces } from './pdf/fragments.ts';
import type { PageText } from './pdf/furniture.ts';
import { layOut } from './pdf/lay-out.ts';

interface Word {
  readonly text: string;
  readonly confidence: number;
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

/** Tesseract also finds "words" in the texture of a photo. Their confidence, from 0 to 100, is lower than this. */
const confidenceMin = 45;
/** A larger share of illegible words is reported. */
const illegibleShareMax = 0.05;

export const noTextInImage = 'is an image in which OCR found no text';

/** PNG, JPEG, TIFF, GIF, WebP and BMP. Tesseract would take any other input for a list of files to open. */
export const isImage = (head: string) =>
  ['\x89PNG', '\xff\xd8\xff', 'II*\0', 'MM\0*', 'GIF87a', 'GIF89a'].some((magic) => head.startsWith(magic)) ||
  /^(RIFF.{4}WEBP|BM.{4}\0{4})/s.test(head);

export async function readImage(bytes: Uint8Array, reading: Reading): Promise<Content> {
  const pages = await recognise(bytes, reading);
  if ('failure' in pages) throw new Unreadable(`is an image, and OCR failed: ${pages.failure}`);
  const blocks = layOut(pages);
  if (blocks.length === 0) throw new Unreadable(noTextInImage);
  return { blocks };
}

/** The pages of an image file. Only TIFF has several. */
export async function recognise(
  bytes: Uint8Array,
  reading: Reading,
): Promise<PageText[] | { readonly failure: string }> {
  const result = await reading.runTool({ kind: 'ocr', bytes });
  if ('failure' in result) return result;
  // Columns: level, page, block, paragraph, line, word, left, top, width, height, confidence, text.
  const records = Buffer.from(result.bytes)
    .toString()
    .split(/\r?\n/)
    .map((line) => line.split('\t'));
  const words = records.filter(([level, , , , , , , , , , , text]) => level === '5' && text?.trim());
  return [...Map.groupBy(words, ([, page]) => Number(page))].map(([page, onPage]) => {
    const lines = [...Map.groupBy(onPage, (record) => record.slice(2, 5).join()).values()].map((line) =>
      line.map((record): Word => {
        const [x = 0, y = 0, width = 0, height = 0, confidence = 0] = record.slice(6, 11).map(Number);
        return { x, y, width, height, confidence, text: record[11]! };
      }),
    );
    const legible = lines.filter(
      (line) => line.reduce((sum, word) => sum + word.confidence, 0) >= confidenceMin * line.length,
    );
    if (legible.flat().length < (1 - illegibleShareMax) * onPage.length) reading.missed.add('illegible text');
    const pieces = placeWords(turnUpright(legible));
    return { page, height: Number.POSITIVE_INFINITY, layers: [joinPieces(pieces)], isRecognised: true };
  });
}

/** Tesseract reads a page that was scanned sideways, upside down or askew, but reports the positions in the scan. */
function turnUpright(lines: readonly Word[][]): Word[][] {
  const angles = lines
    .filter((line) => line.length > 2)
    .map((line) => {
      // The range holds Hebrew, Arabic and the other scripts that run from right to left.
      const isRightToLeft = /[\u0590-\u08ff]/.test(line[0]!.text);
      const first = isRightToLeft ? line.at(-1)! : line[0]!;
      const last = isRightToLeft ? line[0]! : line.at(-1)!;
      const angle = Math.atan2(
        last.y + last.height / 2 - first.y - first.height / 2,
        last.x + last.width / 2 - first.x - first.width / 2,
      );
      return angle < -0.75 * Math.PI ? angle + 2 * Math.PI : angle;
    })
    .sort((a, b) => a - b);
  const angle = angles[angles.length >> 1] ?? 0;
  const cos = Math.cos(angle);
  const sin = Math.sin(angle);
  return lines.map((line) =>
    line.map((word) => {
      const x = word.x + word.width / 2;
      const y = word.y + word.height / 2;
      const isSideways = Math.abs(sin) > Math.abs(cos);
      const width = isSideways ? word.height : word.width;
      const height = isSideways ? word.width : word.height;
      const turnedX = x * cos + y * sin;
      const turnedY = y * cos - x * sin;
      return { ...word, width, height, x: turnedX - width / 2, y: turnedY - height / 2 };
    }),
  );
}

function placeWords(lines: readonly Word[][]): Fragment[] {
  const median = (values: number[]) => values.sort((a, b) => a - b)[values.length >> 1] ?? 1;
  const heightOf = (line: readonly Word[]) => median(line.map(({ height }) => height));
  const usual = median(lines.map(heightOf));
  return lines.flatMap((line) => {
    // The height of a word depends on its letters, so only clearly larger lines get a size of their own.
    const lineHeight = heightOf(line) > 1.5 * usual ? heightOf(line) : usual;
    const size = 1.3 * lineHeight;
    const y = median(line.map((word) => word.y + word.height / 2));
    return line.map(({ text, x, width }) => ({
      text: /[\u0590-\u08ff\u3000-\u9fff]$/.test(text) ? text : `${text} `,
      left: x,
      right: x + width,
      y,
      size,
      font: '',
    }));
  });
}
