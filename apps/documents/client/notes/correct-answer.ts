/** A person corrects an answer. The owners of its sources keep the correction, and later searches find it. */
import type { Agent } from '../../../../client/connection/index.ts';
import { makeId } from '../../../../client/internal.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import type { JobView } from '../../../../protocol/job/job-view.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { audienceLabel, privateOwnersOf } from '../../../../protocol/privacy/index.ts';
import { selectStores } from '../check-label.ts';
import { findOwners } from '../find-owners.ts';
import { toPointer } from './findings.ts';
import { noteCharsMax, type Pointer, pointersMax } from './note.ts';
import { checkNoteText, type NotesResult, sendNoteRequests } from './send-notes.ts';

/** The facts about an answer that a correction needs. They include no text of a source, so they may be stored. */
export interface AnswerBasis {
  readonly question: string;
  readonly sources: readonly Pointer[];
  readonly privateOwners: readonly string[];
}

/** Takes the `view` of a job's result. */
export function readAnswerBasis(view: JobView): AnswerBasis {
  return {
    question: oneLine(view.goal, noteCharsMax),
    sources: (view.team?.outcome?.sources ?? []).flatMap(toPointer),
    privateOwners: privateOwnersOf(view).map(({ agent }) => agent),
  };
}

/**
 * Publishes the question and `text` to the readers of the cited folders. The correction of an answer without sources goes
 * to the open folder that fits its question best.
 * @throws AmpError AMP-1521 if no owner has kept it
 */
export async function correctAnswer(agent: Agent, basis: AnswerBasis, text: string): Promise<NotesResult> {
  const { question, sources } = basis;
  const id = makeId();
  const note = { type: 'correction', question, text: checkNoteText('correction', text) } as const;
  const result = await sendNoteRequests(
    agent,
    (await chooseOwners(agent, basis)).map((owner) => {
      const anchors = sources.filter((source) => source.owner === owner).slice(0, pointersMax);
      return [owner, { kind: 'add-note', id, note: { ...note, anchors } }];
    }),
  );
  if (result.notes.length > 0) return result;
  const reasons = result.unanswered.map(({ name, reason }) => `${name}: ${reason.replace(/\.$/, '')}`);
  throw new AmpError(
    'AMP-1521',
    `The correction of the answer to "${oneLine(question, 200)}" was not saved: ${reasons.join('; ') || 'no shared folder can keep it'}.`,
  );
}

async function chooseOwners(agent: Agent, { question, sources, privateOwners }: AnswerBasis) {
  if (privateOwners.includes(audienceLabel.agent)) {
    throw new AmpError(
      'AMP-1502',
      'That question has an audience, and a correction would show it to all readers of the folder.',
    );
  }
  const stores = await selectStores(
    agent,
    privateOwners,
    privateOwners.map((did) => ({ agent: did, epoch: 0 })),
  );
  const cited = stores.filter((did) => sources.some(({ owner }) => owner === did));
  if (stores.length > 0) return cited.length > 0 ? cited : stores.slice(0, 1);
  if (privateOwners.length > 0) {
    throw new AmpError(
      'AMP-1502',
      `The answer to "${oneLine(question, 200)}" comes from several private folders, so a correction could show the content of one to the readers of another. Ask about one of them, and correct that answer.`,
    );
  }

  if (sources.length > 0) return [...new Set(sources.map(({ owner }) => owner))];
  const open = (await findOwners(agent, question)).filter(({ isRestricted }) => !isRestricted);
  return open.slice(0, 1).map((owner) => owner.agent);
}
