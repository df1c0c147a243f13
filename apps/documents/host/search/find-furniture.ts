/** Finds the passages of a document that are no search results: bare headings, page headers and footers, and fragments. */
import type { Excerpt } from '../../client/index.ts';

const furnitureCharsMax = 160;
/** A short text at the edge of this many pages is a header or footer. */
const repeatsMin = 3;

/** A text that occurs nowhere else stays searchable, such as the only line of a slide, or a stamp on its first page. */
export function findFurniture(excerpts: readonly Excerpt[]): ReadonlySet<Excerpt> {
  const short = excerpts.filter(({ text }) => text.length <= furnitureCharsMax);
  const bare = new Set(short.filter(({ text, heading }) => text.replace(/^#+/, '').trim() === heading));
  const carried = new Set(
    excerpts.flatMap((excerpt) =>
      bare.has(excerpt) ? [] : [excerpt.title, excerpt.heading, ...(excerpt.parentHeadings ?? [])],
    ),
  );
  const atEdges = excerpts.filter(
    ({ page, text }, at) =>
      text.length <= furnitureCharsMax &&
      page !== undefined &&
      [excerpts[at - 1], excerpts[at + 1]].some((excerpt) => excerpt?.page !== page),
  );
  const repeated = [/^/, /\d+/, /\d+(?=\D*$)/].flatMap((pageNumber) => {
    // A page number changes with the page. Any other number that changes, such as a total, is content.
    const groups = Map.groupBy(atEdges, ({ text, page }) =>
      text.replace(pageNumber, (number) => number && `${Number(number) - page!}`),
    );
    return [...groups.values()].flatMap((group) => (group.length >= repeatsMin ? group.slice(1) : []));
  });
  const fragments = short.filter(isFragment);
  return new Set([...[...bare].filter(({ heading }) => carried.has(heading)), ...repeated, ...fragments]);
}

/** Footnote marks and punctuation say nothing. A short number says something only under a heading. */
function isFragment({ text, heading }: Excerpt): boolean {
  const content = heading === undefined ? /\p{L}[\p{L}\p{M}\d]|\p{Lo}|\d[\d.,]{3}/u : /[\p{L}\p{N}]/u;
  return !content.test(text.replaceAll(/\(\w\)/g, ''));
}
