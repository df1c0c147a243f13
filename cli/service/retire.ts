/** Tells the mesh not to miss this machine. */
import { describeFailure } from '../../apps/host/backoff.ts';
import { machineName } from '../../node/local/home-folder.ts';
import { isCopiedFolder } from '../../node/local/host-binding.ts';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import type { MeshChanged } from '../../node/operator/index.ts';
import { settleNode } from '../../server/joined-mesh.ts';
import { toNodeVariables } from '../../server/service/node-settings.ts';
import { askService, hasService } from '../../server/service/service-client.ts';
import { readServiceState, readServiceVariables } from '../../server/service/service-file.ts';
import { stopForGood } from './up.ts';

/** Stops the service for good. There is a warning if answers may still miss the machine. */
export async function retireAndStop(): Promise<{ hadService: boolean; warnings: string[] }> {
  const service = await askService();
  const node = listLocalNodes().find(({ pid }) => pid === service?.node.pid);
  const describeError = (error: unknown) => `It could not retire. ${describeFailure(error)}`;

  let problem = node && (await retire(accessOf(node, 'operator', undefined)).catch(describeError));
  const hadService = await stopForGood();
  if (node === undefined) problem = await retireStopped().catch(describeError);

  const advice = `If answers name it as missing, run: ampmesh mesh remove ${node?.name ?? machineName()}`;
  return { hadService, warnings: problem === undefined ? [] : [`${problem} ${advice}`] };
}

async function retire(access: ReturnType<typeof accessOf>): Promise<string | undefined> {
  const { nodes, isHeard } = await readView<MeshChanged>(access, '/members', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ change: 'retire' }),
  });
  return isHeard === false && nodes.length > 1 ? 'No other machine has heard that it retires.' : undefined;
}

/** A copy runs no node. It withdraws its notice, and must not retire the original. */
async function retireStopped(): Promise<string | undefined> {
  const notRunning = 'Its node was not running.';
  if (!hasService()) return notRunning;
  const environment = { ...readServiceVariables(), ...toNodeVariables(readServiceState().node) };
  const { values } = await settleNode({ flags: {}, environment, file: environment.AMPMESH_CONFIG });
  if (!isCopiedFolder(values.data)) return notRunning;

  await (await import('../../node/identity/index.ts')).endCopy(values);
  return undefined;
}
