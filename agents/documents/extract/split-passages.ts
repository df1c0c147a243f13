/** Joins short blocks and splits long ones into passages that an embedding model reads whole. */
import type { TextBlock } from './extracted.ts';

/** In UTF-8, which tracks tokens across scripts better than characters do: about 256 tokens. */
const passageBytesMax = 1_200;
/** A shorter passage takes in the next block. */
const passageBytesMin = 300;
const headingCharsMax = 200;
/** Where a long block may be cut, the best first. */
const boundaries = [/[.!?]["'”)]?\s+|[。！？]/g, /\n/g, /\s/g];

/** A passage never crosses a page or a heading, so that its citation is exact. */
export function splitPassages(blocks: readonly TextBlock[]): readonly TextBlock[] {
  const passages: { -readonly [Field in keyof TextBlock]: TextBlock[Field] }[] = [];
  for (const block of blocks) {
    const heading = block.heading?.slice(0, headingCharsMax).toWellFormed();
    for (const part of splitBlock(block)) {
      const last = passages.at(-1);
      const bytes = Buffer.byteLength(last?.text ?? '');
      const isJoined =
        last !== undefined &&
        last.page === part.page &&
        last.heading === heading &&
        bytes < passageBytesMin &&
        bytes + Buffer.byteLength(part.text) <= passageBytesMax + passageBytesMin;
      if (isJoined) last.text += `\n${part.text}`;
      else passages.push({ ...part, heading });
    }
  }
  return passages;
}

function* splitBlock(block: TextBlock): Generator<TextBlock> {
  const text = block.text
    .normalize('NFC')
    .replaceAll(/[\0\u00ad]/g, '')
    .trimEnd();
  const charsMax = Math.floor((passageBytesMax * text.length) / Buffer.byteLength(text));
  let { line } = block;
  for (let from = 0; from < text.length; ) {
    // Parts of equal size leave no scrap at the end.
    const rest = text.length - from;
    const size = Math.ceil(rest / Math.ceil(rest / charsMax));
    const part = rest <= charsMax ? text.slice(from) : cutNear(text.slice(from, from + charsMax), size);
    if (part.trim() !== '') yield { ...block, line, text: part.trimEnd() };
    if (line !== undefined) line += part.split('\n').length - 1;
    from += part.length;
  }
}

function cutNear(window: string, size: number): string {
  for (const boundary of boundaries) {
    const ends = [...window.matchAll(boundary)].map((match) => match.index + match[0].length);
    const [best] = ends
      .filter((end) => end > size / 2)
      .sort((a, b) => Math.abs(a - size) - Math.abs(b - size));
    if (best !== undefined) return window.slice(0, best);
  }
  return window.replace(/[\ud800-\udbff]$/, '');
}
