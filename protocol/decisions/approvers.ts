/** Who may answer a request for approval, and who has. */
import { accept, type Checked, refuse } from '../errors.ts';
import { fieldsOf } from '../fields-of.ts';
import { type Identity, isInAudience } from '../privacy/index.ts';
import type { Approver } from './approval-answer.ts';

/**
 * In a request's `opinions`: the people, groups and DIDs that may answer. The
 * requester accepts only an approval whose approver `isListed`.
 */
export const approversMark = 'amp/approvers';
/** In the `ext` of the `approve` message for such a request: its {@link Approver}. */
export const approverMark = 'amp/approver';

export function readApprovers(opinions: unknown): readonly string[] | undefined {
  const listed: unknown = fieldsOf(opinions)[approversMark];
  return Array.isArray(listed) ? listed.filter((approver) => typeof approver === 'string') : undefined;
}

export function isListedApprover(who: Identity, opinions: unknown): boolean {
  return isInAudience({ audience: readApprovers(opinions) ?? [] }, who);
}

/** @param who must be verified */
export function admitApprover(who: Identity, opinions: unknown): Checked<Approver> {
  const { person, node = '', machine } = who;
  const approver = { node, ...(person && { person }), ...(machine && { machine }) };
  const listed = readApprovers(opinions);
  if (listed === undefined) return accept(approver);
  if (isListedApprover(who, opinions)) return accept({ ...approver, isListed: true });

  return refuse('AMP-1862', `Only ${listed.join(', ')} may answer this request.`);
}
