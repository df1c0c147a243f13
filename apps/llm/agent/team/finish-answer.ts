/** The one check of an answer. Every draft passes it: the first, and those after a review, a vote or a revised input. */

import { truncationNote } from '../../../../client/internal.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import type { Evidence, Gap, TeamOutcome } from '../../../../protocol/job/messages.ts';
import { textOfNote, unsourcedReason } from '../../../../protocol/job/notes.ts';
import { teamAnswer } from '../../../../protocol/job/team.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import {
  attachedAuthor,
  describeUnreadReferences,
  findFacts,
  findLaterVersions,
  hasRivalFigure,
  isSameFile,
  listCitations,
  replaceCitations,
} from '../../../documents/client/index.ts';
import { listUnreadable } from './attachments.ts';
import { checkDraft, isWrongFigure } from './check-draft.ts';
import { readConflict } from './control-lines.ts';
import { measureCoverage } from './coverage.ts';
import { listFurtherSources } from './grounding.ts';
import { findResult, type Member, postNote, teamOf } from './member.ts';
import { listRecentTurns } from './prompts.ts';
import { listUndoneSteps } from './skills.ts';
import { type Draft, toAnswer } from './write-answer.ts';

const unsupportedMark = ' *(unsupported)*';
const generalNote =
  'This answer does not come from the shared documents. No source supports it, so the LLM may have invented any fact in it about your organisation.';
const searchedNote =
  'The attached files were searched, and only the passages under Sources were read. To read every page, ask with `--each section`.';

/** Checks a draft, and posts it with its outcome: sources, gaps and warnings. */
export async function finishAnswer(member: Member, draft: Draft, signal: AbortSignal): Promise<void> {
  const { job } = member;
  const { text, outcome } = await judgeDraft(member, draft);
  const answer = await toAnswer(member, text, draft.files);
  signal.throwIfAborted();
  // An answer must never be stored without its warnings.
  await postNote(member, { outcome });
  const posted = job.post([{ ...answer, ...draft.revision }]);
  job.notifyRequester({ finished: true }).catch(job.onProblem);
  await posted;
}

async function judgeDraft(member: Member, draft: Draft): Promise<{ text: string; outcome: TeamOutcome }> {
  const { plan, poll } = teamOf(member);
  const further = draft.needsCitations
    ? { sources: [], texts: [] }
    : await listFurtherSources(member, draft.sources);
  const seen: Evidence[] = [...draft.sources, ...further.sources];
  const background = [...(draft.background ?? []), ...further.texts];
  const conflict = poll === undefined ? readConflict(draft.text, seen) : [];
  const whole = [draft.text.trim(), ...describeConflict(conflict, seen)].join('\n\n');
  const checked = await checkDraft(member, whole, { ...draft, sources: seen, background });
  const marked = markFaults(checked.text, checked.faults);
  // An LLM that was not told to cite may have used every source that it got.
  const numbers = draft.needsCitations
    ? listCitations(marked).filter((number) => seen[number - 1])
    : undefined;
  const sources = numbers?.map((number) => seen[number - 1]!) ?? seen;
  const { coverage, gaps } = measureCoverage(member, seen, sources);
  const isTruncated = [checked, ...sources].some(({ text }) => text.includes(truncationNote));
  const isUnsourced = checked.isUngrounded && checked.missing === undefined;
  const hasWrongFigure = numbers !== undefined && !checked.isUngrounded && checked.faults.some(isWrongFigure);
  const undone = await listUndoneSteps(member);
  const foundGaps = [
    ...gaps,
    ...undone,
    ...(checked.missing === undefined || undone.length > 0
      ? []
      : [gap(checked.missing, 'the team did not find it')]),
    ...(isUnsourced ? [gap('An answer from the documents', unsourcedReason)] : []),
    ...(hasWrongFigure ? [gap('A checked answer', 'a number or date in it is not in its source')] : []),
    ...(isTruncated ? [gap('The end of a text', 'an LLM reached its length limit or its budget')] : []),
  ];
  const pictures = (await listUnreadable(member)).filter(({ isMinor }) => isMinor).slice(0, 4);
  const unreadTurns = (teamOf(member).conversation?.length ?? 0) - (await listRecentTurns(member)).length;
  const notes = [
    ...checked.faults.slice(0, 16).map(({ problem }) => problem),
    ...sources.flatMap(({ query, text }) =>
      hasWrongFigure && query ? `The query gave: ${oneLine(text, 200)}` : [],
    ),
    ...checked.remarks.slice(0, 8),
    ...(checked.uncitedCount > 0 ? [`No citation in ${countOf(checked.uncitedCount, 'sentence')}.`] : []),
    ...(checked.isGeneral && sources.length === 0 ? [generalNote] : []),
    ...describeUnusedVersions(checked.text, seen, sources),
    ...describeUnreadReferences(sources, seen),
    ...checked.unsourcedOperands.map((list) => `A calculation uses figures from no source: ${list}`),
    // A calculation or a colleague's result may rest on a query that the answer does not cite.
    ...[
      ...sources,
      ...(sources.some(({ owner }) => owner === undefined) || sources.length === 0
        ? seen.filter(({ query }) => query)
        : []),
    ].flatMap(({ notices = [] }) => notices),
    ...pictures.map(({ file, reason }) => oneLine(`${file} ${reason}.`, 300)),
    ...(draft.limits ?? []),
    ...(unreadTurns > 0
      ? [`The LLM did not get the first ${unreadTurns} messages of this long conversation.`]
      : []),
    ...(plan?.passages === undefined || sources.some(isAttachedQuery) ? [] : [searchedNote]),
  ];
  const typedNotes = [...new Set(notes)]
    .slice(0, 64)
    .map((note) => (typeof note === 'string' ? oneLine(note, 1_000) : note));
  // Without a plan, the lead had nothing to read.
  const isNotFound = checked.isUngrounded || plan === undefined;
  return {
    text: numbers ? replaceCitations(marked, (number) => numbers.indexOf(number) + 1 || undefined) : marked,
    outcome: {
      missing: [...draft.gaps, ...foundGaps.map((gap) => ({ ...gap, isOfDraft: true }))].slice(0, 64),
      sources,
      notes: typedNotes.map(textOfNote),
      ...(typedNotes.length > 0 && { typedNotes }),
      isUnsourced,
      needsInput: plan?.action === 'ask',
      ...(coverage && { coverage }),
      ...(member.writtenBy && { writtenBy: oneLine([...member.writtenBy].join(', '), 300) }),
      ...(isNotFound && { isNotFound }),
      ...(hasWrongFigure && { hasWrongFigure }),
      ...(numbers?.length &&
        checked.isFromDocuments &&
        checked.faults.length + checked.remarks.length === 0 && { isVerified: true }),
      ...(conflict.length > 0 && { conflict }),
    },
  };
}

