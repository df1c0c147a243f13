/** What a carrier saves of a job, and the two ways on from there: back into the team's space, or into a new one. */
import type { Contribution } from '../../protocol/job/job-view.ts';
import { standing } from '../../protocol/job/roles.ts';
import type { JsonObject } from '../../protocol/json.ts';
import { asSigned, longReferenceOf } from '../../protocol/long-content/index.ts';
import type { Envelope, Requirement } from '../../protocol/messages.ts';
import type { Members } from '../../protocol/records.ts';
import type { Agent } from '../connection/index.ts';
import {
  findSavedParts,
  type JobOffer,
  type JobSpending,
  listSavedParts,
  type SavedPart,
} from '../job/index.ts';
import { followSpace, type Space } from '../space/index.ts';

export interface JobCheckpoint {
  readonly format: number;
  /** The asker's key, made for this team alone: whoever has it is the asker. */
  readonly key: string;
  readonly ask: string;
  readonly members: Members;
  readonly offers: readonly JobOffer[];
  readonly spentOutside?: JobSpending['by'];
  readonly requirements: readonly Requirement[];
  /** The goal as the asker stated and restated it, signed. */
  readonly goals?: readonly JsonObject[];
  readonly parts: readonly Contribution[];
  readonly saved: readonly SavedPart[];
  /** When each of `saved` was said, in their order. */
  readonly savedAt?: readonly number[];
}

/** How long the members' nodes have to bring the space to the asker's new node. Judgement. */
const rejoinMs = 10_000;
/** A space that has not come by then may have lain on the lost node alone. Judgement. */
const restateMs = 3_000;
const lookMs = 250;

export function readWorkOf(
  space: Space,
): Pick<JobCheckpoint, 'requirements' | 'goals' | 'parts' | 'saved' | 'savedAt'> {
  const view = space.view();
  const requirements = view.requirements.map(({ id, text }) => ({ id, text }));
  const goals = space
    .entries()
    .filter(({ type, from }) => type === 'broadcast' && from === view.asker)
    .map(asSigned);
  const savedAt = [...findSavedParts(space).values()].map(({ at }) => at);
  return { requirements, goals, parts: standing(view), saved: listSavedParts(space), savedAt };
}

/** The team's space, if it is still open and whole: its members then notice nothing of the move. */
export async function rejoinSpace(asker: Agent, from: JobCheckpoint): Promise<Space | undefined> {
  const id = from.members.space;
  // Hears what comes while the node's answer is on its way.
  const meanwhile = followSpace(asker, id);
  asker.showRecords([from.members]);
  let restateAtMs = Date.now() + restateMs;
  try {
    for (const untilMs = Date.now() + rejoinMs; Date.now() < untilMs; ) {
      await new Promise((resolve) => setTimeout(resolve, lookMs));
      const { items, explain } = await asker.query('space', id);
      const entries = [...(items as Envelope[]), ...meanwhile.entries()];
      const members = explain?.members as Members | undefined;
      if (members?.closed === true || entries.some(({ type }) => type === 'dissolve')) return undefined;
      // Without any entry no member has outlived that node.
      if (entries.length > 0 && Date.now() >= restateAtMs) {
        restateAtMs = untilMs;
        restateGoals(asker, from);
      }
      const hasParts = [...from.parts, ...(from.goals ?? [])].every((part) =>
        entries.some((entry) => entry.id === part.id),
      );
      if (!hasParts || !entries.some(({ type }) => type === 'broadcast')) continue;
      const space = followSpace(asker, id, { entries, members });
      await postSaved(space, listMissed(space, from));
      return space;
    }
    return undefined;
  } finally {
    meanwhile.forget();
  }
}

/** This node's copy of the space may be an old one, and must not set the job back behind its checkpoint. */
function listMissed(space: Space, { saved, savedAt = [] }: JobCheckpoint): readonly SavedPart[] {
  const held = findSavedParts(space);
  return saved.filter(({ part }, index) => (held.get(part)?.at ?? -1) < (savedAt[index] ?? 0));
}

/**
 * Members that moved from a lost node say their latest entries again, but nobody else says the goal. That is enough until a
 * part is made: reviews of it may be lost for good, and so is the blob of a long goal.
 */
function restateGoals(asker: Agent, { goals = [], parts }: JobCheckpoint): void {
  if (parts.length > 0 || goals.some((goal) => longReferenceOf(goal) !== undefined)) return;
  for (const goal of goals) asker.tellNode(goal);
}

/** Put what was made into a new space, each part in its author's name. */
export async function bringAlong(space: Space, from: JobCheckpoint): Promise<void> {
  const newIds = new Map<string, string>();
  for (const { id, author, authorName, content, meets, references, attachments, confidence } of from.parts) {
    const said = { content, confidence, meets: [...meets], attachments: [...attachments] };
    const ext = { for: { agent: author, name: authorName ?? author.slice(-8) } };
    const known = references.flatMap((one) => newIds.get(one) ?? []);
    newIds.set(id, await space.post({ type: 'proposal', ...said, references: known, ext }));
  }
  await postSaved(space, from.saved);
}

async function postSaved(space: Space, states: readonly SavedPart[]): Promise<void> {
  for (const saved of states)
    await space.post({ type: 'progress', task: space.id, fencing: 0, content: { saved } });
}

/** What a new team still owes: all that was made, and all that was promised by somebody who does not offer again. */
export function listOwed(from: JobCheckpoint, offers: readonly JobOffer[]): readonly Requirement[] {
  const again = from.offers.filter(({ name }) => offers.some((offer) => offer.name === name));
  const renamed = new Set(
    again.flatMap(({ provides, requires }) => [...provides, ...requires].map(({ id }) => id)),
  );
  return from.requirements.filter(
    ({ id }) => !renamed.has(id) || from.parts.some(({ meets }) => meets.includes(id)),
  );
}
