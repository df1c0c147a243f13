/** Gives agents the identity of a deployment's replicas, where no deployment runs them. */
import {
  describeProof,
  digestIssuer,
  signGrant,
  signInstance,
} from '../../../protocol/identity/instance-proof.ts';
import { createAgentKey } from '../../connection/index.ts';
import type { StartAgentsInit } from './start-agents.ts';

/**
 * Returns a `certify` for {@link startAgents}. Agents that share it and their name are replicas, with one ballot and one
 * authorship. It is meant for simulations and tests, in the default environment: the identities end with the process.
 */
export async function certifyReplicas(mesh: string): Promise<NonNullable<StartAgentsInit['certify']>> {
  const owner = await createAgentKey();
  const terms = { mesh, environment: '', deployment: 'test', serial: 1 };
  const grant = await signGrant(owner, { ...terms, issuers: [digestIssuer(owner.did)] });

  return async (name, did) => [describeProof(await signInstance(owner, grant, name, did))];
}
