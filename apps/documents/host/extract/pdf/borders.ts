/** PDF.js joins cells that nearly touch. The border that is drawn between them, or the gap, tells them apart. */
import type { Border, Drawing, Glyph } from './drawing.ts';
import type { Fragment } from './fragments.ts';

/** In font sizes. A border may cut this far into a glyph, whose width includes a margin. */
const overlapMax = 0.06;
/** Without a gap, the text only runs over the border of its cell. */
export const gapMin = 0.03;
/** Programs adjust the distance between the digits of one number by less than this. */
const kerningMax = 0.06;

/** Cuts upright pieces at the borders, and marks each piece that follows a border. */
export function splitAtBorders(
  pieces: readonly Fragment[],
  { glyphs, borders }: Drawing,
): readonly Fragment[] {
  if (borders.length === 0) return pieces;
  const glyphsOf = indexGlyphs(glyphs);
  const bordersAt = new Map<number, readonly Border[]>();
  return pieces.flatMap((piece, at) => {
    const { left, right, y, size } = piece;
    if (!bordersAt.has(y)) {
      bordersAt.set(
        y,
        borders.filter(({ top, bottom }) => top < y && bottom > y),
      );
    }
    // A border is higher than the letters, unlike the side of a check box.
    const near = bordersAt
      .get(y)!
      .filter(({ top, bottom }) => top < y - 0.7 * size && bottom > y + 0.1 * size);
    const isDivided = (from: number, to: number) =>
      to - from > gapMin * size &&
      near.some(({ x }) => x > from - overlapMax * size && x < to + overlapMax * size);
    const isAfterBorder = isDivided(pieces[at - 1]?.right ?? left, left);
    if (!near.some(({ x }) => x > left && x < right)) return { ...piece, isAfterBorder };
    const cells = cut(piece, glyphsOf(piece), (before, next) => isDivided(before.right, next.left));
    // A form may have a box for each character.
    const isCells = cells.length > 1 && cells.some(({ text }) => text.trim().length > 1);
    return (isCells ? cells : [piece]).map((cell, index) => ({
      ...cell,
      isAfterBorder: index > 0 || isAfterBorder,
    }));
  });
}

/**
 * Gives each fragment a part for every number that a gap sets apart, however small. `splitNarrowColumns` decides by their
 * alignment whether the parts are cells.
 */
export function findTightParts(fragments: readonly Fragment[], { glyphs }: Drawing): Fragment[] {
  const glyphsOf = indexGlyphs(glyphs);
  const beforeSpaces = new Set(glyphs.filter((_, at) => glyphs[at + 1]?.text.trim() === ''));
  function cutAtGaps(part: Fragment): readonly Fragment[] {
    const own = glyphsOf(part);
    const gapOf = (before: Glyph, next: Glyph) => (next.left - before.right) / part.size;
    const gaps = own.slice(1).map((next, at) => gapOf(own[at]!, next));
    // Letters may be spaced throughout.
    const usualGap = Math.max(0, gaps.sort((a, b) => a - b)[Math.floor((gaps.length - 1) / 4)] ?? 0);
    const cells = cut(part, own, (before, next, rest) => {
      const gap = gapOf(before, next);
      if (gap < (own.length > 2 ? usualGap : 0) + gapMin) return false;
      const pair = `${before.text} ${rest.trimStart()}`;
      const isSpaced = /^\s/.test(rest);
      // A space that is drawn, or a gap within one text operation, may divide the thousands of a number.
      const isThousands = isSpaced && /^\d \d{3}(?!\d)/.test(pair);
      if (beforeSpaces.has(before) || (isThousands && !next.isFirst)) return false;
      if (/^[\d)%] [-−(]?\p{Sc}?\d/u.test(pair)) return isSpaced || next.isFirst || gap > kerningMax;
      return !isSpaced && next.isFirst && /^(\p{L} [-−(]?\d|\d \p{L})/u.test(pair);
    });
    return cells.length > 1 ? cells : [part];
  }
  return fragments.map((fragment) => {
    if (!/\d/.test(fragment.text)) return fragment;
    const parts = (fragment.parts ?? [fragment]).flatMap(cutAtGaps);
    return parts.length > 1 ? { ...fragment, parts } : fragment;
  });
}

/** Returns a function that finds the glyphs of a fragment, without its spaces. */
function indexGlyphs(glyphs: readonly Glyph[]): (fragment: Fragment) => readonly Glyph[] {
  const lines = Map.groupBy(
    glyphs.filter(({ text }) => text.trim() !== ''),
    ({ y }) => Math.round(y),
  );
  return ({ left, right, y }) =>
    [-1, 0, 1]
      .flatMap((step) => lines.get(Math.round(y) + step) ?? [])
      .filter((glyph) => Math.abs(glyph.y - y) < 0.1 && glyph.left > left - 0.1 && glyph.left < right - 0.1);
}

/** Returns nothing unless the glyphs spell the piece. */
function cut(
  piece: Fragment,
  glyphs: readonly Glyph[],
  isDivided: (before: Glyph, next: Glyph, rest: string) => boolean,
): Fragment[] {
  const cells: Fragment[] = [];
  let rest = piece.text;
  for (const [at, { text, left, right }] of glyphs.entries()) {
    const spelling = [text, text.normalize('NFKC')].find((form) => rest.trimStart().startsWith(form));
    if (spelling === undefined) return [];
    const taken = rest.slice(0, rest.indexOf(spelling) + spelling.length);
    const last = cells.at(-1);
    if (last === undefined || isDivided(glyphs[at - 1]!, glyphs[at]!, rest)) {
      cells.push({ ...piece, text: spelling, left, right, isGlued: at > 0 && taken === spelling });
    } else {
      cells[cells.length - 1] = { ...last, text: last.text + taken, right };
    }
    rest = rest.slice(taken.length);
  }
  return rest.trim() === '' ? cells : [];
}
