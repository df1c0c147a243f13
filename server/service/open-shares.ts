/** In a mesh with people, a new share needs its owner's word on who may read it. */

import { hasAudienceFile } from '../../apps/documents/host/audience-file.ts';
import { findEnclosingRule } from '../../apps/documents/host/private-places.ts';
import { folderOfAgent } from '../../apps/host/agent-home.ts';
import { readAudienceFile } from '../../apps/masking/stored-rule.ts';
import { homeFolder } from '../../node/local/home-folder.ts';
import { accessOf, listLocalNodes, type NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import type { ShownInvitation, ShownName } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { isShare } from './part-kinds.ts';
import { isFromProfile } from './profile/applied-profiles.ts';
import { awaitService, hasFailed } from './service-client.ts';
import { type PartEntry, resolveStatePath } from './service-file.ts';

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
  const why = await explainNeedForAudience(node);
  if (why === undefined) return;

  throw new AmpError(
    'AMP-1502',
    `Nothing was shared. ${why}, so say who may read ${name}.`,
    { needsAudience: true },
    undefined,
    'Give --with NAMES, or --open for everybody in the mesh and its hosted models.',
  );
}

/**
 * The same rule for an entry of the state file. A share that has run keeps its rule, and a profile states its own audiences.
 * @throws AmpError AMP-1501
 */
export async function refuseUndecidedShare(name: string, entry: PartEntry): Promise<void> {
  if (!isShare(entry) || entry.with !== undefined || entry.open === true) return;
  if (hasAudienceFile(folderOfAgent(`${name}-0`)) || isFromProfile(name)) return;
  const folder = typeof entry.folder === 'string' ? resolveStatePath(entry.folder) : undefined;
  // The owner of an assistant has chosen the audience of its notes, which are in the home folder.
  if (folder?.startsWith(homeFolder()) || !wouldBeOpen(name, folder)) return;

  const why = await explainNeedForAudience();
  if (why === undefined) return;

  const todo = 'Give it "with: [NAMES]", or "open: true" for everybody in the mesh and its hosted models.';
  throw new AmpError('AMP-1501', `${why}, so say who may read ${name}. ${todo}`);
}

/** Returns `undefined` if a share may be open without its owner saying so. */
export async function explainNeedForAudience(node?: NodeAccess): Promise<string | undefined> {
  const asked = node ?? (await findServiceNode());
  const isKnown = asked && (await hasPeople(asked).catch(() => undefined));
  if (isKnown === false) return undefined;
  return isKnown ? 'This mesh has people' : 'No node can tell whether this mesh has people';
}

async function findServiceNode(): Promise<NodeAccess | undefined> {
  const service = await awaitService(
    (now) => now === undefined || now.node.state !== 'starting' || hasFailed(now.node),
    nodeStartMs,
  );
  const node = listLocalNodes().find(({ pid }) => pid === service?.node.pid);
  return node && accessOf(node, 'operator', undefined);
}
