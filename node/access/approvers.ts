/** A request for approval quotes its call, so it has the audience of the agent or skill that asks. */

import { isListedApprover } from '../../protocol/decisions/index.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { isInAudience, readAudienceTags, readEpoch } from '../../protocol/privacy/index.ts';
import { type Access, hasRight } from '../permissions/index.ts';
import { listCallApprovals } from '../runtime/all-approvals.ts';
import type { PendingApproval } from '../runtime/decisions/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

/** An operator sees every request. Whether it may answer one that names its approvers is decided where that is stored. */
export function mayApprove(peer: MeshPeer, access: Access, approval: PendingApproval): boolean {
  if (hasRight(access, 'operate')) return true;
  const who = peer.tokens.identities.ofAccess(access);
  if (isListedApprover(who, approval.opinions)) return true;
  return listAudiences(peer, approval).every((audience) => isInAudience({ audience }, who));
}

function listAudiences({ capabilities }: MeshPeer, { from, opinions, audience }: PendingApproval) {
  const announced = capabilities.index
    .recordsOf(from, 'arrival')
    .flatMap(({ body: { capability, tags } }) => {
      // The audience of a folder is not the audience of the folder's agent.
      if (readEpoch(tags) !== undefined) return [];
      const isAsking = capability === fieldsOf(opinions).action;
      return [
        readAudienceTags(tags).audience,
        isAsking ? readAudienceTags(tags, 'with:').audience : undefined,
      ];
    });
  return [audience, ...announced];
}

/** For an outsider, the request does not exist. */
export async function checkApprover(peer: MeshPeer, access: Access, id: string): Promise<Checked<unknown>> {
  if (hasRight(access, 'operate')) return accept(undefined);
  const own = peer.approvals.list().filter((approval) => approval.id === id);
  const listed = own.length > 0 ? accept(own) : await listCallApprovals(peer);
  if (!listed.ok) return listed;

  const isHidden = listed.value.some((approval) => approval.id === id && !mayApprove(peer, access, approval));
  return isHidden ? refuse('AMP-1859', `No approval request has the id ${id}.`, 'id') : listed;
}
