/** The folders that this machine's service shares, for the owner of the machine. */
import { isAbsolute } from 'node:path';
import * as z from 'zod';
import { AmpError } from '../../protocol/errors.ts';
import { addFolder, listParts, removePart } from '../service/index.ts';
import { explainNeedForAudience } from '../service/open-shares.ts';
import { previewFolder, type SharePreview } from '../service/preview-folder.ts';
import { askService } from '../service/service-client.ts';
import type { PageViewer } from './person.ts';

const names = z.array(z.string().min(1)).optional();

export const folderChoiceSchema = z.object({
  add: z.string().min(1).max(4_096),
  with: z.array(z.string()).optional(),
  tables: names,
  mask: names,
});

export const folderChangeSchema = z.union([
  folderChoiceSchema.extend({ share: z.enum(['passages', 'files']), open: z.boolean().optional() }),
  z.object({ remove: z.string().max(200) }),
]);
export type OwnFolders = Awaited<ReturnType<typeof listOwnFolders>>;

/** An issued token works on every node, so it must not open their disks. Another node may belong to another mesh. */
async function findRefusal({ access }: PageViewer, agentUrl: string): Promise<string | undefined> {
  if (access.hash !== undefined) return 'To change the folders, run "ampmesh open" on this node’s machine.';
  const httpUrl = (await askService())?.node.httpUrl;
  const isOwn = httpUrl !== undefined && new URL(httpUrl).port === new URL(agentUrl).port;
  return isOwn ? undefined : 'To add folders here, start this machine’s node with "ampmesh up".';
}

export async function listOwnFolders(viewer: PageViewer, agentUrl: string) {
  const refusal = await findRefusal(viewer, agentUrl);
  const parts = refusal === undefined ? await listParts() : undefined;
  const needsAudience = refusal === undefined && (await explainNeedForAudience()) !== undefined;
  return { refusal, needsAudience, folders: parts?.filter(({ kind }) => kind === 'folder') ?? [] };
}

export async function changeOwnFolders(
  viewer: PageViewer,
  agentUrl: string,
  change: z.infer<typeof folderChangeSchema>,
) {
  const refusal = await findRefusal(viewer, agentUrl);
  if (refusal !== undefined) throw new AmpError('AMP-1212', refusal);
  if ('remove' in change) return { removed: (await removePart(change.remove)).name };
  const { add, ...options } = change;
  requireWholePath(add);
  return addFolder(add, options).catch((error: unknown) => {
    const needsAudience = error instanceof AmpError && error.facts.needsAudience;
    if (!needsAudience) throw error;
    throw new AmpError(error.code, `${error.what} Name people or groups, or open it to everybody.`);
  });
}

export async function previewOwnFolder(
  viewer: PageViewer,
  agentUrl: string,
  { add, ...options }: z.infer<typeof folderChoiceSchema>,
): Promise<SharePreview> {
  const refusal = await findRefusal(viewer, agentUrl);
  if (refusal !== undefined) throw new AmpError('AMP-1212', refusal);
  requireWholePath(add);
  return previewFolder(add, options);
}

/** A browser has no working directory, and the node's working directory would surprise the user. */
function requireWholePath(path: string): void {
  if (isAbsolute(path) || path.startsWith('~')) return;
  throw new AmpError('AMP-1502', `Give the folder’s whole path, such as ~/${path}.`);
}
