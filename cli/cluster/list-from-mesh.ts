/** The hosts of a cluster as every operator node knows them, without the plan and without ssh. */
import type { MeshMembers, ShownInvitation } from '../../node/operator/index.ts';
import { callAsOperator } from '../connect/operator-calls.ts';
import type { HostHealth } from './cluster-plan.ts';

export const labelOfInvitation = (cluster: string) => `cluster ${cluster}`;

export async function listFromMesh(cluster: string): Promise<HostHealth[]> {
  const { nodes } = await callAsOperator<MeshMembers>({ json: true }, 'GET /members');
  const invitations = await callAsOperator<ShownInvitation[]>({ json: true }, 'GET /invitations');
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
    .sort((a, b) => a.host.localeCompare(b.host, 'en', { numeric: true }));
}
