/** A job's attached files as prompt material: whole when they fit the context window, otherwise as items. */
import { oneLine } from '../../../protocol/fence.ts';
import type { ItemKind } from '../../../protocol/job/team.ts';
import { promptShare, windowTokensDefault } from '../calling/fit-context-window.ts';
import { canBeShown, quoteFile } from '../job-prompt.ts';
import { type Block, clipToTokens, countTokens, measureBlocks, type QuotedText } from '../prompt.ts';
import type { Member } from './member.ts';

/** The same for all members, so that they number the items alike. It fits the default context window twice. */
const sectionTokens = 2_000;
/** Reserved for the words around the material, and for tool descriptions. */
const frameTokens = 300;

/** Whether a prompt with these blocks reaches this agent's LLM uncut. */
export async function fitsWindow({ init }: Member, blocks: readonly Block[]): Promise<boolean> {
  const windows = init.models.map(async ({ window = windowTokensDefault, call }) =>
    Math.min(window, (await call.readWindow?.()) ?? window),
  );
  const window = Math.max(...(await Promise.all(windows)));
  const own = countTokens(`${init.can}${init.instructions ?? ''}`) + frameTokens;
  return own + measureBlocks(blocks).whole <= window * promptShare;
}

/** A file that cannot be read gives a string that says so. */
export function readAttachments({ seat }: Member): Promise<readonly Block[]> {
  return Promise.all(seat.space.view().files.map((file) => quoteFile(file, seat)));
}

/** Names of the files that looked like text and turned out not to be. The requester reports the other unreadable ones. */
export async function listUnreadable(member: Member): Promise<readonly string[]> {
  const blocks = await readAttachments(member);
  const { files } = member.seat.space.view();
  return files
    .filter((file, at) => canBeShown(file) && typeof blocks[at] === 'string')
    .map(({ name }) => name);
}

/** Every member computes the same list. A file that is longer than a section is always divided. */
export async function listItems(member: Member, kind: ItemKind): Promise<readonly QuotedText[]> {
  const blocks = await readAttachments(member);
  return member.seat.space.view().files.flatMap((file, at) => {
    const block = blocks[at]!;
    if (typeof block === 'string') return [];
    const name = oneLine(file.name, 100);
    if (kind === 'line')
      return block.text
        .split(/\r\n?|\n/)
        .map((text, index) => ({ label: `${name}, line ${index + 1}`, text }))
        .filter(({ text }) => text.trim() !== '');
    const sections = splitSections(block.text);
    return sections.map((text, index) => ({
      label: sections.length === 1 ? name : `${name}, section ${index + 1}`,
      text,
    }));
  });
}

function splitSections(text: string): readonly string[] {
  const sections: string[] = [];
  for (let at = 0; at < text.length; at += sections.at(-1)!.length)
    sections.push(clipToTokens(text.slice(at, at + 4 * sectionTokens + 1), sectionTokens));
  return sections;
}
