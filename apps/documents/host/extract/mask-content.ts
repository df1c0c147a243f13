/** Masks a document's credentials before it is split into passages, so that neither the index nor its summary has them. */
import {
  type FoundCredential,
  findCredentials,
  type MaskInit,
  maskEach,
} from '../../../masking/credentials.ts';
import { findInGrid, findSecretCells } from '../../../masking/mask-file.ts';
import type { Block, Content, TextBlock } from './extracted.ts';

const listParts = (block: Block) => ('rows' in block ? [...block.header, ...block.rows] : [block]);
const joinParts = (block: Block) =>
  listParts(block)
    .map(({ text }) => text)
    .join('\n');

/** `content` is the same object if there is no credential. `fields` are the names that revealed credentials. */
export async function maskContent(file: string, content: Content, init: MaskInit) {
  const filled = content.blocks.filter((block) => listParts(block).length > 0);
  // An empty line ends each block, so that a table's header does not reach into the next one.
  const parts = filled.flatMap((block) => [...listParts(block), { text: '' }]);
  const texts = [...parts.map(({ text }) => text), content.title ?? ''];
  let found: FoundCredential[] = [];

  const masked = await maskEach(texts, async (joined) => {
    found = [
      ...findInTables(file, filled, init),
      ...findSecretCells(file, joined, init),
      ...(await findCredentials(joined, init)),
    ];
    return found;
  });
  const fields = [...new Set(found.flatMap(({ field }) => field ?? []))];
  if (masked === texts) return { content, fields };

  const textOf = new Map(parts.map((part, at) => [part, masked[at]!]));
  const mask = (part: TextBlock) => ({ ...part, text: textOf.get(part)! });
  const blocks = content.blocks.map((block) =>
    'rows' in block ? { ...block, header: block.header.map(mask), rows: block.rows.map(mask) } : mask(block),
  );
  return {
    content: { ...content, blocks, title: content.title && masked.at(-1), titleCandidates: [] },
    fields,
  };
}

function* findInTables(file: string, blocks: readonly Block[], init: MaskInit): Generator<FoundCredential> {
  if (/\.[ct]sv$/i.test(file)) return;
  let offset = 0;
  for (const block of blocks) {
    const text = joinParts(block);
    if ('rows' in block) yield* findInGrid(file, text, init, offset);
    offset += text.length + 2;
  }
}
