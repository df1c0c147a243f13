/** The attachments and own passages for a task that one agent does alone. */
import type { Agent } from '../../../../client/connection/index.ts';
import type { Work } from '../../../../client/patterns/index.ts';
import { citePassage, type Excerpt } from '../../../documents/client/index.ts';
import type { ModelAgentInit } from '../assemble-agent-loop.ts';
import { fitsContextWindow } from '../calling/fit-context-window.ts';
import type { Block } from '../prompt.ts';
import { findOwnPassages } from './own-documents.ts';
import { describeUnread, readAttachment, searchAttachments } from './read-attachment.ts';

/** Files that are unreadable, or too long and without a matching passage, are reported in the task's result. */
export async function gatherTaskMaterial(
  agent: Agent,
  work: Work,
  request: string,
  init: ModelAgentInit,
): Promise<readonly Block[]> {
  const quote = (passage: Excerpt) => ({ label: citePassage(passage), text: passage.text });
  const ownPassages = (await findOwnPassages(init.documents, request)).map(quote);
  if (work.attachments.length === 0) return ownPassages;
  const all = await Promise.all(
    work.attachments.map((file) => readAttachment(file, () => agent.blobs.get(file, work.from), init)),
  );
  const whole = all.map(({ block, file }) => block ?? describeUnread(file));
  const isTooLong = !(await fitsContextWindow(init, [...ownPassages, ...whole, request]));
  const found = isTooLong ? await searchAttachments(all, request, init) : [];
  const isCut = isTooLong && found.length === 0;
  for (const { file, reason } of all.flatMap(({ unread }) => unread)) init.onProblem?.(`${file} ${reason}.`);
  work.note({
    unread: all
      .filter(({ unread }) => isCut || unread.some(({ isMinor }) => isMinor !== true))
      .map(({ file }) => file.sha256),
  });
  if (found.length === 0) return [...ownPassages, ...whole];
  return [
    ...ownPassages,
    ...whole.filter((block) => typeof block === 'string' || block.image),
    ...found.map(quote),
  ];
}
