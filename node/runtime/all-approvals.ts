/** Joins a node's own approval queue with the approvals of calls with a key, which the keepers store. */
import type { ApprovalAnswer } from '../../protocol/decisions/index.ts';
import { accept, type Checked, isCodeNamed } from '../../protocol/errors.ts';
import { ownServeOnlyRefusal } from '../../protocol/privacy/index.ts';
import type { CallApproval } from '../../protocol/queue/task-record.ts';
import type { Access } from '../permissions/index.ts';
import type { PendingApproval } from './decisions/index.ts';
import type { MeshPeer } from './mesh-peer.ts';

/** Lists the open approvals of calls with a key that this node may answer, the newest first. */
export async function listCallApprovals(peer: MeshPeer): Promise<Checked<readonly PendingApproval[]>> {
  const all: PendingApproval[] = [];
  let after: string | undefined;

  do {
    const { items = [], next, refusal } = (await askKeepers(peer, 'approvals', { after })) ?? {};
    if (refusal !== undefined) return { ok: false, refusal };
    all.push(...(items as PendingApproval[]));
    after = next;
  } while (after !== undefined);

  return accept(all.sort((a, b) => b.at - a.at));
}

/** Records a person's answer, wherever the request is stored. */
export async function answerAnyApproval(
  peer: MeshPeer,
  id: string,
  answer: Pick<ApprovalAnswer, 'verdict' | 'option' | 'reason' | 'by'>,
  access?: Access,
): Promise<Checked<PendingApproval>> {
  const isOwn = peer.approvals.list().some((pendingApproval) => pendingApproval.id === id);
  if (!isOwn && peer.servers.hasSelf) return { ok: false, refusal: ownServeOnlyRefusal };

  const reply = isOwn ? undefined : await askKeepers(peer, 'approve', { id, ...answer }, access);
  if (reply === undefined || isCodeNamed(reply.refusal?.code, 'schema')) {
    return peer.approvals.answer(id, answer, peer.tokens.identities.ofAccess(access));
  }
  if (reply.refusal !== undefined) return { ok: false, refusal: reply.refusal };

  const approval = reply.items?.[0] as PendingApproval & Pick<CallApproval, 'call'>;
  // The question and the key stay in the call's history, which `queue erase` reaches.
  peer.events.note({
    kind: 'approval-given',
    id,
    ...answer,
    approver: approval.answer?.approver,
    call: approval.call,
  });
  return accept(approval);
}

/** Asks nothing in a mesh that has no queues, because that would make its nodes choose keepers. */
function askKeepers(
  { keeping, approvals, servers }: MeshPeer,
  verb: 'approvals' | 'approve',
  terms: object,
  access?: Access,
) {
  if (keeping.made?.machine.group === undefined || servers.hasSelf) return undefined;
  return keeping.made.askAsOperator(approvals.findOperator(), verb, terms, access);
}
