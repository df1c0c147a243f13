/** Stores the invitations that this node has issued, and its replicas of the other operators' ones. */
import type { Store } from '../../../protocol/ports.ts';
import { type Invitation, invitationsMax, isUsable } from './invitation-record.ts';

const buckets = { own: 'invitations-1', replicas: 'invitation-replicas-1' } as const;
/** How long an expired invitation stays in the list. */
const listedMs = 90 * 86_400_000;

export type StoredInvitation = Invitation & { readonly secret?: string | undefined };
export type InvitationTable = ReturnType<typeof openInvitationTable>;

export function openInvitationTable(store: Store, self: string, nowMs: () => number) {
  const bucketOf = ({ secret }: StoredInvitation) => (secret === undefined ? buckets.replicas : buckets.own);
  const isListed = ({ expiresAt }: Invitation) => expiresAt >= nowMs() - listedMs;
  const invitations = new Map<string, StoredInvitation>();

  for (const bucket of Object.values(buckets)) {
    for (const { key, value } of store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)) {
      invitations.set(key, JSON.parse(String(value)));
    }
  }

  const list = () => [...invitations.values()].filter(isListed);

  return {
    list,
    find: (id: string) => invitations.get(id),
    isFull: () =>
      list().filter((invitation) => invitation.issuer === self && isUsable(invitation, nowMs())).length >=
      invitationsMax,
    /** The invitation is durable when this returns. Outdated invitations are deleted in the same commit. */
    save(invitation: StoredInvitation): void {
      const old = [...invitations.values()].filter((other) => !isListed(other));
      store.commit([
        ...old.map((other) => ({ bucket: bucketOf(other), key: other.id, value: null })),
        { bucket: bucketOf(invitation), key: invitation.id, value: JSON.stringify(invitation) },
      ]);
      for (const { id } of old) invitations.delete(id);
      invitations.set(invitation.id, invitation);
    },
  };
}
