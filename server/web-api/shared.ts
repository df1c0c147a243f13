/** What the mesh shares with a viewer: folders and tools. `GET /shared-models` lists the models. */
import { hash } from 'node:crypto';
import { askOwner, listOwners } from '../../apps/documents/client/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { listTools } from '../../client/tools/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { documentsTag, modelsTag, toolsTag } from '../../protocol/own-marks.ts';
import { sourceSkill } from '../../protocol/sources/index.ts';
import { loadOfAgent, nameOfNode } from './nodes.ts';
import type { PageViewer } from './person.ts';

export interface SharedFolder {
  readonly did: string;
  readonly name: string;
  readonly machine: string;
  readonly isPrivate?: boolean | undefined;
  readonly fileCount?: number | undefined;
  /** The title of one of its files. */
  readonly example?: string | undefined;
  /** Files that wait to be indexed, and files that could not be read. */
  readonly pendingCount?: number;
  readonly unreadCount?: number;
  /** Why it cannot be listed. */
  readonly problem?: string;
}

const timeoutMs = 3_000;

/** Whether the record offers a folder, a source or models. */
export function isShare({ tags = [] }: { readonly tags?: readonly string[] | undefined }): boolean {
  return [sourceSkill.tag, documentsTag, modelsTag].some((tag) => tags.includes(tag));
}

/**
 * A value that changes whenever the shares do. Reading it asks no owner, so a page can poll it, and list the shares
 * only after a change.
 */
export function readSharesVersion({ peer }: Observability): string {
  const shares = [...peer.capabilities.index.records()]
    .map(({ body }) => body)
    .filter((record) => isShare(record) || record.tags?.includes(toolsTag))
    .map(
      ({ agent, node, text, tags }) =>
        `${agent} ${text} ${tags} ${loadOfAgent(peer, agent, node) === undefined}`,
    );
  const machines = [...peer.roster.entries.values()].map(
    ({ body }) => `${body.name} ${body.labels} ${body.sources.map(({ attachment }) => attachment.agent)}`,
  );
  return hash('sha1', [...shares, ...machines].sort().join('\n'), 'base64url');
}

/** Each owner is asked, because only it knows whether the viewer may use its folder. */
export async function listFolders(
  observability: Observability,
  viewer: PageViewer,
): Promise<readonly SharedFolder[]> {
  const agent: Agent = await viewer.person!.agent();
  const { owners, offline } = await listOwners(agent, 'documents', {});
  const names = new Map(owners.map((owner) => [owner.agent, owner.placement?.name]));
  const describe = (did: Did) => ({
    did,
    name: names.get(did) ?? did.slice(-8),
    machine: nameOfNode(observability, viewer, observability.peer.nodeOf(did) ?? ''),
  });
  const online = owners.map(async ({ agent: did, isRestricted: isPrivate }): Promise<SharedFolder[]> => {
    const reply = await askOwner(
      agent,
      did,
      { text: '', limit: 1, kind: 'list', list: { limit: isPrivate ? 0 : 1 } },
      { timeoutMs },
    );
    if (typeof reply === 'string') return [{ ...describe(did), isPrivate, problem: reply }];
    const {
      matchCount: fileCount,
      pendingCount = 0,
      unreadCount = 0,
      isRefused,
      files: [first] = [],
    } = reply;
    const example = first && (first.title ?? first.file);
    return isRefused
      ? []
      : [
          {
            ...describe(did),
            isPrivate,
            example,
            fileCount,
            pendingCount,
            unreadCount: unreadCount - pendingCount,
          },
        ];
  });
  const away = offline
    .filter((source) => !owners.some((owner) => owner.agent === source.agent))
    .map(({ agent: did, name, reason }) => ({ ...describe(did), name, problem: reason }));
  return [...(await Promise.all(online)).flat(), ...away].sort((a, b) => a.name.localeCompare(b.name));
}

export type ToolServers = Awaited<ReturnType<typeof listToolServers>>;

export async function listToolServers({ person }: PageViewer) {
  const problems: string[] = [];
  const tools = await listTools(await person!.agent(), { onProblem: (problem) => problems.push(problem) });
  const servers = [...Map.groupBy(tools, ({ server }) => server)].map(([name, own]) => ({
    name,
    tools: own.map(({ name, description, needsApproval }) => ({
      name,
      description: description.slice(0, 200),
      needsApproval,
    })),
  }));
  return { servers, problems };
}
