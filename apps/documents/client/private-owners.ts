/** The requester's view of private folders: which ones it may use, and which of them a result was made from. */
import type { Agent } from '../../../client/connection/index.ts';
import { readRequesterIdentity } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { mergeOwners, type PrivateOwner } from '../../../protocol/privacy/index.ts';
import { findOwners } from './find-owners.ts';
import { askToAdmit } from './owner-protocol.ts';
import { type Passage, relevantScoreMin } from './passage.ts';
import type { SearchResult } from './search-documents.ts';

/** Whether the agent's permissions differ from everybody's. An owner that does not reply might admit it. */
export async function hasOwnPermissions(agent: Agent): Promise<boolean> {
  const own = await readRequesterIdentity(agent);
  if (own === undefined || own.identity.limits !== undefined) return own !== undefined;
  const owners = (await findOwners(agent, 'documents')).filter(({ isRestricted }) => isRestricted);
  const replies = await Promise.all(owners.map((owner) => askToAdmit(agent, owner.agent as Did, [])));
  return replies.some((reply) => typeof reply === 'string' || reply.isRefused !== true);
}

/** The private folders behind `used`, which are passages of `result`, and those that have a relevant answer. */
export function listPrivateOwners(result: SearchResult, used: readonly Passage[]): readonly PrivateOwner[] {
  const answering = (result.privateOwners ?? []).filter(({ agent }) =>
    result.answersOnly.some((owner) => owner.agent === agent && owner.score >= relevantScoreMin),
  );
  return mergeOwners([
    ...used.flatMap(({ label = [] }) => label),
    ...answering.map(({ agent, epoch }) => ({ agent, epoch })),
  ]);
}
