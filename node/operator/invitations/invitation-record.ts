/**
 * An invitation as the operator nodes replicate it. Its uses are a bounded counter (Balegas et al., 2015): each node
 * spends only its own share, and can give some of that away. The limit therefore holds without a quorum.
 */
import * as z from 'zod';
import { compareText } from '../../../protocol/bytes.ts';
import * as f from '../../../protocol/message-fields.ts';
import { serverLabelsSchema } from '../../../protocol/privacy/index.ts';

/** Usable invitations of one node. */
export const invitationsMax = 1_000;

export const invitationTerms = {
  /** Whom the invitation is meant for. */
  label: z.string().max(64).optional(),
  /** The machines that use it become this person's personal machines. */
  person: z.string().max(64).optional(),
  /** The machines that use it become serve-only, and may have these labels. */
  serveOnly: z.strictObject({ labels: serverLabelsSchema }).optional(),
  expiresAt: z.int().min(0),
  usesMax: z.int().min(1).max(10_000),
  /** The issuer keeps all uses of the invitation, because it needs them at once. */
  isUndivided: z.boolean().optional(),
  /**
   * The machines that use the invitation come and go, like the hosts of a Slurm job. Without them, the mesh is
   * still whole.
   */
  isTemporary: z.boolean().optional(),
};

export const invitationSchema = z.object({
  ...invitationTerms,
  id: z.string().max(64),
  issuer: f.did,
  /** Verifies a new node's request. Only the issuer stores the secret, so a former operator cannot use the link. */
  publicKey: z.string().max(64),
  isRevoked: z.boolean().optional(),
  /** The invitation stays valid although its issuer is no longer an operator. */
  isKept: z.boolean().optional(),
  /** `by` is the operator node that spent the use, unless that is the issuer. */
  uses: z.array(z.object({ node: f.did, name: z.string(), at: z.number(), by: f.did.optional() })),
  /** How many uses one node has given to another in all, by `FROM TO`. */
  transfers: z.record(z.string().max(128), z.int().min(0)),
});
export type Invitation = z.infer<typeof invitationSchema>;

export function isUsable(
  { isRevoked, uses, usesMax, expiresAt }: Pick<Invitation, 'isRevoked' | 'uses' | 'usesMax' | 'expiresAt'>,
  nowMs: number,
): boolean {
  return !isRevoked && uses.length < usesMax && expiresAt > nowMs;
}

/** The uses that a node may spend. Only that node lowers the number, so its own result is never too high. */
export function countShare({ issuer, usesMax, uses, transfers }: Invitation, node: string): number {
  let count = node === issuer ? usesMax : 0;
  for (const [pair, amount] of Object.entries(transfers)) {
    const [from, to] = pair.split(' ');
    if (to === node) count += amount;
    if (from === node) count -= amount;
  }
  return count - uses.filter(({ by = issuer }) => by === node).length;
}

/**
 * Evens out two shares that differ widely. Only `from` may call it.
 * @param isNeeded a machine waits at `to`, so even the last use moves
 */
export function divideUses(invitation: Invitation, from: string, to: string, isNeeded: boolean): Invitation {
  const own = countShare(invitation, from);
  const other = Math.max(0, countShare(invitation, to));
  const half = (own - other) / 2;
  const amount = isNeeded ? Math.ceil(half) : Math.floor(half);
  if (invitation.isUndivided || amount <= 0 || own <= 2 * other) return invitation;

  const { transfers } = invitation;
  const pair = `${from} ${to}`;
  return { ...invitation, transfers: { ...transfers, [pair]: (transfers[pair] ?? 0) + amount } };
}

/** The terms never change, and everything else only grows. */
export function mergeInvitations(known: Invitation, received: Invitation): Invitation {
  const transfers = { ...known.transfers };
  for (const [pair, amount] of Object.entries(received.transfers)) {
    transfers[pair] = Math.max(amount, transfers[pair] ?? 0);
  }

  const uses = new Map([...received.uses, ...known.uses].map((use) => [`${use.node} ${use.by}`, use]));
  return {
    ...known,
    ...(received.isRevoked && { isRevoked: true }),
    ...(received.isKept && { isKept: true }),
    uses: [...uses.values()].sort((a, b) => a.at - b.at || compareText(a.node, b.node)),
    transfers,
  };
}
