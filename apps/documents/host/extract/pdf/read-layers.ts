/** The positioned text of one PDF page, with the values of its form fields and its annotations. */
import { writeCheckbox } from '../notation.ts';
import { findTightParts, splitAtBorders } from './borders.ts';
import { type Drawing, type Matrix, type PdfPage, transformPoint } from './drawing.ts';
import { type Fragment, joinPieces } from './fragments.ts';
import { createLigatureRepair } from './ligatures.ts';

/** The fields of a PDF.js annotation that are used here. */
interface Annotation {
  readonly subtype: string;
  readonly annotationFlags: number;
  readonly rect: readonly [number, number, number, number];
  readonly contentsObj?: { readonly str: string };
  readonly textContent?: readonly string[];
  readonly fieldName?: string;
  readonly alternativeText?: string;
  readonly fieldValue?: string | readonly string[] | null;
  readonly options?: readonly { readonly exportValue: string; readonly displayValue: string }[];
  readonly checkBox?: boolean;
  readonly radioButton?: boolean;
  readonly pushButton?: boolean;
  readonly password?: boolean;
  readonly exportValue?: string;
  readonly buttonValue?: string;
}

/** The annotation flags Hidden and NoView. @see ISO 32000-1, 12.5.3 */
const invisibleFlags = 2 | 32;
const angleStep = Math.PI / 12;
const annotationsMax = 2_000;

/** One list of fragments for each direction of writing, turned upright. The direction with the most text is first. */
export async function readLayers(
  page: PdfPage,
  { items }: Awaited<ReturnType<PdfPage['getTextContent']>>,
  drawing: Drawing,
): Promise<Fragment[][]> {
  const view = page.getViewport({ scale: 1 }).transform as unknown as Matrix;
  const [va, vb, vc, vd] = view;
  const toPage = (x: number, y: number) => transformPoint(view, x, y);
  const byAngle = new Map<number, Fragment[]>();
  let last: Fragment[] | undefined;
  const repair = createLigatureRepair(drawing.glyphs.map(({ text }) => text));
  for (const item of items) {
    if (!('str' in item) || item.str === '') continue;
    if (item.str.trim() === '') {
      const piece = last?.pop();
      if (piece !== undefined) {
        last?.push(
          item.dir === 'ltr' && isLeftToRight(piece)
            ? { ...piece, text: `${piece.text} ` }
            : { ...piece, isBeforeSpace: true },
        );
      }
      continue;
    }
    const [a, b, c, d, e, f] = item.transform as unknown as Matrix;
    const isVertical = item.dir === 'ttb';
    const baselineAngle = Math.atan2(vb * a + vd * b, va * a + vc * b);
    const verticalTurn = isVertical ? Math.PI / 2 : 0;
    const angle = baselineAngle + verticalTurn;
    const steps = (Math.round(angle / angleStep) + 24) % 24;
    const cos = Math.cos(steps * angleStep);
    const sin = Math.sin(steps * angleStep);
    const [x, y] = toPage(e, f);
    const left = x * cos + y * sin;
    const right = left + (isVertical ? item.height : item.width);
    const size = (isVertical ? item.width : item.height) || Math.hypot(c, d) || 1;
    last = byAngle.get(steps) ?? [];
    byAngle.set(steps, last);
    last.push({ text: repair(item.str), left, right, y: y * cos - x * sin, size, font: item.fontName });
  }
  const upright = findTightParts(joinPieces(splitAtBorders(byAngle.get(0) ?? [], drawing)), drawing);
  const notes: Fragment[] = [];
  const annotations: Annotation[] = await page.getAnnotations();
  for (const [at, annotation] of annotations.entries()) {
    const text = writeAnnotation(annotation);
    if (text === '') continue;
    const [x1, y1] = toPage(annotation.rect[0], annotation.rect[1]);
    const [x2, y2] = toPage(annotation.rect[2], annotation.rect[3]);
    const box = {
      left: Math.min(x1, x2),
      right: Math.max(x1, x2),
      top: Math.min(y1, y2),
      bottom: Math.max(y1, y2),
    };
    const isField = annotation.subtype === 'Widget';
    const isFilledIn = isField || annotation.subtype === 'FreeText';
    if (isFilledIn && at < annotationsMax && insertBesideLabel(upright, text, box)) continue;
    const label = isField ? `${annotation.alternativeText || annotation.fieldName}: ` : '';
    notes.push({ text: label + text, left: 0, right: 1, y: 100 * notes.length, size: 1, font: '' });
  }
  const countChars = (layer: readonly Fragment[]) => layer.reduce((sum, { text }) => sum + text.length, 0);
  const turned = [...byAngle].flatMap(([steps, pieces]) => (steps === 0 ? [] : [joinPieces(pieces)]));
  return [...[upright, ...turned].sort((a, b) => countChars(b) - countChars(a)), notes];
}

/** In other scripts the space that is drawn after a piece may be read before it. */
const isLeftToRight = ({ text }: Fragment) => !/[\u0590-\u08ff\ufb1d-\ufeff]/.test(text);

function writeAnnotation(annotation: Annotation): string {
  const { subtype, fieldValue, options } = annotation;
  if (annotation.annotationFlags & invisibleFlags || /^(Link|Popup)$/.test(subtype)) return '';
  if (subtype !== 'Widget') {
    const text = (annotation.textContent?.join(' ') || annotation.contentsObj?.str)?.trim() ?? '';
    return text === '' || subtype === 'FreeText' ? text : `Comment: ${text}`;
  }
  if (annotation.pushButton || annotation.password) return '';
  if (annotation.checkBox || annotation.radioButton) {
    return writeCheckbox(
      fieldValue !== 'Off' && fieldValue === (annotation.exportValue ?? annotation.buttonValue),
    );
  }
  const show = (value: string) =>
    options?.find((option) => option.exportValue === value)?.displayValue ?? value;
  const value = [fieldValue ?? []].flat().map(show).join(', ') || (annotation.textContent?.join(' ') ?? '');
  return value.replaceAll(/\s+/g, ' ').trim();
}

/** Puts a value on the line of the nearest text beside or above it. Returns false if there is none. */
function insertBesideLabel(
  fragments: Fragment[],
  text: string,
  box: { readonly left: number; readonly right: number; readonly top: number; readonly bottom: number },
): boolean {
  const distance = ({ left, right }: Fragment) =>
    left < box.left ? Math.max(0, box.left - right) : 2 * (left - box.right) + 20;
  const [label] = fragments
    .filter(({ y, size }) => y - size / 3 > box.top && y - size / 3 < box.bottom)
    .sort((a, b) => distance(a) - distance(b));
  if (label === undefined) {
    const above = fragments.filter(({ y, size, left, right }) => {
      const isJustAbove = y < box.top + size / 2 && y > box.top - 2 * size;
      const overlapsBox = left < box.right && right > box.left;
      return isJustAbove && overlapsBox;
    });
    const [nearest] = above.sort((a, b) => b.y - a.y);
    if (nearest !== undefined) {
      fragments[fragments.indexOf(nearest)] = {
        ...nearest,
        text: `${nearest.text.replace(/:$/, '')}: ${text}`,
        parts: undefined,
      };
    }
    return nearest !== undefined;
  }
  const value = {
    ...label,
    text,
    left: box.left,
    right: Math.min(box.right, box.left + text.length * label.size),
    font: '',
  };
  fragments.splice(fragments.indexOf(label) + (label.left < box.left ? 1 : 0), 0, value);
  return true;
}
