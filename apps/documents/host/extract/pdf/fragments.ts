/** Joins the positioned pieces of a PDF page into fragments: lines of a paragraph, or lines of a table cell. */
import { isNumeric, writeScript } from '../notation.ts';

/** Text on one baseline. `y` grows downwards, and `size` is the font size, the unit of most distances here. */
export interface Fragment {
  readonly text: string;
  readonly left: number;
  readonly right: number;
  readonly y: number;
  readonly size: number;
  /** Empty if the fragment uses several fonts. */
  readonly font: string;
  /** A drawn line divides this piece from the piece before it. */
  readonly isAfterBorder?: boolean | undefined;
  /** For a piece from right to left: a space is drawn between this piece and the next piece. */
  readonly isBeforeSpace?: boolean | undefined;
  /** For a part of a fragment: true if no space was read before the part. */
  readonly isGlued?: boolean | undefined;
  /** The text between its wider spaces, which may turn out to be the borders of narrow columns. */
  readonly parts?: readonly Fragment[] | undefined;
}

/** A wider gap separates cells. Justified text rarely stretches a space so far. */
const cellGap = 0.95;
const numberGap = 0.45;
/** Just over an ordinary space. */
const partGap = 0.3;
const wordGap = 0.13;
/** Kerning may leave only this much of a space that is drawn. */
const narrowSpace = 0.03;
const rightToLeft = /[\p{sc=Arabic}\p{sc=Hebrew}\p{sc=Syriac}\p{sc=Thaana}]/u;
const currency = /^\p{Sc}$/u;
/** A bullet, or the number of a list item, clause or footnote. */
const marker =
  /^([^\p{L}\d\p{Sc}—–]|\(?(\d{1,2}|\p{L}|[ivx]{1,4})[.)]|\d{1,2}(\.\d{1,2})+\.?|[⁽⁾⁰¹²³⁴-⁹]+)$/u;

export const gapBetween = (a: Pick<Fragment, 'left' | 'right'>, b: Pick<Fragment, 'left' | 'right'>) =>
  Math.max(a.left, b.left) - Math.min(a.right, b.right);

export const isOnSameLine = (a: Fragment, b: Fragment) =>
  Math.abs(a.y - b.y) < 0.55 * Math.min(Math.max(a.size, b.size), 1.6 * Math.min(a.size, b.size));

/** Both lists are in the order of drawing. */
export function joinPieces(pieces: readonly Fragment[]): Fragment[] {
  const groups: { readonly pieces: Fragment[]; box: Fragment }[] = [];
  for (const piece of placeScripts(pieces.flatMap(splitCurrency))) {
    const group = groups.at(-1);
    const last = group?.pieces.at(-1);
    if (group === undefined || last === undefined || !continues(group.box, last, piece)) {
      groups.push({ pieces: [piece], box: piece });
      continue;
    }
    // Some programs draw text twice to make it bold.
    if (last.text === piece.text && Math.abs(last.left - piece.left) < 0.1 * piece.size) continue;
    group.pieces.push(piece);
    group.box = cover(group.box, piece, '');
  }
  return groups.map(({ pieces: all, box }) => ({
    ...box,
    text: writePieces(all, box),
    parts: findParts(all),
  }));
}

function findParts(pieces: readonly Fragment[]): Fragment[] | undefined {
  const runs: Fragment[][] = [];
  for (const [at, piece] of pieces.entries()) {
    if (at > 0 && gapBetween(pieces[at - 1]!, piece) < partGap * piece.size) runs.at(-1)!.push(piece);
    else runs.push([piece]);
  }
  if (runs.length < 2) return undefined;
  return runs.map((run) => {
    const box = run.reduce((all, piece) => cover(all, piece, ''));
    return { ...box, text: writePieces(run, box) };
  });
}

