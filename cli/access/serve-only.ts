/** What `invite`, `cluster up` and `access tighten` share for `--serve-only`. */
import { findByNameOrDid } from '../../node/operator/find-named.ts';
import type { MeshChanged, MeshMember, ShownInvitation } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { selectMachines } from '../../protocol/machines/index.ts';
import { serverLabelsSchema } from '../../protocol/privacy/index.ts';
import { callAsOperator, type OperatorFlags } from '../connect/operator-calls.ts';

export const serverSight =
  'It still sees the questions that it is asked, the names of members, and what agents announce, such as the topics of open folders.';

export const serverEffects = [
  'A serve-only machine answers from its own sources, and its operator can query those. It no longer:',
  '  uses the sources, skills, tools or models of other machines, or offers them anything but its sources',
  '  stores, reads, deletes or approves jobs, queues or state. A keeper votes until the others have replaced it',
  '  has the commons, traces or reputation. It deletes its copy, with any claims that it has not passed on',
  '  votes, or gets deployments. Run "ampmesh deploy revoke" there to stop the replicas that it has',
  '  changes its name, or takes other labels',
  serverSight,
  'Warning: if it has ever been a keeper, old tasks, results and state stay readable in its files and in the free pages of its node.sqlite. Wipe its disk if that matters.',
];

/** Returns `undefined` without `--label`. @throws AmpError AMP-1502 */
export function readServerLabels({
  serveOnly,
  label = [],
}: {
  readonly serveOnly?: boolean;
  readonly label?: readonly string[];
}): readonly string[] | undefined {
  if (label.length === 0) return undefined;
  if (!serveOnly) {
    throw new AmpError('AMP-1502', '--label needs --serve-only. Other machines choose their own labels.');
  }

  const labels = [...new Set(label)];
  if (serverLabelsSchema.safeParse(labels).success) return labels;
  throw new AmpError(
    'AMP-1502',
    `Serve-only machines can be allowed up to 31 labels such as gpu or role=db, not "${labels.join(' ')}".`,
  );
}

/** The members that a name, a DID or a selector means, each with the labels that it is to be allowed. */
export function chooseServers(
  nodes: readonly MeshMember[],
  selector: string,
  labels: readonly string[] | undefined,
): readonly MeshMember[] {
  const did = findByNameOrDid(nodes, selector, 'AMP-1220');
  const named = nodes.map((node) => ({ ...node, name: node.name ?? node.did, labels: node.labels ?? [] }));
  const chosen = did.ok
    ? named.filter((machine) => machine.did === did.value)
    : selectMachines(named, selector);

  const members = chosen.filter(({ state }) => state === 'member');
  if (members.length === 0) {
    throw new AmpError('AMP-1502', `${selector} is an operator node, or no member of the mesh.`);
  }
  return members.map((member) => ({
    ...member,
    allowedLabels: labels ?? member.allowedLabels ?? member.labels,
  }));
}

export function makeServers(flags: OperatorFlags, members: readonly MeshMember[]): Promise<MeshChanged> {
  const machines = members.map(({ did, allowedLabels }) => ({ node: did, labels: allowedLabels }));
  return callAsOperator(flags, 'POST /members', { change: 'serve-only', machines });
}

/** A server may still have the link with which it joined. */
export async function describeOpenInvitations(
  flags: OperatorFlags,
  members: readonly MeshMember[],
): Promise<readonly string[]> {
  const dids = new Set(members.map(({ did }) => did));
  const all = await callAsOperator<readonly ShownInvitation[]>({ ...flags, json: true }, 'GET /invitations');
  return all
    .filter(
      (invitation) =>
        !invitation.serveOnly &&
        !invitation.isRevoked &&
        invitation.uses.length < invitation.usesMax &&
        invitation.expiresAt > Date.now(),
    )
    .filter(({ uses }) => uses.some(({ node }) => dids.has(node)))
    .map(
      ({ id }) =>
        `Warning: their invitation still admits machines without these limits. Run: ampmesh invite --revoke ${id}`,
    );
}
