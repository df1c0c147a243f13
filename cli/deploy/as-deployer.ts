/** The connection and the key with which a `deploy` command acts. */

import { existsSync, globSync, readFileSync } from 'node:fs';
import { createProof, openPass, type Pass, type Proof, readPassLink } from '../../apps/deploy/plan/pass.ts';
import type { Plan } from '../../apps/deploy/plan/plan.ts';
import { namePattern } from '../../apps/deploy/plan/plan.ts';
import { changePlan } from '../../apps/deploy/plan/plan-log.ts';
import { openSurvey, type Surveyor } from '../../apps/deploy/survey.ts';
import { type Agent, type AgentKey, connectAgent, createAgentKey } from '../../client/connection/index.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { AmpError } from '../../protocol/errors.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { watchQueueRequests } from '../jobs/queue-notices.ts';

export interface Deployer {
  readonly agent: Agent;
  /** The user's own key. */
  readonly key: AgentKey;
  /**
   * The proofs of the deployer's key and of this machine's passes. Hosts show logs and errors in return for these
   * proofs.
   */
  readonly proofs: readonly Proof[];
  readonly survey: Surveyor;
  /** Changes the plan, and notifies the hosts. */
  change(edit: (plan: Plan) => void | Promise<void>): Promise<Plan>;
}

export async function asDeployer<Result>(
  flags: NodeChoice,
  act: (deployer: Deployer) => Promise<Result>,
  { timeoutMs }: { readonly timeoutMs?: number } = {},
): Promise<Result> {
  const nodes = findNodes(flags, 'agent').map(({ agentUrl: url, token }) => ({ url, token }));
  const key = await openPersonKey();
  const signers = [key, ...readOwnPasses()];
  const agent = await connectAgent({
    nodes,
    name: 'deployer',
    key: await createAgentKey(),
    transient: true,
    reachMs: 10_000,
  });
  watchQueueRequests(agent, { json: flags.json === true });
  const proofs = await Promise.all(signers.map((signer) => createProof(signer, agent.mesh, agent.did)));
  const survey = openSurvey(agent, key.did, proofs);
  async function change(edit: (plan: Plan) => void | Promise<void>): Promise<Plan> {
    const plan = await changePlan(agent, key, edit, timeoutMs);
    await survey.watch.publish({ changed: { deployer: key.did, serial: plan.serial } });
    return plan;
  }
  try {
    return await act({ agent, key, proofs, survey, change });
  } finally {
    agent.close();
  }
}

function readOwnPasses(): Pass[] {
  const files = existsSync(homeFolder('deployers'))
    ? globSync('*/pass', { cwd: homeFolder('deployers') })
    : [];
  return files.flatMap((file) => {
    try {
      return openPass(readPassLink(readFileSync(homeFolder('deployers', file), 'utf8')).seed);
    } catch {
      // The service reports a damaged pass, and `deploy allow` must be able to replace it.
      return [];
    }
  });
}

/** @throws AmpError AMP-1502 */
export function checkName(what: string, name: string): string {
  if (namePattern.test(name)) return name;
  throw new AmpError(
    'AMP-1502',
    `"${name}" cannot be ${what}. Use up to 40 lower-case letters, digits, "-" and "_".`,
  );
}

/** Turns the name of a folder, a machine or a cluster into a valid one. */
export function toName(text: string): string {
  const words = text
    .toLowerCase()
    .normalize('NFKD')
    .replaceAll(/[^a-z0-9_-]+/g, '-');
  return words.replaceAll(/^[_-]+|-+$/g, '').slice(0, 40) || 'agents';
}
