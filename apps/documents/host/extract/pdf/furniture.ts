/**
 * Page headers and footers. Each is read once, where it first appears. Of its repetitions, only a changing number
 * stays.
 */
import { type Fragment, isOnSameLine } from './fragments.ts';

export interface PageText {
  readonly page: number;
  readonly height: number;
  /** One list for each direction of writing, the main one first. */
  readonly layers: readonly (readonly Fragment[])[];
  readonly isRecognised?: boolean | undefined;
}

interface Candidate {
  readonly line: readonly Fragment[];
  /** `own` is the text that stays if the line is removed. */
  readonly keys: readonly { readonly key: string; readonly own?: string | undefined }[];
}

/** The share of a page's height that is its top or bottom margin. */
const margin = 0.12;
/** A printed page number differs from the position in the file by at most this. */
const pageOffsetMax = 40;
const edgeLines = 3;

/** Moves the first occurrence into a layer of its own, so that it joins no paragraph or table. */
export function removeFurniture(pages: readonly PageText[]): readonly PageText[] {
  const candidates = pages.map(listCandidates);
  const counts = new Map<string, number>();
  for (const onPage of candidates) {
    for (const key of new Set(onPage.flatMap(({ keys }) => keys.map(({ key }) => key)))) {
      counts.set(key, (counts.get(key) ?? 0) + 1);
    }
  }
  const repeatsMin = pages.length > 3 ? 3 : 2;
  const seen = new Set<string>();
  return pages.map((page, at) => {
    const removed = new Set<Fragment>();
    const firsts: (readonly Fragment[])[] = [];
    for (const { line, keys } of candidates[at]!) {
      const { key, own } = keys.find((key) => counts.get(key.key)! >= repeatsMin) ?? {};
      if (key === undefined) continue;
      for (const fragment of line) removed.add(fragment);
      if (!seen.has(key)) firsts.push(line);
      else if (own !== undefined) firsts.push([{ ...line[0]!, text: own, font: '', parts: undefined }]);
      seen.add(key);
    }
    const layers = page.layers.map((layer) => layer.filter((fragment) => !removed.has(fragment)));
    return { ...page, layers: [...layers, ...firsts] };
  });
}

/** Lines with equal keys are the same furniture. Only a page number may differ between them. */
function listCandidates({ page, height, layers: [main = [], ...turned] }: PageText): Candidate[] {
  const lines: Fragment[][] = [];
  for (const fragment of main.toSorted((a, b) => a.y - b.y)) {
    if (lines.length > 0 && isOnSameLine(lines.at(-1)![0]!, fragment)) lines.at(-1)!.push(fragment);
    else lines.push([fragment]);
  }
  const write = (line: readonly Fragment[]) => line.map(({ text }) => text).join(' ');
  const edges = [lines, lines.toReversed()].flatMap((inwards) => {
    const isApart = (line: Fragment[], at: number) =>
      Math.abs((inwards[at + 1]?.[0]?.y ?? line[0]!.y) - line[0]!.y) > 1.7 * line[0]!.size;
    return inwards.slice(0, inwards.slice(0, edgeLines).findLastIndex(isApart) + 1);
  });
  const inMargins = [...new Set(edges)].map((line) => {
    const text = write(line);
    const { y } = line[0]!;
    const isInMargin = y < margin * height || y > (1 - margin) * height;
    const isOutermost = line === lines[0] || line === lines.at(-1);
    // A page number has up to four digits, and is not part of a decimal such as `3.14`.
    const numbered = [...text.slice(0, 300).matchAll(/(?<![\d.,])\d{1,4}(?![.,]?\d)/g)]
      .filter(([number]) => Math.abs(Number(number) - page) <= pageOffsetMax && line.length <= 3)
      .filter(() => line === lines.at(-1) || (isInMargin && (isOutermost || y > height / 2)))
      .map(({ 0: number, index }) => ({
        key: `${text.slice(0, index)}#${Number(number) - page}#${text.slice(index + number.length)}`,
        // A citation gives the position in the file. Any other number may be content, as in "Invoice 34".
        own:
          Number(number) === page
            ? undefined
            : /(\p{L}\S{0,20} )?\S*$/u.exec(text.slice(0, index))![0] + number,
      }));
    // A row of three cells may be the header of a table.
    const isFixed = isInMargin && (line.length < 3 || y > height / 2);
    return { line, keys: [...numbered, ...(isFixed ? [{ key: `${Math.round(y / 4)} ${text}` }] : [])] };
  });
  const watermarks = turned.filter((layer) => layer.length <= 2);
  return [...inMargins, ...watermarks.map((line) => ({ line, keys: [{ key: write(line) }] }))];
}