/** Attaches currency signs, percent signs, check boxes and list markers, which stand apart from their text. */
export function attachSigns(fragments: readonly Fragment[]): Fragment[] {
  const joined: Fragment[] = [];
  for (const next of fragments) {
    const last = joined.at(-1);
    if (last === undefined || !isOnSameLine(last, next) || next.left < last.left) {
      joined.push(next);
      continue;
    }
    const gap = gapBetween(last, next) / next.size;
    const isFirst = joined.length === 1 || !isOnSameLine(joined.at(-2)!, last);
    const isLeadingCurrency = currency.test(last.text) && isNumeric(next.text);
    const isTrailingSign = /^[%)]+$/.test(next.text) && isNumeric(last.text) && gap < 2;
    const isSign = isLeadingCurrency || isTrailingSign;
    const isBoxOfNext =
      /^[☐☒]$/.test(last.text) &&
      gap < 2 &&
      !isFirst &&
      gapBetween(last, next) < gapBetween(joined.at(-2)!, last);
    const isListMarker = () => isFirst && gap < 4 && marker.test(last.text) && !isNumeric(next.text);
    if (isSign) {
      joined[joined.length - 1] = cover(last, next, last.text + next.text);
    } else if (isBoxOfNext || isListMarker()) {
      joined[joined.length - 1] = {
        ...cover(last, next, `${last.text} ${next.text}`),
        font: next.font,
        parts: [last, next],
      };
    } else {
      joined.push(next);
    }
  }
  return joined;
}

/** PDF.js joins a number with the currency sign of the next column. */
function splitCurrency(piece: Fragment): Fragment[] {
  const [, number, sign] = /^([\d.,()]*[)%]) (\p{Sc}) ?$/u.exec(piece.text) ?? [];
  if (number === undefined || sign === undefined) return [piece];
  return [
    { ...piece, text: number, right: piece.right - 0.9 * piece.size },
    { ...piece, text: sign, left: piece.right - 0.55 * piece.size },
  ];
}

/** Browsers draw superscripts after the rest of the page. This moves each one behind the piece that it touches. */
function placeScripts(pieces: readonly Fragment[]): readonly Fragment[] {
  const byEnd = Map.groupBy(pieces, ({ right }) => Math.round(right / 4));
  const byStart = Map.groupBy(pieces, ({ left }) => Math.round(left / 4));
  const hosts = new Map<Fragment, Fragment>();
  for (const [at, piece] of pieces.entries()) {
    const before = pieces[at - 1];
    if (piece.text.length > 12 || before === undefined) continue;
    if (isOnSameLine(before, piece) && gapBetween(before, piece) < piece.size && !hosts.has(before)) continue;
    const findHost = (index: typeof byEnd, x: number) =>
      [0, -1, 1]
        .flatMap((step) => index.get(Math.round(x / 4) + step)?.slice(0, 200) ?? [])
        .find(
          (fragment) =>
            piece.size < 0.9 * fragment.size && isOnSameLine(fragment, piece) && !hosts.has(fragment),
        );
    const host = findHost(byEnd, piece.left) ?? findHost(byStart, piece.right);
    if (host !== undefined) hosts.set(piece, host);
  }
  const guests = Map.groupBy(hosts.keys(), (piece) => hosts.get(piece));
  const expand = (piece: Fragment): Fragment[] =>
    guests.has(piece)
      ? [piece, ...guests.get(piece)!.flatMap(expand)].sort((a, b) => a.left - b.left)
      : [piece];
  return pieces.filter((piece) => !hosts.has(piece)).flatMap(expand);
}

function continues(box: Fragment, last: Fragment, piece: Fragment): boolean {
  if (!isOnSameLine(box, piece)) return false;
  // A form may have a box for each character.
  if (piece.isAfterBorder && last.text.trim().length + piece.text.trim().length > 2) return false;
  const gap = gapBetween(box, piece) / Math.max(box.size, piece.size);
  const before = last.text.trim();
  const after = piece.text.trim();
  if (currency.test(after) && /^[^\p{L}]*[\d%)—]$/u.test(before)) return gap < wordGap;
  if (isNumeric(before) && isNumeric(after)) return gap < numberGap;
  return gap < cellGap;
}

