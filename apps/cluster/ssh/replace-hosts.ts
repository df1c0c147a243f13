/** `cluster up` on a reinstalled host: removes the node that it had before. */
import type { MeshMember, MeshMembers, ShownInvitation } from '../../../node/internal.ts';
import type { Operator } from '../cluster-members.ts';
import type { ClusterPlan, HostHealth } from '../cluster-plan.ts';

/**
 * Returns the reports with what has changed, and the plan's new `nodes`. A host's own word never selects the node that
 * is removed, and a node that answers stays.
 */
export async function replaceHosts(
  operator: Operator,
  plan: ClusterPlan,
  reports: readonly HostHealth[],
  { cluster, invitation }: { readonly cluster: string; readonly invitation: string },
) {
  const invitations = await operator<ShownInvitation[]>('GET /invitations');
  const joined = new Set(invitations.find(({ id }) => id === invitation)!.uses.map(({ node }) => node));
  const nodes = { ...plan.nodes };
  if (joined.size === 0) return { reports, nodes };
  const { nodes: members } = await operator<MeshMembers>('GET /members');

  /** An earlier release, or another operator node, has recorded no DID. */
  function isPredecessor(host: string, { did, name, labels }: MeshMember): boolean {
    if (joined.has(did) || reports.some((other) => other.did === did)) return false;
    if (plan.nodes?.[host] !== undefined) return plan.nodes[host] === did;
    const isNamesake = name === host.replace(/^.*@/, '').split('.')[0];
    return (
      isNamesake && labels?.includes(`cluster=${cluster}`) === true && !Object.values(nodes).includes(did)
    );
  }

  async function replace(health: HostHealth): Promise<HostHealth> {
    const { host, did = '' } = health;
    if (!joined.has(did) || reports.some((other) => other !== health && other.did === did)) return health;
    nodes[host] = did;

    let result = health;
    for (const old of members.filter((member) => member.state !== 'removed' && isPredecessor(host, member))) {
      const shown = `${old.name ?? 'node'}/${old.did.slice(-8)}`;
      if (old.answers || old.state === 'operator') {
        const warning = `Its earlier node ${shown} stays, because it ${old.answers ? 'still answers' : 'is an operator'}.`;
        result = { ...result, warnings: [...(result.warnings ?? []), warning] };
        continue;
      }

      await operator('POST /members', { change: 'remove', node: old.did });
      await inheritName(
        operator,
        members.find((member) => member.did === did),
        old,
      );
      result = { ...result, changes: [...(result.changes ?? []), `replaced its earlier node ${shown}`] };
    }
    return result;
  }

  return { reports: await Promise.all(reports.map(replace)), nodes };
}

/** A serve-only machine has got a longer name, because its own was still taken. */
async function inheritName(
  operator: Operator,
  member: MeshMember | undefined,
  { name }: MeshMember,
): Promise<void> {
  if (!member?.isServeOnly || member.name !== `${name}-${member.did.slice(-8)}`) return;
  const machines = [{ node: member.did, name, labels: member.allowedLabels }];
  await operator('POST /members', { change: 'serve-only', machines });
}
