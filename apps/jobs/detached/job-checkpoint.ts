/**
 * The checkpoint of a detached job, and the two ways to resume from it: rejoin the team's space, or start a new one.
 */

import type { Agent } from '../../../client/connection/index.ts';
import { followSpace, sleep } from '../../../client/internal.ts';
import type { Space } from '../../../client/space/index.ts';
import type { Contribution } from '../../../protocol/job/job-view.ts';
import { jobMessage } from '../../../protocol/job/messages.ts';
import { listCurrent } from '../../../protocol/job/roles.ts';
import { teamAnswer } from '../../../protocol/job/team.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { asSigned, longReferenceOf } from '../../../protocol/long-content/index.ts';
import type { Envelope, Requirement } from '../../../protocol/messages.ts';
import type { Members } from '../../../protocol/records.ts';
import {
  findSavedParts,
  type JobOffer,
  type JobSpending,
  listSavedParts,
  type SavedPart,
} from '../job/index.ts';

export interface JobCheckpoint {
  readonly format: number;
  /** The requester's private key, created for this team only. Its holder acts as the requester. */
  readonly key: string;
  readonly ask: string;
  readonly members: Members;
  readonly offers: readonly JobOffer[];
  readonly spentOutside?: JobSpending['by'];
  readonly requirements: readonly Requirement[];
  /** The requester's signed goal messages: the original and its updates. */
  readonly goals?: readonly JsonObject[];
  readonly parts: readonly Contribution[];
  readonly saved: readonly SavedPart[];
  /** The timestamp of each entry of `saved`. */
  readonly savedAt?: readonly number[];
}

/** How long the members' nodes get to sync the space to the requester's new node. */
const rejoinMs = 10_000;
/** After this time without a sync, the goal is resent, because it may have existed only on the lost node. */
const restateMs = 3_000;
/** The space is polled, because the node sends no event when it has synced a space's earlier entries. */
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
  return { requirements, goals, parts: listCurrent(view), saved: listSavedParts(space), savedAt };
}

/** Rejoins the team's space if it is still open and complete. The members then do not notice the failover. */
export async function rejoinSpace(asker: Agent, from: JobCheckpoint): Promise<Space | undefined> {
  const id = from.members.space;
  // Collect entries that arrive while the query is in flight.
  const meanwhile = followSpace(asker, id);
  asker.showRecords([from.members]);
  let restateAtMs = Date.now() + restateMs;
  try {
    for (const untilMs = Date.now() + rejoinMs; Date.now() < untilMs;) {
      await sleep(lookMs);
      const { items, explain } = await asker.query('space', id);
      const entries = [...(items as Envelope[]), ...meanwhile.entries()];
      const members = explain?.members as Members | undefined;
      if (members?.closed === true || entries.some(({ type }) => type === 'dissolve')) return undefined;
      // Restate the goal only if the space still has entries. Without any, no member survived the lost node.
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

/** Saved parts that are newer in the checkpoint than in this node's possibly stale copy of the space. */
function listMissed(space: Space, { saved, savedAt = [] }: JobCheckpoint): readonly SavedPart[] {
  const held = findSavedParts(space);
  return saved.filter(({ part }, index) => (held.get(part)?.at ?? -1) < (savedAt[index] ?? 0));
}

/**
 * Resends the goal after a node loss; members resend only their own entries. This works only before any part exists and
 * for short goals, because reviews and blobs may be lost.
 */
function restateGoals(asker: Agent, { goals = [], parts }: JobCheckpoint): void {
  if (parts.length > 0 || goals.some((goal) => longReferenceOf(goal) !== undefined)) return;
  for (const goal of goals) asker.tellNode(goal);
}

/**
 * Copies the finished parts into a new space, each attributed to its author. The new lead writes the answer again,
 * because the text alone lacks its sources, its vote and the list of what is missing.
 */
export async function bringAlong(space: Space, from: JobCheckpoint): Promise<void> {
  const newIds = new Map<string, string>();
  for (const { id, author, authorName, content, meets, references, attachments, confidence } of from.parts) {
    if (meets.includes(teamAnswer.id)) continue;
    const said = { content, confidence, meets: [...meets], attachments: [...attachments] };
    const ext = { for: { agent: author, name: authorName ?? author.slice(-8) } };
    const known = references.flatMap((reference) => newIds.get(reference) ?? []);
    newIds.set(id, await space.post({ type: 'proposal', ...said, references: known, ext }));
  }
  await postSaved(space, from.saved);
}

async function postSaved(space: Space, states: readonly SavedPart[]): Promise<void> {
  for (const saved of states) await space.post(jobMessage(space.id, { saved }));
}

/**
 * The requirements for a new team: requirements that are already met, and requirements that were promised by agents
 * that did not offer again.
 */
export function listOwed(from: JobCheckpoint, offers: readonly JobOffer[]): readonly Requirement[] {
  const again = from.offers.filter(({ name }) => offers.some((offer) => offer.name === name));
  const renamed = new Set(
    again.flatMap(({ provides, requires }) => [...provides, ...requires].map(({ id }) => id)),
  );
  return from.requirements.filter(
    ({ id }) => !renamed.has(id) || from.parts.some(({ meets }) => meets.includes(id)),
  );
}
