/** Invitations: secrets that admit a limited number of nodes until they expire. Only the issuing node stores them. */
import { randomBytes, timingSafeEqual } from 'node:crypto';
import * as z from 'zod';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import type { Store } from '../../protocol/ports.ts';
import { serveOnlyOwner, serverLabelsSchema } from '../../protocol/privacy/index.ts';
import {
  type InvitationReply,
  type InvitationRequest,
  idOfInvitation,
  proveInvitation,
} from '../adapters/invitation-protocol.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { otherNodes } from '../runtime/tokens/index.ts';
import type { MembershipAdmin } from './membership-admin.ts';
import { nameServer } from './name-server.ts';

export const invitationChangeSchema = z.discriminatedUnion('change', [
  z.strictObject({
    change: z.literal('create'),
    label: z.string().max(64).optional(),
    person: z.string().max(64).optional(),
    serveOnly: z.strictObject({ labels: serverLabelsSchema }).optional(),
    expiresAt: z.int().min(0),
    usesMax: z.int().min(1).max(10_000),
  }),
  z.strictObject({ change: z.literal('revoke'), id: z.string().max(64) }),
]);

export interface ShownInvitation {
  readonly id: string;
  /** Whom it is meant for. */
  readonly label?: string | undefined;
  /** The machines that use it become this person's personal machines. */
  readonly person?: string | undefined;
  /** The machines that use it become serve-only, and may have these labels. */
  readonly serveOnly?: { readonly labels: readonly string[] } | undefined;
  readonly expiresAt: number;
  readonly usesMax: number;
  readonly isRevoked?: boolean;
  readonly uses: readonly { readonly node: string; readonly name: string; readonly at: number }[];
}

export interface CreatedInvitation extends ShownInvitation {
  readonly secret: string;
  /** The mesh admitted every holder of its join link before. */
  readonly hasClosedMesh: boolean;
}

type Invitation = ShownInvitation & { readonly secret: string };

const bucket = 'invitations-1';
const invitationsMax = 1_000;
/** How long an expired invitation stays in the list. */
const listedMs = 90 * 86_400_000;

