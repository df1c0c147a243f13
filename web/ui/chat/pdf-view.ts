/** Draws the pages of an original PDF on a canvas, so that nothing in the file can run or load anything. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type * as PdfJs from 'unpdf/pdfjs';
import { iconButton } from '../parts/icons.ts';
import type { Loaded } from '../parts/node-data.ts';
import { div, loading, small, tag } from '../parts/tags.ts';

interface PdfProps {
  load(): Promise<ArrayBuffer>;
  /** The page to open, on which `passage` is highlighted. */
  readonly page: number;
  readonly passage: string;
}
type Pdf = Awaited<ReturnType<typeof PdfJs.getDocument>['promise']>;

/** Wide enough for a phone to zoom in. */
const widthPx = 1_400;
const heightPxMax = 4_000;
const squeeze = (text: string) => text.normalize('NFKC').replaceAll(/\s/g, '');

export function PdfView({ load, page: cited, passage }: PdfProps) {
  const [{ value: pdf, error }, setState] = useState<Loaded<Pdf>>({});
  const [page, setPage] = useState(cited);
  const [isLarge, setLarge] = useState(false);
  const canvas = useRef<HTMLCanvasElement>(null);
  const fail = ({ message }: Error) => setState({ error: `The PDF cannot be shown. ${message}` });
  useEffect(() => {
    const reader: Promise<typeof PdfJs> = import(new URL('page/pdf.js', location.href).href);
    const opening = Promise.all([reader, load()]).then(([{ getDocument }, data]) =>
      getDocument({ data, useSystemFonts: true, useWasm: false, verbosity: 0 }),
    );
    opening.then((task) => task.promise).then((value) => setState({ value }), fail);
    return () => void opening.then((task) => task.destroy(), fail);
  }, []);
  useEffect(() => {
    if (pdf !== undefined) {
      drawPage(pdf, Math.min(page, pdf.numPages), canvas.current!, page === cited ? passage : '').catch(fail);
    }
  }, [pdf, page]);
  if (pdf === undefined) return loading(error);
  return div(
    isLarge ? 'pdf large' : 'pdf',
    div(
      'bar',
      iconButton('left', 'Previous page', () => setPage(page - 1), { disabled: page <= 1 }),
      small(`Page ${page} of ${pdf.numPages}`),
      iconButton('right', 'Next page', () => setPage(page + 1), { disabled: page >= pdf.numPages }),
      iconButton('search', 'Zoom', () => setLarge(!isLarge), { 'aria-pressed': isLarge }),
    ),
    tag('canvas')({ key: page, ref: canvas, role: 'img', 'aria-label': `Page ${page} of the original` }),
  );
}

async function drawPage(pdf: Pdf, number: number, canvas: HTMLCanvasElement, passage: string): Promise<void> {
  const page = await pdf.getPage(number);
  const size = page.getViewport({ scale: 1 });
  const viewport = page.getViewport({ scale: Math.min(widthPx / size.width, heightPxMax / size.height) });
  Object.assign(canvas, { width: viewport.width, height: viewport.height });
  await page.render({ canvas, viewport }).promise;
  const context = canvas.getContext('2d')!;
  context.setTransform(...(viewport.transform as [number, number, number, number, number, number]));
  Object.assign(context, { globalCompositeOperation: 'multiply', fillStyle: '#ffeda3' });
  const wanted = squeeze(passage);
  for (const item of (await page.getTextContent()).items) {
    if (!('str' in item) || squeeze(item.str).length < 4 || !wanted.includes(squeeze(item.str))) continue;
    context.fillRect(item.transform[4], item.transform[5] - item.height * 0.3, item.width, item.height * 1.3);
  }
  canvas.dataset.drawn = '';
}
