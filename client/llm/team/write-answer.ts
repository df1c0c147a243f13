/** The lead writes the one answer from the team's evidence. */
import { oneLine } from '../../../protocol/fence.ts';
import type { Contribution } from '../../../protocol/job/job-view.ts';
import type { Evidence, Gap, Poll } from '../../../protocol/job/messages.ts';
import { listCurrent } from '../../../protocol/job/roles.ts';
import { teamAnswer } from '../../../protocol/job/team.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import { readableText } from '../../answer/index.ts';
import type { Action } from '../../job/index.ts';
import { digestJson } from '../journal.ts';
import type { Block } from '../prompt.ts';
import { describeAttachments } from './attachments.ts';
import { extractFiles } from './files.ts';
import { type Member, teamOf, writeText } from './member.ts';
import { noNotes } from './notes.ts';
import {
  describeBackground,
  describeConstraints,
  describeEvidence,
  describeOwnDocuments,
  fileRule,
  userWords,
} from './prompts.ts';
import { createDraftSender } from './send-draft.ts';
import { awardSubtask } from './subtasks.ts';
import { listTeamTools } from './team-tools.ts';

const conflictWord = 'CONFLICT';
const conflictRule = `If sources contradict each other on a fact that the answer depends on, follow the best one, and end with one line that lists each side with its sources, your choice first; "you" is your own knowledge. Example: ${conflictWord}: 12 km [2][you] | 15 km [1]`;
const conflictLine = new RegExp(`^\\W*${conflictWord}\\W*:(.*)$`, 'm');
const missingWord = 'MISSING';
const missingRule = `If you cannot answer the request or a part of it, say so, and end with one line: ${missingWord}: what is missing`;
/** Instructions up to this length are cheap enough to repeat after the question. */
const repeatedCharsMax = 300;
const notRun = 'The code in this answer was not run or tested.';

/** The passages of the requester's search, then every result of another part or subtask. */
export function listEvidence(member: Member): readonly Evidence[] {
  const results = listResults(member)
    .filter(({ content }) => content !== noNotes)
    .map(({ author, authorName, content, meets }) => ({
      by: authorName ?? 'a member',
      text: readableText(content),
      ...(meets[0]!.startsWith('task-') && { claim: `${author}/${meets[0]}` }),
    }));
  const { plan, passages = [] } = teamOf(member);
  return [...(plan?.passages ?? []), ...passages, ...results];
}

/** Subtasks keep the order of the plan, so that the prompt does not depend on who was quicker. */
function listResults(member: Member) {
  const ids = teamOf(member).plan?.tasks.map(({ id }) => id) ?? [];
  const placeOf = ({ meets }: Contribution) =>
    ids.includes(meets[0]!) ? ids.indexOf(meets[0]!) : ids.length;
  return listCurrent(member.job.space.view())
    .filter(({ meets, fault }) => meets.length > 0 && !meets.includes(teamAnswer.id) && fault === undefined)
    .toSorted((a, b) => placeOf(a) - placeOf(b));
}

/**
 * The one place where the final call gets its material. Without evidence, the prompt is the user's own words.
 * `gaps` are things that were not done.
 */
export async function describeAnswerTask(
  member: Member,
  evidence: readonly Evidence[],
  gaps: readonly Gap[],
): Promise<readonly Block[]> {
  const { plan } = teamOf(member);
  const isPlanned = plan?.by === 'model' && plan.action !== 'answer';
  const isLookup = !isPlanned && plan?.action !== 'split' && plan?.action !== 'each';
  const rules = [
    'Write the one final answer for the user, in the user’s language. Put the answer itself first.',
    'Use the numbered sources, cite them like [1], and keep to the constraints. Make up no facts.',
    ...(plan?.hasFiles === true
      ? [
          `Files in the sources are delivered as they are: do not repeat them unless they need a fix. ${fileRule}`,
        ]
      : []),
    ...(isPlanned && evidence.length > 0 && plan.action !== 'each' ? [conflictRule] : []),
    ...(isPlanned && gaps.length === 0 && plan.action !== 'each' ? [missingRule] : []),
  ];
  const own = await describeOwnDocuments(member, member.job.space.view().goal);
  const { instructions = '' } = member.init;
  // After a long passage, a small model no longer follows its system prompt.
  const hasPassages = own.length > 0 || evidence.some(({ place }) => place !== undefined);
  const isRepeated = hasPassages && instructions !== '' && instructions.length <= repeatedCharsMax;
  return [
    ...describeBackground(member),
    ...(await describeAttachments(member)),
    ...own,
    ...describeEvidence(evidence),
    ...describeConstraints(member),
    ...(gaps.length === 0
      ? []
      : [
          {
            label: 'not done; tell the user, and do not do it yourself',
            text: gaps.map(({ text }) => text).join('\n'),
          },
        ]),
    ...(isLookup ? [] : [rules.join('\n'), 'The user’s request:']),
    userWords(member),
    ...(isRepeated ? [instructions] : []),
  ];
}

