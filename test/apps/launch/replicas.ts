/** Starts replicas in the test mesh, with the proofs that their hosts would issue. */
import { type AgentDefinition, createAgentKey, type RunningAgent, startAgents } from '../../../client.ts';
import {
  describeProof,
  digestIssuer,
  signGrant,
  signInstance,
} from '../../../protocol/identity/instance-proof.ts';
import type { TestMesh } from '../../../testing/index.ts';

export async function openDeployment(mesh: TestMesh, environment = '') {
  const [owner, pass, otherPass, stateKey] = await Promise.all([
    createAgentKey(),
    createAgentKey(),
    createAgentKey(),
    createAgentKey(),
  ]);
  const grantTo = (serial: number, ...passes: { did: string }[]) => {
    const issuers = passes.map(({ did }) => digestIssuer(did));
    return signGrant(owner, { mesh: mesh.user.agent.mesh, environment, deployment: 'shop', serial, issuers });
  };
  const grant = await grantTo(1, pass, otherPass);

  /** Starts one replica on each of these nodes. */
  async function start(
    definition: AgentDefinition,
    nodes = [0, 1, 2],
    issuer = pass,
  ): Promise<RunningAgent[]> {
    const replicas: RunningAgent[] = [];
    for (const node of nodes) {
      const [replica] = await startAgents([definition], {
        environment,
        stateKey,
        connect: async () => ({ key: await createAgentKey(), nodes: [mesh.addresses[node]!] }),
        certify: async (name, did) => [describeProof(await signInstance(issuer, grant, name, did))],
        onWarning: () => undefined,
      });
      replicas.push(replica!);
    }

    await mesh.sleep(3_000);
    return replicas;
  }

  return { pass, otherPass, grant, grantTo, start };
}
