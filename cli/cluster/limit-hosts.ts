/** `cluster up --serve-only`: gives each host its role, and the labels that the plan has for it. */

import type { ClusterPlan, HostHealth } from '../../apps/cluster/cluster-plan.ts';
import type { MeshMember, MeshMembers, ShownInvitation } from '../../node/operator/index.ts';
import { listLabels } from '../../server/service/profile/plan-profile.ts';
import type { Profile } from '../../server/service/profile/read-profile.ts';
import { describeOpenInvitations, makeServers } from '../access/serve-only.ts';
import { describeWeakSpots } from '../access/tighten.ts';
import { operator } from './open-cluster.ts';

/** Silences the note that names the node. */
const own = { json: true };
const labelsSetting = 'labels=';

/** The labels that every host gets. */
export function listCommonLabels({ set }: ClusterPlan, profile: Profile, cluster: string): string[] {
  const typed = set
    .filter((setting) => setting.startsWith(labelsSetting))
    .map((setting) => setting.slice(labelsSetting.length));
  return listLabels([`cluster=${cluster}`, profile.node.labels, typed]);
}

/** Returns the reports with what has changed, the plan's new `nodes`, and warnings about the whole mesh. */
export async function limitHosts(plan: ClusterPlan, reports: readonly HostHealth[], invitation: string) {
  const { nodes: members } = await operator<MeshMembers>('GET /members');
  const invitations = await operator<ShownInvitation[]>('GET /invitations');
  const { uses, serveOnly } = invitations.find(({ id }) => id === invitation)!;
  const nodes = { ...plan.nodes };
  const changed: MeshMember[] = [];

  function limit(health: HostHealth): HostHealth {
    const { host, did, faults, changes = [], warnings = [] } = health;
    const member = members.find((meshMember) => meshMember.did === did);
    if (member?.state === 'operator') {
      return { ...health, warnings: [...warnings, 'An operator node stays trusted.'] };
    }
    if (member?.state !== 'member') {
      return Object.hasOwn(nodes, host)
        ? health
        : { ...health, warnings: [...warnings, 'It was not made serve-only.'] };
    }

    if (plan.keepsMembers && !member.isServeOnly) {
      return {
        ...health,
        warnings: [...warnings, 'It joined earlier, and keeps its kind. To change that, add --serve-only.'],
      };
    }

    const isExpected = (nodes[host] ?? did) === did || uses.some(({ node }) => node === did);
    if (!isExpected || plan.hosts.some((other) => other !== host && nodes[other] === did)) {
      return {
        ...health,
        faults: [
          ...faults,
          `It reports the node ${did}, which is not its known one. To accept that, run "ampmesh cluster down ${host}" and add it again.`,
        ],
      };
    }
    nodes[host] = member.did;

    // Labels from before the conversion stay allowed while the host has them.
    const allowedLabels = listLabels([serveOnly!.labels, plan.labels?.[host], member.labels]).sort();
    if (String(allowedLabels) !== String(member.allowedLabels?.toSorted())) {
      changed.push({ ...member, allowedLabels });
    }
    return member.isServeOnly ? health : { ...health, changes: [...changes, 'made serve-only'] };
  }

  const limited = reports.map(limit);
  const after = changed.length === 0 ? members : (await makeServers(own, changed)).nodes;
  const warnings = [...describeWeakSpots(after), ...(await describeOpenInvitations(own, changed))];
  return { reports: limited, nodes, warnings };
}
