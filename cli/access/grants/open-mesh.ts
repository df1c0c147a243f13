/** A mesh without a swarm key that an upgrade has left open. */
import { dirname } from 'node:path';
import { listLocalNodes } from '../../../node/local/local-nodes.ts';
import type { MeshChanged, MeshMembers } from '../../../node/operator/index.ts';
import { isInheritedOpen } from '../../../server/open-mesh.ts';
import { findNodes } from '../../connect/find-nodes.ts';
import { callAsOperator, type OperatorFlags, showMachine } from '../../connect/operator-calls.ts';
import { note } from '../../terminal/screen.ts';
import type { WideGrant } from './wide-grant.ts';

/** Only an operator node can close a mesh, so only an operator node lists the open mesh. */
export async function findOpenMesh(flags: OperatorFlags): Promise<readonly WideGrant[]> {
  const { httpUrl } = findNodes(flags, 'operator')[0]!;
  const node = listLocalNodes().find((localNode) => localNode.httpUrl === httpUrl);
  if (node === undefined || !isInheritedOpen(dirname(node.tokenFile))) return [];

  const { invitedOnly, operators } = await callAsOperator<MeshMembers>(flags, 'GET /members');
  const { did } = await callAsOperator<{ did: string }>(flags, 'GET /status');
  if (invitedOnly || !operators.includes(did)) return [];

  async function narrow(): Promise<void> {
    const { unheard } = await callAsOperator<MeshChanged>(flags, 'POST /members', { change: 'close' });
    if (unheard.length > 0) {
      note(`These nodes have not confirmed it: ${unheard.map(showMachine).join(', ')}.`);
    }
  }

  return [
    {
      kind: 'mesh',
      name: node.mesh,
      what: `The mesh "${node.mesh}" has no swarm key, so every node that reaches it can join as a trusted machine.`,
      change: 'The mesh becomes invite-only. Its members stay.',
      keep: 'start this node with the setting "open"',
      narrow,
    },
  ];
}
