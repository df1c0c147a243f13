/** The part of `ampmesh people remove` that concerns a person's machines and invitations. */
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { InvitationAdmin } from './invitation-admin.ts';
import { isUsable } from './invitations/invitation-record.ts';
import type { MembershipAdmin, NamedMachine, UnconfirmedNode } from './membership-admin.ts';

export interface EndedAccess {
  readonly invitations: readonly string[];
  readonly machines: readonly NamedMachine[];
  /** Those of the person's machines that were not personal, and so may hold a copy of everybody's work. */
  readonly trusted: readonly NamedMachine[];
  /** Machines of the person that stay on request. */
  readonly kept: readonly NamedMachine[];
  /** Machines of the person that stay, because they are operators. Their role as operators must end first. */
  readonly operators: readonly NamedMachine[];
  /** Members that belong to no person, in case one of them is this person's. */
  readonly unassigned: readonly NamedMachine[];
  readonly unheard: readonly UnconfirmedNode[];
}

export interface MachineAccessComponents {
  readonly peer: MeshPeer;
  readonly mesh: MembershipAdmin;
  readonly invitations: InvitationAdmin;
}

/** The form in which names are compared. A person's name has it already, but an invitation or a token can have any. */
export const foldName = (name: string) =>
  name
    .normalize('NFKC')
    .replaceAll(/\p{Default_Ignorable_Code_Point}/gu, '')
    .trim()
    .toLowerCase();

/**
 * Removes the machines that act for a person, or that joined with an invitation for that name, unless they have passed
 * to somebody else. It also revokes those invitations.
 * @param name is folded
 */
export async function endMachineAccess(
  { peer, mesh, invitations }: MachineAccessComponents,
  name: string,
  keepsMachines: boolean,
): Promise<Checked<EndedAccess>> {
  const { people, operators } = peer.tokens;
  const invited = invitations
    .list()
    .filter(({ label, person = label }) => person !== undefined && foldName(person) === name);
  if (people.find(name) === undefined && invited.length === 0) {
    return refuse(
      'AMP-1214',
      `There is no person or group "${name}", and no invitation for that name.`,
      'name',
    );
  }
  const open = invited.filter((invitation) => isUsable(invitation, peer.nowMs()));
  await Promise.all(open.map(({ id }) => invitations.change({ change: 'revoke', id })));
  // Read again, because a machine may have joined meanwhile.
  const joined = invitations
    .list()
    .filter(({ id }) => invited.some((invitation) => invitation.id === id))
    .flatMap(({ uses }) => uses.map(({ node }) => node));
  const ownerOf = (node: string) =>
    people.ownerOf(node)?.name ?? people.ownerOfPersonal(node) ?? (joined.includes(node) ? name : undefined);
  const members = [peer.self, ...mesh.listMembers()].map((did) => ({ did, name: mesh.nameOf(did) }));
  const own = members.filter(({ did }) => ownerOf(did) === name);
  const isOperator = ({ did }: NamedMachine) => did === peer.self || operators.has(did);
  const removable = own.filter((machine) => !isOperator(machine));
  const machines = keepsMachines ? [] : removable;
  const unheard: UnconfirmedNode[] = [];
  for (const { did } of machines) {
    const removed = await mesh.change({ change: 'remove', node: did });
    if (!removed.ok) return removed;
    unheard.push(...removed.value.unheard);
  }
  return accept({
    invitations: open.map(({ id }) => id),
    machines,
    trusted: own.filter(({ did }) => peer.tokens.identities.mayMachine(did, 'store')),
    kept: keepsMachines ? removable : [],
    operators: own.filter(isOperator),
    unassigned: members.filter((member) => ownerOf(member.did) === undefined && !isOperator(member)),
    unheard: unheard.filter(({ did }) => !machines.some((machine) => machine.did === did)),
  });
}
