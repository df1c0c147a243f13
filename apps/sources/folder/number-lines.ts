/** Gives the passages of code their exact lines. The index drops blank lines, and may cut inside a line. */
import type { Excerpt } from '../../documents/client/index.ts';
import type { MaskInit } from '../../masking/credentials.ts';
import type { Input } from '../kinds/index.ts';
import { withLines } from '../scan/open-lines.ts';

const proseName = /\.(?:mdx?|markdown|te?xt|rst|org|adoc|ipynb)$/i;
/** About 1 MB. Each read masks the whole file. */
const passagesMax = 2_000;
/** The most characters that a reply allows for one passage. */
const charsMax = 8_000;

/**
 * A passage gets the numbered lines up to the next passage. It gets no lines if they are too long, as in minified
 * code.
 */
export async function numberLines(input: Input | undefined, passages: readonly Excerpt[], init: MaskInit) {
  const hasLines = passages.length <= passagesMax && passages.every(({ line }) => line !== undefined);
  if (input?.kind !== 'text' || proseName.test(input.file) || !hasLines) return undefined;

  const blocks = await withLines(input, init, ({ readBlocks, mask }) => Array.fromAsync(readBlocks(), mask));
  const lines = blocks?.flat().map((text, at) => `${at + 1}: ${text}`) ?? [];
  return passages.map(({ line }, at) => {
    const nextLine = passages[at + 1]?.line ?? Infinity;
    const firstIndex = at === 0 ? 0 : line! - 1;
    const text = lines.slice(firstIndex, nextLine - 1).join('\n');
    return text === '' || text.length > charsMax ? undefined : text;
  });
}
