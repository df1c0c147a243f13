/** A cluster's hosts as members of the mesh. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MeshMembers, ShownInvitation } from '../../node/internal.ts';
import { byHost, type HostHealth } from './cluster-plan.ts';

/** Calls a route of the head's node, such as `GET /members`, with the operator's key. */
export type Operator = <Answer>(route: string, body?: object) => Promise<Answer>;

export type CheckedHost = HostHealth & { readonly isConnected: boolean };

const connectMs = 60_000;

export const labelOfInvitation = (cluster: string) => `cluster ${cluster}`;

export const revokeInvitation = (operator: Operator, id: string) =>
  operator<ShownInvitation>('POST /invitations', { change: 'revoke', id });

/** A host's own report may be old, so the head also asks each node through the mesh. */
export async function checkConnected(
  operator: Operator,
  reports: readonly HostHealth[],
): Promise<CheckedHost[]> {
  const { nodes } = await operator<MeshMembers>('GET /members');
  return reports.map((health) => {
    const isConnected = nodes.some(({ did, answers }) => did === health.did && answers);
    const isExplained = isConnected || health.faults.length > 0 || health.end !== undefined;
    return {
      ...health,
      isConnected,
      faults: isExplained ? health.faults : ['Its node does not answer in the mesh.'],
    };
  });
}

/** A node that has just joined may be too busy to answer, and no event says when it can. */
export async function awaitConnected(
  operator: Operator,
  reports: readonly HostHealth[],
): Promise<CheckedHost[]> {
  for (const untilMs = performance.now() + connectMs; ; await sleep(1_000)) {
    const checked = await checkConnected(operator, reports);
    const isSettled = checked.every(({ isConnected }, at) => isConnected || reports[at]!.faults.length > 0);
    if (isSettled || performance.now() > untilMs) return checked;
  }
}

/** The hosts of a cluster as every operator node knows them, without the plan and without ssh. */
export async function listFromMesh(operator: Operator, cluster: string): Promise<HostHealth[]> {
  const { nodes } = await operator<MeshMembers>('GET /members');
  const invitations = await operator<ShownInvitation[]>('GET /invitations');
  // A host that shares nothing announces no labels.
  const invited = new Set(
    invitations
      .filter(({ label }) => label === labelOfInvitation(cluster))
      .flatMap(({ uses }) => uses.map(({ node }) => node)),
  );

  return nodes
    .filter(({ state, isRetired }) => ['member', 'operator'].includes(state) && !isRetired)
    .filter(({ did, labels }) => labels?.includes(`cluster=${cluster}`) ?? invited.has(did))
    .map(({ did, name = did }) => ({ host: name, machine: name, did, parts: [], faults: [] }))
    .sort(byHost);
}
