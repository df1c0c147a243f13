/** A quick check, for commands that show deployments beside other things. Asking the hosts themselves takes a second. */
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readLocalView } from '../../node/local/node-client.ts';
import { deployHostPrefix } from '../../protocol/own-marks.ts';

export async function hasDeployHosts(node: NodeAccess): Promise<boolean> {
  const agents = await readLocalView<{ name?: string }[]>(node, '/agents');
  return agents?.some(({ name }) => name?.startsWith(deployHostPrefix)) === true;
}
