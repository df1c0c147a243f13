/** In a tight table, cells are no further apart than words. Only their alignment with the rows nearby tells them apart. */
import { isAmount } from '../notation.ts';
import { type Fragment, isOnSameLine } from './fragments.ts';

/** In font sizes. */
const alignmentTolerance = 0.05;
const nearbyRows = 6;
/** In the order of drawing. */
const nearbyFragments = 24;

export function splitNarrowColumns(fragments: readonly Fragment[]): Fragment[] {
  return fragments.flatMap((fragment, at) => {
    const findNearby = () =>
      fragments
        .slice(Math.max(0, at - nearbyFragments), at + nearbyFragments)
        .filter(
          (other) =>
            !isOnSameLine(other, fragment) && Math.abs(other.y - fragment.y) < nearbyRows * fragment.size,
        );
    const { parts } = fragment;
    return parts === undefined || isProse(parts) ? [fragment] : splitAligned(fragment, parts, findNearby());
  });
}

const isProse = (parts: readonly Fragment[]) =>
  parts.length > 3 && parts.filter(({ text }) => /^\p{Ll}/u.test(text)).length > parts.length / 2;

const isAligned = (a: number, b: number, size: number) => Math.abs(a - b) < alignmentTolerance * size;

function splitAligned(
  whole: Fragment,
  parts: readonly Fragment[],
  nearby: readonly Fragment[],
): readonly Fragment[] {
  const others = nearby
    .filter((fragment) => !isProse(fragment.parts ?? []))
    .flatMap((fragment) => fragment.parts ?? fragment);
  const startsColumn = ({ text, left, right, size }: Fragment, before: Fragment) =>
    left > before.left &&
    Math.abs(size - before.size) < 0.1 * size &&
    /[\p{L}\d]/u.test(text) &&
    /[\p{L}\d]/u.test(before.text) &&
    others.some(
      (fragment) =>
        fragment.left > before.right &&
        (isAligned(fragment.left, left, size) ||
          (isAmount(text) && isAmount(fragment.text) && isAligned(fragment.right, right, size)) ||
          isAligned(fragment.left + fragment.right, left + right, size)),
    );
  const cells: Fragment[] = [];
  for (const [at, part] of parts.entries()) {
    const last = cells.at(-1);
    if (last === undefined || startsColumn(part, parts[at - 1]!)) {
      cells.push(part);
    } else {
      cells[cells.length - 1] = {
        ...last,
        text: `${last.text}${part.isGlued ? '' : ' '}${part.text}`,
        right: part.right,
      };
    }
  }
  return cells.length > 1 ? cells : [whole];
}
