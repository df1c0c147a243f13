/** What the drawing operations of a page show and its text content does not: single glyphs, table borders and pictures. */
import { type getDocumentProxy, getResolvedPDFJS } from 'unpdf';

export type PdfPage = Awaited<ReturnType<Awaited<ReturnType<typeof getDocumentProxy>>['getPage']>>;
export type Matrix = readonly [number, number, number, number, number, number];

export interface Glyph {
  readonly text: string;
  readonly font: string;
  /** In thousandths of the font size. */
  readonly width: number;
  /** The position is right only for upright text. */
  readonly left: number;
  readonly right: number;
  readonly y: number;
  /** The glyph begins a new text operation, as the first glyph of a cell does. */
  readonly isFirst: boolean;
}

/** A vertical line. */
export interface Border {
  readonly x: number;
  readonly top: number;
  readonly bottom: number;
}

export interface Drawing {
  /** In the order of drawing. */
  readonly glyphs: readonly Glyph[];
  readonly borders: readonly Border[];
  /** The share of the page that pictures cover. */
  readonly pictureShare: number;
  readonly operationCount: number;
}

const identity: Matrix = [1, 0, 0, 1, 0, 0];
/** In points. A filled rectangle of at most this width is a line. */
const borderWidthMax = 2;
const borderHeightMin = 5;
const bordersMax = 5_000;
/** The number of coordinates after each command of a PDF.js path: move, line, cubic curve, quadratic curve, close. */
const coordinateCounts = [2, 2, 6, 4, 0];

export const transformPoint = ([a, b, c, d, e, f]: Matrix, x: number, y: number) =>
  [a * x + c * y + e, b * x + d * y + f] as const;

const multiply = (m: Matrix, [a, b, c, d, e, f]: Matrix): Matrix => [
  m[0] * a + m[2] * b,
  m[1] * a + m[3] * b,
  m[0] * c + m[2] * d,
  m[1] * c + m[3] * d,
  ...transformPoint(m, e, f),
];

/** @see ISO 32000-1, 9.3 and 9.4 */
export async function readDrawing(page: PdfPage): Promise<Drawing> {
  const { OPS } = await getResolvedPDFJS();
  const { fnArray, argsArray } = await page.getOperatorList();
  const viewport = page.getViewport({ scale: 1 });
  const matrix = viewport.transform as unknown as Matrix;
  let state = { matrix, font: '', size: 0, charSpace: 0, wordSpace: 0, stretch: 1, leading: 0 };
  const saved: (typeof state)[] = [];
  const glyphs: Glyph[] = [];
  const borders: Border[] = [];
  let line = identity;
  let offset = 0;
  let area = 0;
  const startLine = (next: Matrix) => {
    line = next;
    offset = 0;
  };
  const moveLine = (x: number, y: number) => startLine(multiply(line, [1, 0, 0, 1, x, y]));

  function show(shown: readonly (number | { unicode: string; width: number; isSpace: boolean })[]): void {
    const { font, size, charSpace, wordSpace, stretch } = state;
    const toPage = multiply(state.matrix, line);
    const firstAt = glyphs.length;
    for (const piece of shown) {
      if (typeof piece === 'number') offset -= (piece / 1000) * size * stretch;
      else {
        const advance = (piece.width / 1000) * size * stretch;
        const [left, y] = transformPoint(toPage, offset, 0);
        glyphs.push({
          text: piece.unicode,
          font,
          width: piece.width,
          left,
          right: left + toPage[0] * advance,
          y,
          isFirst: glyphs.length === firstAt,
        });
        offset += advance + (charSpace + (piece.isSpace ? wordSpace : 0)) * stretch;
      }
    }
  }

  // Annotations come last, and have their own coordinates.
  const annotationsAt = [...fnArray, OPS.beginAnnotation].indexOf(OPS.beginAnnotation);
  for (const [at, operation] of fnArray.entries()) {
    const args = argsArray[at];
    if (operation === OPS.save || operation === OPS.paintFormXObjectBegin) saved.push({ ...state });
    switch (operation) {
      case OPS.restore:
      case OPS.paintFormXObjectEnd:
        state = saved.pop() ?? state;
        break;
      case OPS.transform:
      case OPS.paintFormXObjectBegin: {
        state.matrix = multiply(state.matrix, (operation === OPS.transform ? args : args[0]) ?? identity);
        // An image is drawn into a unit square. PDF.js omits the image, but no program scales text or paths so far.
        const [a, b, c, d] = state.matrix;
        const scale = Math.abs(a * d - b * c);
        if (scale > 500 && fnArray[at + 1] !== OPS.transform) area += scale;
        break;
      }
      case OPS.setFont:
        [state.font, state.size] = args;
        break;
      case OPS.setCharSpacing:
        state.charSpace = args[0];
        break;
      case OPS.setWordSpacing:
        state.wordSpace = args[0];
        break;
      case OPS.setHScale:
        state.stretch = args[0] / 100;
        break;
      case OPS.setLeading:
        state.leading = args[0];
        break;
      case OPS.beginText:
      case OPS.setTextMatrix:
        startLine(args?.[0] ?? identity);
        break;
      case OPS.setLeadingMoveText:
      case OPS.moveText:
        if (operation === OPS.setLeadingMoveText) state.leading = -args[1];
        moveLine(args[0], args[1]);
        break;
      case OPS.nextLine:
        moveLine(0, -state.leading);
        break;
      case OPS.showText:
        if (at < annotationsAt) show(args[0]);
        break;
      case OPS.constructPath:
        if (args[0] === OPS.endPath || at > annotationsAt || borders.length > bordersMax) break;
        for (const border of findBorders(
          args[1][0] ?? [],
          state.matrix,
          args[0] === OPS.fill || args[0] === OPS.eoFill,
        )) {
          borders.push(border);
        }
    }
  }
  return {
    glyphs,
    borders: borders.slice(0, bordersMax),
    pictureShare: area / (viewport.width * viewport.height),
    operationCount: fnArray.length,
  };
}

/** The edge of a wide filled shape is no border, because it may be the highlight behind a word. */
function* findBorders(path: ArrayLike<number>, matrix: Matrix, isFilled: boolean): Generator<Border> {
  const shapes: (readonly [number, number])[][] = [];
  for (let at = 0; at < path.length; at += 1 + (coordinateCounts[path[at]!] ?? path.length)) {
    const command = path[at]!;
    if (command <= 3 && command !== 1) shapes.push([]);
    const end = at + (coordinateCounts[command] ?? 0);
    const shape = shapes.at(-1);
    const point = end > at ? transformPoint(matrix, path[end - 1]!, path[end]!) : shape?.[0];
    if (point !== undefined) shape?.push(point);
  }
  for (const shape of shapes) {
    if (isFilled && shape.some(([x]) => Math.abs(x - shape[0]![0]) > borderWidthMax)) continue;
    for (const [at, [x, y]] of shape.slice(1).entries()) {
      const [fromX, fromY] = shape[at]!;
      if (Math.abs(x - fromX) < 0.1 && Math.abs(y - fromY) > borderHeightMin) {
        yield { x, top: Math.min(y, fromY), bottom: Math.max(y, fromY) };
      }
    }
  }
}
