/** Finds the passages of a document that are no search results: bare headings, page headers and footers, and fragments. */
import type { Excerpt } from '../../client/index.ts';

const furnitureCharsMax = 160;
/** A short text at the edge of this many pages is a header or footer. */
const repeatsMin = 3;
const firstNumber = /\d+/;
const lastNumber = /\d+(?=\D*$)/;

/** A text that occurs nowhere else stays searchable, such as the only line of a slide, or a stamp on its first page. */
export function findFurniture(excerpts: readonly Excerpt[]): ReadonlySet<Excerpt> {
  const short = excerpts.filter(({ text }) => text.length <= furnitureCharsMax);
  const bareHeadings = new Set(
    short.filter(({ text, heading }) => text.replace(/^#+/, '').trim() === heading),
  );
  const headingsInUse = new Set(
    excerpts.flatMap((excerpt) =>
      bareHeadings.has(excerpt) ? [] : [excerpt.title, excerpt.heading, ...(excerpt.parentHeadings ?? [])],
    ),
  );
  const atEdges = excerpts.filter(
    ({ page, text }, at) =>
      text.length <= furnitureCharsMax &&
      page !== undefined &&
      [excerpts[at - 1], excerpts[at + 1]].some((excerpt) => excerpt?.page !== page),
  );
  // A header or footer has no page number, or has it as its first or its last number.
  const repeated = [
    ...listRepeats(atEdges, ({ text }) => text),
    ...listRepeats(atEdges, (excerpt) => subtractPage(excerpt, firstNumber)),
    ...listRepeats(atEdges, (excerpt) => subtractPage(excerpt, lastNumber)),
  ];
  const fragments = short.filter(isFragment);
  return new Set([
    ...[...bareHeadings].filter(({ heading }) => headingsInUse.has(heading)),
    ...repeated,
    ...fragments,
  ]);
}

/** The excerpts whose key occurs at least `repeatsMin` times, except the first excerpt with each key. */
function listRepeats(excerpts: readonly Excerpt[], keyOf: (excerpt: Excerpt) => string): Excerpt[] {
  const groups = [...Map.groupBy(excerpts, keyOf).values()];
  return groups.flatMap((group) => (group.length >= repeatsMin ? group.slice(1) : []));
}

/**
 * Subtracts the excerpt's page from one number in its text, so that "Page 3" and "Page 4" become equal.
 * A number that does not rise with the page, such as a total, still tells the texts apart.
 */
function subtractPage({ text, page }: Excerpt, pageNumber: RegExp): string {
  return text.replace(pageNumber, (number) => String(Number(number) - page!));
}

/** Footnote marks and punctuation say nothing. A short number says something only under a heading. */
function isFragment({ text, heading }: Excerpt): boolean {
  const content = heading === undefined ? /\p{L}[\p{L}\p{M}\d]|\p{Lo}|\d[\d.,]{3}/u : /[\p{L}\p{N}]/u;
  return !content.test(text.replaceAll(/\(\w\)/g, ''));
}
