/**
 * Checks an answer's grounding in code: whether the documents hold anything relevant, and whether its quotations are
 * real.
 */
import { oneLine } from '../../../protocol/fence.ts';
import type { Evidence } from '../../../protocol/job/messages.ts';
import { citePassage, findFalseQuotations } from '../../documents/index.ts';
import { fitMin } from '../../work/index.ts';
import { readAttachments } from './attachments.ts';
import { type Member, teamOf } from './member.ts';
import { findFurtherPassages } from './prompts.ts';

/**
 * True if the lead answers only from documents, no document matches, and no member fits the request otherwise. An LLM
 * could then only guess.
 */
export function isNotFound(member: Member, evidence: readonly Evidence[]): boolean {
  const { bids, conversation, vote } = teamOf(member);
  const { documents, tools = [], search, memory } = member.init;
  const { files, context } = member.job.space.view();
  const hasOtherMeans = tools.length + files.length + evidence.length > 0 || search === true;
  return (
    documents !== undefined &&
    !hasOtherMeans &&
    (conversation ?? vote ?? memory ?? context.known) === undefined &&
    bids.every(({ fit, knowledge }) => Math.max(fit, knowledge) < fitMin)
  );
}

/** Adds the lead's own passages to the sources, and a warning for each quotation that no source contains. */
export async function groundAnswer(member: Member, text: string, given: readonly Evidence[]) {
  const { job, init } = member;
  const { goal } = job.space.view();
  const own = await findFurtherPassages(member, goal);
  const sources = [
    ...given,
    ...own
      .map((passage) => ({
        by: job.agent.name,
        place: citePassage(passage),
        text: init.documents?.share === 'passages' ? passage.text : '',
      }))
      .filter(({ by, place }) => !given.some((one) => one.by === by && one.place === place)),
  ];
  const files = (await readAttachments(member)).filter((block) => typeof block !== 'string');
  // An image holds text that code cannot see.
  const isCheckable =
    !files.some(({ image }) => image) && (files.length > 0 || sources.some(({ place }) => place));
  const known = [...given, ...own, ...files, ...(teamOf(member).conversation ?? []), { text: goal }];
  const warnings = (isCheckable ? findFalseQuotations(text, known) : []).map(
    (quoted) => `Not a quotation from the sources: “${oneLine(quoted, 200)}”`,
  );
  // A list of sources without the attachments would suggest that the answer came from the other sources alone.
  const isShared = ({ text }: Evidence) => teamOf(member).passages?.some((one) => one.text === text);
  const citesDocuments = own.length > 0 || given.some(isShared);
  const attached = citesDocuments && !given.some(({ by }) => by === 'attached') ? files : [];
  sources.push(
    ...attached
      .slice(0, 8)
      .map(({ label }) => ({ by: 'attached', place: oneLine(label.replace(/^file /, ''), 200), text: '' })),
  );
  return { sources, warnings: warnings.slice(0, 16) };
}
