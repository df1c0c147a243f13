/** Keeps the agents of `ampmesh agent dev` away from the calls and the state of a deployment. */
import { hash } from 'node:crypto';
import { hostname } from 'node:os';
import type { Loaded } from '../../../apps/launch/host/host-protocol.ts';
import type { AttachedAgent } from '../../../client/connection/index.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { type NodeAccess, relocateNode } from '../../../node/local/local-nodes.ts';
import { readView } from '../../../node/local/node-client.ts';
import { environmentOf } from '../../../protocol/environment.ts';
import { deployHostPrefix } from '../../../protocol/own-marks.ts';

const answerMs = 10_000;

/** Each developer has another one, and keeps it with its state from one run to the next. */
export const ownEnvironment = () => `dev-${hash('sha256', `${hostname()} ${homeFolder()}`).slice(0, 4)}`;

export function describeEnvironment(environment: string, agent: string): string {
  return `To call these agents, use a name such as ${agent}~${environment}, or start the caller with AMPMESH_ENVIRONMENT=${environment}.`;
}

/**
 * Returns the name of a deployed agent that has a name or a skill of the loaded agents.
 * @param isRunning whether an earlier version of them may be among the listed agents
 */
export async function findDeployedTwin(
  node: NodeAccess,
  { names, skills = [] }: Loaded,
  isRunning: boolean,
): Promise<string | undefined> {
  const all = await readView<AttachedAgent[]>(relocateNode(node), '/agents', {
    signal: AbortSignal.timeout(answerMs),
  });
  const hosts = all.filter(({ name }) => name?.startsWith(deployHostPrefix)).map((one) => one.node);

  function isTwin(one: AttachedAgent): boolean {
    // A replica of 0.6.0 has no identity, so only its name and its machine show what it is.
    if (one.identity === undefined)
      return !isRunning && one.isOnline && hosts.includes(one.node) && names.includes(one.name);
    return names.includes(one.identityName!) || skills.some(({ name }) => one.skills?.includes(name));
  }

  return all.find((one) => environmentOf(one.name) === '' && isTwin(one))?.name;
}
