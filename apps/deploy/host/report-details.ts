/**
 * Every member can read a host's report, so it has only error codes. The deployer and the hosts of a deployment fetch the
 * errors' text with a call.
 */
import * as z from 'zod';
import type { Agent } from '../../../client/connection/index.ts';
import { isProofFor, type Proof, proofSchema } from '../plan/pass.ts';
import { type DeploymentReport, deploymentReportSchema, type HostReport } from './reports.ts';

const skill = 'amp:deploy-details';
const timeoutMs = 5_000;

/** @param listReaders the DIDs whose holders may read the errors of a deployment */
export function serveDetails(
  agent: Agent,
  listDetailed: () => readonly DeploymentReport[],
  listReaders: (name: string) => readonly string[],
): void {
  agent.calls.serve(skill, ({ from, value }) => {
    const proofs = z.array(proofSchema).max(100).parse(value);
    const mayRead = ({ name }: DeploymentReport) =>
      proofs.some((proof) => listReaders(name).includes(proof.did) && isProofFor(proof, agent.mesh, from));
    return JSON.parse(JSON.stringify(listDetailed().filter(mayRead)));
  });
}

/** Returns the report with the text of its errors, as far as the proofs allow it and the host answers. */
export async function addDetails(
  agent: Agent,
  report: HostReport,
  proofs: readonly Proof[],
): Promise<HostReport> {
  const hasErrors = report.deployments.some(
    ({ rejected, replicas }) => rejected.length > 0 || replicas.some(({ problem }) => problem !== undefined),
  );
  if (!hasErrors || proofs.length === 0) return report;

  const route = { replicas: () => [{ did: report.host as Agent['did'] }] };
  // Without an answer, the codes remain.
  const reply = await agent.calls.call({ skill, value: proofs, timeoutMs }, route).catch(() => []);
  const detailed = z.array(deploymentReportSchema).safeParse(reply).data ?? [];
  const deployments = report.deployments.map(
    (deployment) => detailed.find(({ name }) => name === deployment.name) ?? deployment,
  );
  return { ...report, deployments };
}
