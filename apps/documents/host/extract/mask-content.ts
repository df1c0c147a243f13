/** Masks a document's credentials before it is split into passages, so that neither the index nor its summary has them. */
import { maskEach } from '../../../host/release/credentials.ts';
import type { Content, TextBlock } from './extracted.ts';

/** Returns the same object if there is no credential. */
export async function maskContent(content: Content): Promise<Content> {
  const parts = content.blocks.flatMap((block) =>
    'rows' in block ? [...block.header, ...block.rows] : block,
  );
  const texts = [...parts.map(({ text }) => text), content.title ?? ''];
  const masked = await maskEach(texts);
  if (masked === texts) return content;

  const textOf = new Map(parts.map((part, at) => [part, masked[at]!]));
  const mask = (part: TextBlock) => ({ ...part, text: textOf.get(part)! });
  const blocks = content.blocks.map((block) =>
    'rows' in block ? { ...block, header: block.header.map(mask), rows: block.rows.map(mask) } : mask(block),
  );
  return { ...content, blocks, title: content.title && masked.at(-1), titleCandidates: [] };
}
