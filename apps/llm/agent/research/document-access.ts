/** How a member reaches the owners of documents during a job. */
import type { Agent } from '../../../../client/connection/index.ts';
import type { OwnerAccess } from '../../../documents/client/index.ts';
import { type Member, teamOf } from '../team/member.ts';

/** The usual size of a passage with its label. */
export const passageTokens = 300;

/** Every document tool of a job starts from these options, so that it acts with the requester's permissions. */
export function askOwnersFor(member: Member): OwnerAccess & { readonly agent: Agent } {
  const { job, init } = member;
  const { research, folders, on, delegation } = teamOf(member);
  // In a job, `init.documents` passes the owner's gate at each search.
  const own = init.documents?.share === 'passages' ? init.documents : undefined;
  return { agent: job.agent, on, owners: research?.only ?? folders, own, delegation };
}