export function createInvitationAdmin({ peer, store, mesh }: InvitationAdminComponents) {
  const all = (): Invitation[] =>
    store.scan(bucket, '', '', invitationsMax).map(({ value }) => JSON.parse(value as string));
  const find = (id: string): Invitation | undefined =>
    JSON.parse(String(store.get(bucket, id) ?? 'null')) ?? undefined;
  const save = (one: Invitation) => store.commit([{ bucket, key: one.id, value: JSON.stringify(one) }]);
  const show = ({ secret: _, ...shown }: Invitation): ShownInvitation =>
    shown.serveOnly ? { ...shown, person: undefined } : shown;

  async function create(wanted: Omit<ShownInvitation, 'id' | 'uses'>): Promise<Checked<CreatedInvitation>> {
    const { person } = wanted;
    if (person !== undefined && wanted.serveOnly !== undefined)
      return refuse('AMP-1220', 'A serve-only machine acts for no person.', 'person');
    const named = person === undefined ? undefined : peer.tokens.people.checkPerson(person);
    if (named?.ok === false) return named;

    const old = all().filter(({ expiresAt }) => expiresAt < peer.nowMs() - listedMs);
    store.commit(old.map(({ id }) => ({ bucket, key: id, value: null })));
    if (all().length >= invitationsMax)
      return refuse(
        'AMP-1220',
        `A node keeps at most ${invitationsMax} invitations. Use --uses for many machines.`,
      );
    // The link also holds the swarm key, which alone must not admit anybody.
    const hasClosedMesh = peer.tokens.admissions.admits(otherNodes);
    if (hasClosedMesh || !peer.tokens.operators.has(peer.self)) {
      const closed = await mesh.change({ change: 'close' });
      if (!closed.ok) return closed;
    }
    // Groups and audiences can name the person before the machine joins.
    if (person !== undefined && peer.tokens.people.find(person) === undefined)
      peer.tokens.changeNames([{ name: person, kind: 'person', keys: [], members: [] }]);
    const secret = randomBytes(16).toString('base64url');
    // Release 0.8.0 ignores `serveOnly`. After a downgrade, it must not admit a trusted machine.
    const role = wanted.serveOnly && { person: serveOnlyOwner };
    const invitation = { ...wanted, id: idOfInvitation(secret), secret, uses: [] };
    save({ ...invitation, ...role });
    return accept({ ...invitation, hasClosedMesh });
  }

  function findRefusal(invitation: Invitation): string | undefined {
    if (invitation.isRevoked) return 'The invitation was revoked.';
    if (invitation.uses.length >= invitation.usesMax) return 'The invitation has already been used.';
    if (invitation.expiresAt <= peer.nowMs()) return 'The invitation has expired.';
    return peer.tokens.operators.has(peer.self) ? undefined : 'The inviting node is no longer an operator.';
  }

  function assignRole({ person, serveOnly }: Invitation, node: string, wantedName: string) {
    const { tokens } = peer;
    if (serveOnly === undefined) return tokens.assignMachine(node, person);

    const name = nameServer(peer, mesh.listMembers(), node, wantedName);
    return tokens.changeNames([
      tokens.people.planServer(node, { name, ...serveOnly }),
      ...tokens.people.planDisowning(new Set([node])),
    ]);
  }

  return {
    list: () =>
      all()
        .map(show)
        .sort((a, b) => a.expiresAt - b.expiresAt),
    async change(wanted: z.infer<typeof invitationChangeSchema>): Promise<Checked<ShownInvitation>> {
      if (wanted.change === 'create') {
        const { change: _, ...terms } = wanted;
        return create(terms);
      }
      const found = find(wanted.id);
      if (found === undefined) return refuse('AMP-1220', `This node has no invitation "${wanted.id}".`);
      save({ ...found, isRevoked: true });
      return accept(show({ ...found, isRevoked: true }));
    },
    /** Decides and records without waiting, so that two nodes cannot both take the last use. */
    async redeem({ id, node, name, proof }: InvitationRequest): Promise<InvitationReply> {
      const invitation = find(id);
      const { admissions } = peer.tokens;
      const record = admissions.of(node);
      const ended = !admissions.admits(node) && { admission: record };
      if (invitation === undefined || !isEqual(proveInvitation(invitation.secret, node, name).proof, proof))
        return {
          refusal: 'The inviting node does not know this invitation.',
          ...ended,
        };
      const isRepeat = invitation.uses.some((use) => use.node === node);
      if (record !== undefined && admissions.admits(node)) return {};
      // A repeat without a record follows a crash between the two writes. With a record, the node was removed since.
      const refusal = !isRepeat ? findRefusal(invitation) : record && 'This node was removed from the mesh.';
      peer.events.note({ kind: 'invitation', id, label: invitation.label, peer: node, name, refusal });
      if (refusal !== undefined) return { refusal, ...ended };
      // The limits go first, so that no node takes the machine for a trusted one in between.
      const assigned = assignRole(invitation, node, name);
      if (!assigned.ok) return { refusal: assigned.refusal.message, ...ended };
      if (!isRepeat) save({ ...invitation, uses: [...invitation.uses, { node, name, at: peer.nowMs() }] });
      peer.tokens.admit([{ node, admitted: true }]);
      mesh.noteName(node as never, name);
      return {};
    },
  };
}

interface InvitationAdminComponents {
  readonly peer: MeshPeer;
  readonly store: Store;
  readonly mesh: MembershipAdmin;
}

export type InvitationAdmin = ReturnType<typeof createInvitationAdmin>;

function isEqual(a: string, b: string): boolean {
  const [one, other] = [Buffer.from(a), Buffer.from(b)];
  return one.length === other.length && timingSafeEqual(one, other);
}
