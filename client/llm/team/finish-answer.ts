/** The one check of an answer. Every draft passes it: the first, and those after a review, a vote or a revised input. */
import { oneLine } from '../../../protocol/fence.ts';
import { type Evidence, type Gap, jobMessage } from '../../../protocol/job/messages.ts';
import { teamAnswer } from '../../../protocol/job/team.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import type { Action } from '../../job/index.ts';
import { truncationNote } from '../../work/index.ts';
import { listUnreadable } from './attachments.ts';
import { groundAnswer } from './grounding.ts';
import { findResult, type Member, postNote, teamOf } from './member.ts';
import { readMissing, toAnswer, withoutConflict } from './write-answer.ts';

export interface Draft {
  readonly text: string;
  /** In the order of the numbers that the text cites. */
  readonly sources: readonly Evidence[];
  /** What the team could not do. The check adds the gaps that the text shows. */
  readonly gaps: readonly Gap[];
  readonly files?: readonly FileReference[];
  /** Set if the draft replaces an answer. */
  readonly revision?: Pick<Action, 'type' | 'supersedes' | 'concern'>;
}

const searchedNote =
  'The attached files were searched, and only the passages under Sources were read. To read every page, ask with `--each section`.';

/** Checks a draft, and posts it with its outcome: sources, gaps and warnings. */
export async function finishAnswer(member: Member, draft: Draft, signal: AbortSignal): Promise<void> {
  const { job } = member;
  const { plan } = teamOf(member);
  const { text, missing } = readMissing(withoutConflict(draft.text));
  const { sources, warnings } = await groundAnswer(member, text, draft.sources);
  const isTruncated = [{ text }, ...draft.sources].some((one) => one.text.includes(truncationNote));
  const found = [
    ...(missing === undefined ? [] : [gap(missing, 'the team did not find it')]),
    ...(isTruncated ? [gap('The end of a text', 'an LLM reached its length limit or its budget')] : []),
  ];
  const pictures = (await listUnreadable(member)).filter(({ isMinor }) => isMinor).slice(0, 4);
  const outcome = {
    missing: [...draft.gaps, ...found.map((one) => ({ ...one, isOfDraft: true }))].slice(0, 64),
    sources,
    notes: [
      ...warnings,
      ...pictures.map(({ file, reason }) => oneLine(`${file} ${reason}.`, 300)),
      ...(plan?.passages === undefined ? [] : [searchedNote]),
    ],
    needsInput: plan?.action === 'ask',
  };
  const answer = await toAnswer(member, text, draft.files);
  signal.throwIfAborted();
  await postNote(member, { outcome });
  await job.post([{ ...answer, ...draft.revision }]);
  const { asker, goalId = '' } = job.space.view();
  const { thread } = job.space.entries().find(({ id }) => id === goalId) ?? {};
  if (asker !== undefined && thread !== undefined)
    job.agent.send({ ...jobMessage(goalId, { finished: true }), to: asker, thread }).catch(job.onProblem);
}

/** The sources, gaps and files that a new version of the posted answer starts from. */
export function reopenDraft(member: Member): Omit<Draft, 'text'> {
  const { sources = [], missing = [] } = teamOf(member).outcome ?? {};
  const files = findResult(member, teamAnswer.id)?.attachments.filter(
    ({ mediaType }) => mediaType === 'application/jsonl',
  );
  return { sources, gaps: missing.filter(({ isOfDraft }) => isOfDraft !== true), files: files ?? [] };
}

export function gap(text: string, reason: string): Gap {
  return { text: oneLine(text, 500), reason: oneLine(reason, 500) };
}
