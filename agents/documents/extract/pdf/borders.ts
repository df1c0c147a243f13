/** PDF.js joins cells that nearly touch. The border that is drawn between them tells them apart. */
import type { Border, Drawing, Glyph } from './drawing.ts';
import type { Fragment } from './fragments.ts';

/** In font sizes. A border may cut this far into a glyph, whose width includes a margin. */
const overlapMax = 0.06;
/** Without a gap, the text only runs over the border of its cell. */
const gapMin = 0.03;

/** Cuts upright pieces at the borders, and marks each piece that follows a border. */
export function splitAtBorders(
  pieces: readonly Fragment[],
  { glyphs, borders }: Drawing,
): readonly Fragment[] {
  if (borders.length === 0) return pieces;
  const lines = Map.groupBy(
    glyphs.filter(({ text }) => text.trim() !== ''),
    ({ y }) => Math.round(y),
  );
  const bordersAt = new Map<number, readonly Border[]>();
  return pieces.flatMap((piece, at) => {
    const { left, right, y, size } = piece;
    if (!bordersAt.has(y))
      bordersAt.set(
        y,
        borders.filter(({ top, bottom }) => top < y && bottom > y),
      );
    // A border is higher than the letters, unlike the side of a check box.
    const near = bordersAt
      .get(y)!
      .filter(({ top, bottom }) => top < y - 0.7 * size && bottom > y + 0.1 * size);
    const isDivided = (from: number, to: number) =>
      to - from > gapMin * size &&
      near.some(({ x }) => x > from - overlapMax * size && x < to + overlapMax * size);
    const isAfterBorder = isDivided(pieces[at - 1]?.right ?? left, left);
    if (!near.some(({ x }) => x > left && x < right)) return { ...piece, isAfterBorder };
    const own = [-1, 0, 1]
      .flatMap((step) => lines.get(Math.round(y) + step) ?? [])
      .filter((glyph) => Math.abs(glyph.y - y) < 0.1 && glyph.left > left - 0.1 && glyph.left < right - 0.1);
    const cells = cut(piece, own, isDivided);
    // A form may have a box for each character.
    const isCells = cells.length > 1 && cells.some(({ text }) => text.trim().length > 1);
    return (isCells ? cells : [piece]).map((cell, index) => ({
      ...cell,
      isAfterBorder: index > 0 || isAfterBorder,
    }));
  });
}

/** Returns nothing unless the glyphs spell the piece. */
function cut(
  piece: Fragment,
  glyphs: readonly Glyph[],
  isDivided: (from: number, to: number) => boolean,
): Fragment[] {
  const cells: Fragment[] = [];
  let rest = piece.text;
  for (const [at, { text, left, right }] of glyphs.entries()) {
    const spelling = [text, text.normalize('NFKC')].find((one) => rest.trimStart().startsWith(one));
    if (spelling === undefined) return [];
    const taken = rest.slice(0, rest.indexOf(spelling) + spelling.length);
    rest = rest.slice(taken.length);
    const last = cells.at(-1);
    if (last === undefined || isDivided(glyphs[at - 1]!.right, left))
      cells.push({ ...piece, text: spelling, left, right });
    else cells[cells.length - 1] = { ...last, text: last.text + taken, right };
  }
  return rest.trim() === '' ? cells : [];
}