/** A query has read all rows. */
const isAttachedQuery = ({ by, file }: Evidence) => by === attachedAuthor && file !== undefined;

function describeUnusedVersions(
  answer: string,
  seen: readonly Evidence[],
  used: readonly Evidence[],
): readonly string[] {
  if (seen.every((source) => used.some((other) => isSameFile(source, other)))) return [];
  const isUsed = (at: number) => used.some((source) => isSameFile(source, seen[at]!));
  // Many files name a document without changing it, so only one with a rival figure is worth a warning.
  const figures = findFacts(answer);
  const isRival = (at: number) =>
    seen.some((source) => isSameFile(source, seen[at]!) && hasRivalFigure(figures, source.text));
  const isInPassing = (at: number) =>
    seen.some((source) => isSameFile(source, seen[at]!) && source.isInPassing);
  return findLaterVersions(seen)
    .filter(({ later, isReference }) => !isReference || (isRival(later) && !isInPassing(later)))
    .filter(({ earlier, later }) => isUsed(earlier) && !isUsed(later))
    .map(({ earlier, later, isReference }) => {
      const unused = seen[later]!.file;
      const cited = seen[earlier]!.file;
      return `${unused} ${isReference ? `refers to ${cited} and may change` : `is later than ${cited} and may replace`} it, but this answer does not use it.`;
    });
}

function markFaults(text: string, faults: readonly { readonly end?: number }[]): string {
  const ends = [...new Set(faults.flatMap(({ end }) => end ?? []))].sort((a, b) => b - a);
  return ends.reduce((marked, end) => `${marked.slice(0, end)}${unsupportedMark}${marked.slice(end)}`, text);
}

function describeConflict(
  sides: NonNullable<TeamOutcome['conflict']>,
  seen: readonly Evidence[],
): readonly string[] {
  const [chosen, ...others] = sides.map(
    ({ label, evidence }) => `${label} ${evidence.map((source) => `[${seen.indexOf(source) + 1}]`).join('')}`,
  );
  return chosen === undefined
    ? []
    : [`The sources disagree. This answer follows ${chosen}, not ${others.join(' or ')}.`];
}

/** The sources, gaps and files that a new version of the posted answer starts from. */
export function reopenDraft(member: Member) {
  const { sources = [], missing = [] } = teamOf(member).outcome ?? {};
  const files = findResult(member, teamAnswer.id)?.attachments.filter(
    ({ mediaType }) => mediaType === 'application/jsonl',
  );
  return { sources, gaps: missing.filter(({ isOfDraft }) => isOfDraft !== true), files: files ?? [] };
}

export function gap(text: string, reason: string): Gap {
  return { text: oneLine(text, 500), reason: oneLine(reason, 500) };
}