/** Has the LLM write a draft, which the requester may watch. */
export function writeAnswer(member: Member, blocks: readonly Block[], signal: AbortSignal): Promise<string> {
  const sender = teamOf(member).isStreamed
    ? createDraftSender(member, [conflictWord, missingWord])
    : undefined;
  return writeText(member, signal, {
    step: `answer ${digestJson(blocks)}`,
    part: teamAnswer.id,
    blocks,
    tools: listTeamTools(member, 0, awardSubtask),
    ...(sender && { onText: sender.add, onRestart: sender.restart }),
  });
}

/** Separates the line in which the lead reports what it could not answer. */
export function readMissing(draft: string): { readonly text: string; readonly missing?: string } {
  const line = new RegExp(`^[^\\w\\n]*${missingWord}\\W*:(.+)$`, 'm').exec(draft);
  if (line === null) return { text: draft };
  return { text: draft.replace(line[0], '').trim() || draft, missing: line[1]!.replaceAll('*', '').trim() };
}

export function withoutConflict(draft: string): string {
  return draft.replace(conflictLine, '').trim() || draft;
}

/** Separates the line that reports a conflict. `own` stands for the lead's own knowledge. */
export function readConflict(
  draft: string,
  evidence: readonly Evidence[],
  own: (text: string) => Evidence,
): { readonly text: string; readonly sides: Poll['options'] } {
  const line = conflictLine.exec(draft);
  if (line === null) return { text: draft, sides: [] };
  const text = draft.replace(line[0], '').trim();
  const citation = /\[([^\]]*)\]/g;
  const sides = line[1]!.split('|').map((side) => {
    const label = oneLine(side.replaceAll(citation, '').replaceAll('*', ''), 200);
    const cited = [...side.matchAll(citation)].flatMap((match) => match[1]!.split(/[\s,]+/));
    const sources = cited.flatMap((one) => (one === 'you' ? own(label) : (evidence[Number(one) - 1] ?? [])));
    return { label, evidence: sources };
  });
  const distinct = sides.filter(
    ({ label, evidence: some }, at) =>
      label !== '' && some.length > 0 && sides.findIndex((side) => side.label === label) === at,
  );
  return { text: text || draft, sides: distinct.length < 2 ? [] : distinct.slice(0, 8) };
}

/**
 * Converts the draft to a contribution that carries the team's files. If two files have the same name, the later one
 * wins.
 */
export async function toAnswer(
  member: Member,
  draft: string,
  extra: readonly FileReference[] = [],
): Promise<Action> {
  const { agent } = member.job;
  const results = listResults(member);
  const isSplit = teamOf(member).plan?.action === 'split';
  const parts = isSplit
    ? results.flatMap(({ content }) => (typeof content === 'string' ? extractFiles(content) : []))
    : [];
  const own = extractFiles(draft);
  const written = new Map(
    [...parts, own].flatMap(({ files }) => files).map((file) => [file.name, file.text]),
  );
  const files = await Promise.all(
    [...written].map(([name, text]) => agent.blobs.put(name, 'text/plain', new TextEncoder().encode(text))),
  );
  const attachments = [...extra, ...files];
  const hasCode = own.hasCode || parts.some((part) => part.hasCode && part.files.length > 0);
  const links = attachments.map(({ name }) => `[${name}](${name})`).join(', ');
  const footer = [links && `Files: ${links}`, hasCode ? notRun : ''].filter((one) => one !== '');
  // A revised draft may repeat the footer of its earlier version.
  const body = own.text.split('\n\n').filter((one) => !footer.includes(one.trim()));
  const content = [body.join('\n\n'), ...footer].filter((one) => one !== '').join('\n\n');
  const references = results.map(({ id }) => id);
  const type = references.length === 0 ? 'proposal' : 'build_on';
  return { type, content, meets: [teamAnswer.id], references, attachments, cacheable: true };
}
