/** A job's attached files as prompt material: whole when they fit the context window, otherwise searched or as items. */

import type { Evidence, ItemKind } from '../../../../protocol/job/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { attachedAuthor, citePassage, type UnreadFile } from '../../../documents/client/index.ts';
import { fitsContextWindow } from '../calling/fit-context-window.ts';
import {
  type Attachment,
  describeUnread,
  readAttachment,
  searchAttachments,
} from '../documents/read-attachment.ts';
import { type Block, clipToTokens, countTokens, type QuotedText } from '../prompt.ts';
import { type Member, teamOf } from './member.ts';

/**
 * The size of a section. All members use the same value, so that they number the items alike. Two sections fit the
 * default context window.
 */
const sectionTokens = 2_000;
/** Files of up to this many sections are read whole. Longer ones are searched first. */
const readSectionsMax = 4;
const firstRowsTokens = 400;

/** Each file is extracted once per job and member. */
const opened = new WeakMap<Member, Promise<readonly Attachment[]>>();

function openAttachments(member: Member): Promise<readonly Attachment[]> {
  const { job, init } = member;
  const { files } = job.space.view();
  const all = opened.get(member) ?? Promise.all(files.map((file) => readAttachment(file, job.read, init)));
  // The goal, which lists the files, may not have arrived yet; and a failed download is tried again.
  if (files.length > 0) opened.set(member, all);
  all.catch(() => opened.delete(member));
  return all;
}

/** Whether a prompt with these blocks reaches this agent's LLM uncut. */
export function fitsWindow({ init }: Member, blocks: readonly Block[]): Promise<boolean> {
  return fitsContextWindow(init, blocks);
}

/** Reads the job's attachments. An unreadable file yields a note that states this. */
export async function readAttachments(member: Member): Promise<readonly Block[]> {
  return (await openAttachments(member)).map(({ block, file }) => block ?? describeUnread(file));
}

/** Files, pages and archive entries that could not be read. */
export async function listUnreadable(member: Member): Promise<readonly UnreadFile[]> {
  return (await openAttachments(member)).flatMap(({ unread }) => unread);
}

/** Passages of very long files that match the request well; `undefined` when the files are to be read in sections. */
export async function searchLongFiles(member: Member): Promise<Evidence[] | undefined> {
  const all = await openAttachments(member);
  const tokenCount = all.reduce((sum, { block }) => sum + countTokens(block?.text ?? ''), 0);
  if (tokenCount <= readSectionsMax * sectionTokens || all.some(({ block }) => block?.image)) {
    return undefined;
  }
  const found = await searchAttachments(all, member.job.space.view().goal, member.init);
  const evidence = found.map((excerpt) => ({
    by: attachedAuthor,
    place: citePassage(excerpt),
    text: excerpt.text,
  }));
  return evidence.length === 0 ? undefined : evidence;
}

/** The first rows of each attached file, for an LLM that queries the rest. */
export async function listFirstRows(member: Member): Promise<Evidence[]> {
  const all = await openAttachments(member);
  return all.map(({ file, block }) => ({
    by: attachedAuthor,
    place: `${oneLine(file.name, 200)}, only its first rows`,
    text: clipToTokens(
      block?.text.slice(0, 4 * sectionTokens) ?? '',
      Math.ceil(firstRowsTokens / all.length),
    ).replace(/\n.*$/, ''),
  }));
}

/** `file` is the position of the item's file among the attachments. */
export type Item = QuotedText & { readonly file: number };

/** Every member computes the same list. A file that is longer than a section is divided, unless it gets one vote. */
export async function listItems(member: Member, kind: ItemKind): Promise<readonly Item[]> {
  const blocks = await readAttachments(member);
  return member.job.space.view().files.flatMap((file, at) => {
    const block = blocks[at]!;
    if (typeof block === 'string') return [];
    const name = oneLine(file.name, 100);
    if (block.image !== undefined) return [{ ...block, label: name, file: at }];
    if (kind === 'line') {
      return block.text
        .split(/\r\n?|\n/)
        .map((text, index) => ({ label: `${name}, line ${index + 1}`, text, file: at }))
        .filter(({ text }) => text.trim() !== '');
    }
    const isWhole = kind === 'file' && teamOf(member).voting !== undefined;
    const sections = isWhole ? [block.text] : splitSections(block.text);
    let page: string | undefined;
    return sections.map((text, index) => {
      const pages = [...text.matchAll(/^\[page (\d+)\]$/gm)].map((match) => match[1]);
      const first = (text.startsWith('[page') ? undefined : page) ?? pages[0];
      page = pages.at(-1) ?? page;
      let place = `section ${index + 1}`;
      if (page !== undefined) place = first === page ? `page ${page}` : `pages ${first} to ${page}`;
      return { label: sections.length === 1 ? name : `${name}, ${place}`, text, file: at };
    });
  });
}

function splitSections(text: string): readonly string[] {
  const sections: string[] = [];
  for (let at = 0; at < text.length; at += sections.at(-1)!.length) {
    sections.push(clipToTokens(text.slice(at, at + 4 * sectionTokens + 1), sectionTokens));
  }
  return sections;
}

/** The attachments for a prompt, unless the plan replaces them with items, passages or the parts of other members. */
export async function describeAttachments(member: Member): Promise<readonly Block[]> {
  const { plan } = teamOf(member);
  const isReplaced = plan?.action === 'each' || plan?.passages !== undefined || plan?.isFromParts === true;
  return isReplaced ? [] : readAttachments(member);
}
