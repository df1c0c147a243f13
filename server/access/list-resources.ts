/** Everything that has a rule on this machine or in the mesh's queues, read from where those rules are enforced. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { listPaths, type RegisteredShare, readRegistry } from '../../apps/masking/registry.ts';
import { type Agent, readAgentKey } from '../../client/connection/index.ts';
import { QueueLink } from '../../client/queue/index.ts';
import type { AccessFacts, RunningPart } from '../../node/access/index.ts';
import { type QueueStats, toQueueResource } from '../../protocol/queue/index.ts';
import { isStateQueue } from '../../protocol/queue/requests.ts';
import type { FolderSettings } from '../service/parts/folder-part.ts';
import { hasService } from '../service/service-client.ts';
import { readServiceState } from '../service/service-file.ts';

export interface ListedResource extends RunningPart {
  /** For a folder: where its files are. */
  readonly files?: {
    readonly folder: string;
    readonly exclude?: readonly string[] | undefined;
    readonly agentFolder?: string | undefined;
    readonly include?: FolderSettings['include'];
  };
}

/** `ampmesh remove` deletes the index, and keeps the rule and the log. */
export function isRemovedShare(agentFolder: string): boolean {
  // A source has no index.
  const part = hasService() ? readServiceState().parts[basename(agentFolder).replace(/-0$/, '')] : undefined;
  return (
    (part?.source ?? part?.postgres) === undefined &&
    globSync('documents-*.db', { cwd: agentFolder }).length === 0
  );
}

export function readQueues(agent: Agent): Promise<QueueStats[]> {
  return Array.fromAsync(new QueueLink(agent, undefined, { timeoutMs: 0 }).page<QueueStats>('stats', {}));
}

/** For another machine's node, only the folders that run are listed, with the audiences that they announce. */
export async function listResources(
  { parts }: AccessFacts,
  queues: readonly QueueStats[],
  isThisMachine = true,
): Promise<readonly ListedResource[]> {
  const shares = readRegistry().filter(({ agentFolder }) => isThisMachine && !isRemovedShare(agentFolder!));
  const folders = await Promise.all(shares.map((share) => describeFolder(share, parts)));
  const others = parts.filter(
    ({ kind, did }) => kind !== 'folder' || !folders.some((folder) => folder.did === did),
  );
  // Without a rule of its own, a state is reached only through its skills.
  const listed = queues.filter(
    ({ queue, settings }) => !isStateQueue(queue) || (settings.audience ?? settings.daily),
  );
  return [...folders, ...others, ...listed.map(toQueueResource)];
}

async function describeFolder(
  share: RegisteredShare,
  parts: readonly RunningPart[],
): Promise<ListedResource> {
  const { agentFolder, exclusions, rule } = share;
  const name = share.name.replace(/-0$/, '');
  const keyFile = join(agentFolder!, 'key');
  const did = existsSync(keyFile) ? (await readAgentKey(readFileSync(keyFile, 'utf8'))).did : undefined;
  const { daily, include } = ((hasService() && readServiceState().parts[name]) ||
    {}) as Partial<FolderSettings>;
  const folder = listPaths(share).findLast(existsSync);
  const running = parts.find((part) => part.kind === 'folder' && part.did === did);

  return {
    kind: 'folder',
    name,
    did,
    ...rule,
    daily: typeof daily === 'number' ? daily : undefined,
    parent: running?.parent,
    owner: running?.owner,
    ...(folder !== undefined && { files: { folder, exclude: exclusions?.patterns, agentFolder, include } }),
  };
}
