/** Invitations: secrets that admit a limited number of nodes until they expire. Every operator node honours them. */
import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import type { Store } from '../../protocol/ports.ts';
import { serveOnlyOwner } from '../../protocol/privacy/index.ts';
import {
  type InvitationReply,
  type InvitationRequest,
  idOfInvitation,
  isProven,
  publicKeyOfInvitation,
} from '../adapters/invitation-protocol.ts';
import { otherNodes } from '../runtime/tokens/index.ts';
import {
  countShare,
  type Invitation,
  invitationsMax,
  invitationTerms,
} from './invitations/invitation-record.ts';
import { type InvitationSyncComponents, openInvitationSync } from './invitations/invitation-sync.ts';
import { openInvitationTable } from './invitations/invitation-table.ts';
import { listFallbacks } from './invitations/list-fallbacks.ts';
import type { NamedMachine } from './membership-admin.ts';
import { nameServer } from './name-server.ts';

export const invitationChangeSchema = z.discriminatedUnion('change', [
  z.strictObject({ change: z.literal('create'), ...invitationTerms }),
  z.strictObject({ change: z.literal('revoke'), id: z.string().max(64) }),
]);

type Terms = Pick<Invitation, keyof typeof invitationTerms>;

export interface ShownInvitation extends Terms, Pick<Invitation, 'id' | 'isRevoked' | 'uses'> {
  /** How many uses this node can grant without another operator node. */
  readonly usesHere?: number;
  /** After a revocation: the operator nodes that did not confirm it, and can still spend uses. */
  readonly unheard?: readonly NamedMachine[];
}

export interface CreatedInvitation extends ShownInvitation {
  readonly secret: string;
  /** The mesh admitted every holder of its join link before. */
  readonly hasClosedMesh: boolean;
  /** For the link: the addresses to try while this node is away. */
  readonly fallbacks?: readonly string[];
}

export type InvitationAdmin = Awaited<ReturnType<typeof openInvitationAdmin>>;

