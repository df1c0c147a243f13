/** In a mesh with people, a new share needs its owner's word on who may read it. */
import { findEnclosingRule } from '../../apps/documents/host/private-places.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { readAudienceFile } from '../../apps/host/release/stored-rule.ts';
import { accessOf, listLocalNodes, type NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import type { ShownInvitation, ShownName } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { awaitService, hasFailed } from './service-client.ts';

const nodeStartMs = 30_000;

/** A person counts from the invitation on. A guest does not count, because it reads only the folders that its token names. */
export async function hasPeople(node: NodeAccess): Promise<boolean> {
  const names = await readView<readonly ShownName[]>(node, '/people');
  if (names.some(({ kind, limits }) => kind === 'person' && limits === undefined)) return true;

  const invitations = await readView<readonly ShownInvitation[]>(node, '/invitations');
  return invitations.some(
    ({ person, isRevoked, expiresAt }) => person !== undefined && !isRevoked && expiresAt > Date.now(),
  );
}

/** A new share takes the rule of a private folder around it, or else the rule that an earlier share of its name has left. */
export function wouldBeOpen(name: string, folder?: string): boolean {
  const enclosing = folder === undefined ? undefined : findEnclosingRule(folder);
  return (enclosing ?? readAudienceFile(folderOfAgent(`${name}-0`))?.rule)?.audience === undefined;
}

/**
 * Call it for a new share that would be open, unless its owner has said so.
 * @param node by default that of the service
 * @throws AmpError AMP-1502 with the fact `needsAudience`, unless the node confirms that the mesh has no people
 */
export async function refuseOpenShare(name: string, node?: NodeAccess): Promise<void> {
  const asked = node ?? (await findServiceNode());
  const isKnown = asked && (await hasPeople(asked).catch(() => undefined));
  if (isKnown === false) return;

  const why = isKnown ? 'This mesh has people' : 'No node can tell whether this mesh has people';
  throw new AmpError(
    'AMP-1502',
    `Nothing was shared. ${why}, so say who may read ${name}.`,
    { needsAudience: true },
    undefined,
    'Give --with NAMES, or --open for everybody in the mesh and its hosted models.',
  );
}

async function findServiceNode(): Promise<NodeAccess | undefined> {
  const service = await awaitService(
    (now) => now === undefined || now.node.state !== 'starting' || hasFailed(now.node),
    nodeStartMs,
  );
  const node = listLocalNodes().find(({ pid }) => pid === service?.node.pid);
  return node && accessOf(node, 'operator', undefined);
}