function cover(a: Fragment, b: Fragment, text: string): Fragment {
  const { y, size } = b.size > 1.1 * a.size ? b : a;
  const font = a.font === b.font || !/\p{L}/u.test(b.text) ? a.font : '';
  return { text, y, size, font, left: Math.min(a.left, b.left), right: Math.max(a.right, b.right) };
}

function writePieces(pieces: readonly Fragment[], box: Fragment): string {
  const ordered = pieces.some(({ text }) => rightToLeft.test(text)) ? orderBidirectional(pieces) : pieces;
  const afterSpace = new Map(
    pieces.flatMap((piece, at) => (piece.isBeforeSpace ? [[piece, pieces[at + 1]]] : [])),
  );
  const isSpaced = (a: Fragment, b: Fragment) => afterSpace.get(a) === b || afterSpace.get(b) === a;
  let text = '';
  let run = '';
  let runScript: 'super' | 'sub' | undefined;
  for (const [at, piece] of ordered.entries()) {
    const rise = (box.y - piece.y) / box.size;
    const isSmall = piece.size < 0.9 * box.size;
    let script: 'super' | 'sub' | undefined;
    if (rise > (isSmall ? 0.15 : 0.3)) script = 'super';
    else if (isSmall && rise < -0.08) script = 'sub';

    const gap = at === 0 ? 0 : gapBetween(ordered[at - 1]!, piece) / box.size;
    // Texts that are printed over each other are separate words too.
    const startsWord = gap > wordGap || gap < -1 || (gap > narrowSpace && isSpaced(ordered[at - 1]!, piece));
    const space = startsWord ? ' ' : '';
    if (script === runScript) run += space + piece.text;
    else {
      text = text + writeScript(run, runScript) + space;
      run = piece.text;
      runScript = script;
    }
  }
  const line = (text + writeScript(run, runScript)).replaceAll(/\s+/g, ' ').trim();
  if (!rightToLeft.test(line)) return line;
  // Fonts name the shapes of letters instead of the letters, and PDF.js puts the space after a Latin word before it.
  return line
    .replaceAll(/[\ufb1d-\ufdff\ufe70-\ufefc]/g, (shape) => shape.normalize('NFKC').trim())
    .replaceAll(/ (?=\p{M})/gu, '')
    .replaceAll(/(?<=\p{sc=Latin})(?=\p{sc=Arabic}|\p{sc=Hebrew})/gu, ' ');
}

/** PDF.js puts each piece into reading order, but not the pieces of a line. */
function orderBidirectional(pieces: readonly Fragment[]): readonly Fragment[] {
  const isReversed = ({ text }: Fragment) => rightToLeft.test(text) && /\p{L}|\p{M}/u.test(text);
  const count = (some: readonly Fragment[]) => some.reduce((sum, { text }) => sum + text.length, 0);
  const isLineReversed = count(pieces.filter(isReversed)) * 3 > count(pieces);
  const visual = pieces.toSorted((a, b) => a.left + a.right - b.left - b.right);
  const isEmbedded = (piece: Fragment | undefined) =>
    piece !== undefined && isReversed(piece) !== isLineReversed && /[\p{L}\p{N}]/u.test(piece.text);
  const runs: Fragment[][] = [];
  const line = isLineReversed ? visual.toReversed() : visual;
  for (const [at, piece] of line.entries()) {
    const isInside = isEmbedded(piece) || (isEmbedded(line[at + 1]) && !/\p{L}/u.test(piece.text));
    if (isInside && isEmbedded(runs.at(-1)?.at(-1))) runs.at(-1)!.unshift(piece);
    else runs.push([piece]);
  }
  return runs.flat();
}