export async function openInvitationAdmin(
  components: InvitationSyncComponents & { readonly store: Store },
  meshId: string,
) {
  const { peer, store, mesh } = components;
  const { operators, admissions } = peer.tokens;
  const table = openInvitationTable(store, peer.self, () => peer.nowMs());
  const sync = await openInvitationSync(components, table, meshId);
  const isOrphan = ({ issuer, isKept }: Invitation) => !isKept && !operators.has(issuer);

  function show(invitation: Invitation): ShownInvitation {
    const { id, label, person, serveOnly, expiresAt, usesMax, uses } = invitation;
    return {
      id,
      label,
      ...(serveOnly ? { serveOnly } : { person }),
      expiresAt,
      usesMax,
      uses,
      usesHere: countShare(invitation, peer.self),
      ...((invitation.isRevoked || isOrphan(invitation)) && { isRevoked: true }),
    };
  }

  async function create(wanted: Terms): Promise<Checked<CreatedInvitation>> {
    const { person } = wanted;
    if (person !== undefined && wanted.serveOnly !== undefined) {
      return refuse('AMP-1220', 'A serve-only machine acts for no person.', 'person');
    }
    const named = person === undefined ? undefined : peer.tokens.people.checkPerson(person);
    if (named?.ok === false) return named;

    if (table.isFull()) {
      return refuse(
        'AMP-1220',
        `A node has at most ${invitationsMax} usable invitations. Revoke some, and use --uses for many machines.`,
      );
    }
    // The link also holds the swarm key, which alone must not admit anybody.
    const hasClosedMesh = admissions.admits(otherNodes);
    if (hasClosedMesh || !operators.has(peer.self)) {
      const closed = await mesh.change({ change: 'close' });
      if (!closed.ok) return closed;
    }
    // Groups and audiences can name the person before the machine joins.
    if (person !== undefined && peer.tokens.people.find(person) === undefined) {
      peer.tokens.changeNames([{ name: person, kind: 'person', keys: [], members: [] }]);
    }

    const secret = randomBytes(16).toString('base64url');
    const id = idOfInvitation(secret);
    const publicKey = publicKeyOfInvitation(secret);
    // The record of a server names this owner.
    const role = wanted.serveOnly && { person: serveOnlyOwner };
    table.save({ ...wanted, ...role, id, secret, publicKey, issuer: peer.self, uses: [], transfers: {} });
    if (!wanted.isUndivided) await sync();

    const fallbacks = listFallbacks(components, 'trusted');
    return accept({ ...show(table.find(id)!), secret, hasClosedMesh, fallbacks });
  }

  async function revoke(id: string): Promise<Checked<ShownInvitation>> {
    if (table.find(id) === undefined) await sync();
    const found = table.find(id);
    if (found === undefined) return refuse('AMP-1220', `This node has no invitation "${id}".`);
    if (!operators.has(peer.self) && !isOrphan(found)) {
      return refuse('AMP-1220', 'This node is no longer an operator. Run the command at an operator.');
    }
    table.save({ ...found, isRevoked: true });

    const silent = await sync();
    const revoked = table.find(id) ?? found;
    const unheard = silent
      .filter((did) => countShare(revoked, did) > 0)
      .map((did) => ({ did, name: mesh.nameOf(did) }));
    return accept({ ...show(revoked), unheard });
  }

  function findRefusal(invitation: Invitation): string | undefined {
    if (invitation.isRevoked) return 'The invitation was revoked.';
    if (invitation.uses.length >= invitation.usesMax) return 'The invitation has already been used.';
    if (invitation.expiresAt <= peer.nowMs()) return 'The invitation has expired.';
    return isOrphan(invitation) ? 'The inviting node is no longer an operator.' : undefined;
  }

  /** Why another operator node may succeed where this one cannot. */
  function findObstacle(invitation: Invitation): string | undefined {
    if (!operators.has(peer.self)) return 'The inviting node is no longer an operator.';
    if (store.isFull) return 'The disk of the inviting node is full.';
    if (countShare(invitation, peer.self) > 0) return undefined;
    return 'The remaining uses of the invitation belong to an operator node that does not answer.';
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

  function refuseNode(node: string, refusal: string, mayAskOthers: boolean): InvitationReply {
    return {
      refusal,
      ...(!admissions.admits(node) && { admission: admissions.of(node) }),
      ...(mayAskOthers && { operators: listFallbacks(components, 'operators') }),
    };
  }

  /** Decides and records without waiting, so that two nodes cannot both take the last use. */
  function decide(invitation: Invitation, { id, node, name }: InvitationRequest): InvitationReply {
    const record = admissions.of(node);
    if (record !== undefined && admissions.admits(node)) return {};

    // A repeat without a record follows a crash between the two writes. With a record, the node was removed since.
    const isRepeat = invitation.uses.some((use) => use.node === node);
    const refusal = isRepeat
      ? record && 'This node was removed from the mesh.'
      : (findRefusal(invitation) ?? findObstacle(invitation));
    peer.events.note({ kind: 'invitation', id, label: invitation.label, peer: node, name, refusal });
    if (refusal !== undefined) return refuseNode(node, refusal, refusal === findObstacle(invitation));

    // The limits go first, so that no node takes the machine for a trusted one in between.
    const assigned = assignRole(invitation, node, name);
    if (!assigned.ok) return refuseNode(node, assigned.refusal.message, false);
    const use = { node, name, at: peer.nowMs(), ...(invitation.issuer !== peer.self && { by: peer.self }) };
    if (!isRepeat) table.save({ ...invitation, uses: [...invitation.uses, use] });
    peer.tokens.admit([{ node, admitted: true }]);
    mesh.noteName(node as never, name);
    void sync();
    return {};
  }

  async function redeem(request: InvitationRequest): Promise<InvitationReply> {
    const { id, node, copy } = request;
    if (copy !== undefined) {
      peer.roster.copies.report(copy);
      return {};
    }

    let invitation = table.find(id);
    if (invitation === undefined || !isProven(request, invitation)) {
      return refuseNode(node, 'The inviting node does not know this invitation.', id !== '');
    }

    // Machines that wait beside this one may take the uses that an exchange brings.
    while (!admissions.admits(node) && !findRefusal(invitation) && countShare(invitation, peer.self) <= 0) {
      const usedCount = invitation.uses.length;
      await sync(id);
      invitation = table.find(id)!;
      if (invitation.uses.length === usedCount) break;
    }
    return { ...decide(invitation, request), isKnown: true };
  }

  return {
    listTemporary: () =>
      table.list().flatMap(({ isTemporary, uses }) => (isTemporary ? uses.map(({ node }) => node) : [])),
    redeem,
    sync,
    list: () =>
      table
        .list()
        .map(show)
        .sort((a, b) => a.expiresAt - b.expiresAt),
    change(wanted: z.infer<typeof invitationChangeSchema>): Promise<Checked<ShownInvitation>> {
      if (wanted.change === 'revoke') return revoke(wanted.id);
      const { change: _, ...terms } = wanted;
      return create(terms);
    },
    /** Keeps the invitations of a former operator node valid. */
    async keepFrom(issuer: string): Promise<void> {
      for (const invitation of table.list()) {
        if (invitation.issuer === issuer) table.save({ ...invitation, isKept: true });
      }
      await sync();
    },
  };
}
