/** Finds the sources that a request may ask: the owners of folders and commands, and the sources in agents' code. */

import type { Agent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { readAudienceTags, restrictedTag } from '../../../protocol/privacy/index.ts';
import { operationTags, sourceSkill } from '../../../protocol/sources/index.ts';
import type { Owner } from '../../documents/client/find-owners.ts';
import { type ListedSource, type Placement, readDirectory } from '../../documents/client/index.ts';
import type { AskOwnerInit } from '../../documents/client/owner-protocol.ts';
import { listOwners, type SearchInit } from '../../documents/client/search-documents.ts';

export interface CodeSource {
  readonly name: string;
  readonly skill: string;
  /** The id stays the same when the source restarts. */
  readonly id: string;
  readonly placement: Placement;
  readonly replicas: readonly { readonly did: Did; readonly name: string }[];
  readonly hasRecords: true;
  /** From `ampmesh add --with`. */
  readonly isRestricted?: boolean;
  /** The guarantees name the operations that the source answers. */
  readonly guarantees: readonly string[];
}

export type Source = Owner | CodeSource;

export interface Unanswered {
  readonly agent?: Did;
  readonly name: string;
  readonly reason: string;
  readonly placement?: Placement | undefined;
}

export type SourceAccess = Pick<
  SearchInit,
  'on' | 'owners' | 'among' | 'own' | 'delegation' | 'directory' | 'signal' | 'label' | 'isClue' | 'onPrivate'
> &
  Pick<AskOwnerInit, 'silenceMs'>;

export const idOf = (source: Source) => ('skill' in source ? source.id : source.agent);
export const nodeOf = ({ placement }: Source) => placement?.machine.node;

/** @throws AmpError AMP-1502 if `access` names an unknown owner or machine */
export async function listSources(agent: Agent, given: SourceAccess, isGuest = false) {
  const access = { ...given, directory: given.directory ?? {} };
  const among = access.among && new Set(access.among);
  const isAmong = (source: { readonly agent: Did }) => among?.has(source.agent) ?? true;
  const { sources: listed, gap, copyCount } = await readDirectory(agent, access);
  const { owners, offline } = await listOwners(agent, 'documents', access);

  // A guest, and a request for certain folders, use nothing else.
  const isOnlyFolders = isGuest || (access.owners ?? access.delegation?.folders) !== undefined;
  const code = groupReplicas(
    isOnlyFolders ? [] : listed.filter((source) => source.isCode && isAmong(source)),
  );

  const placements = new Map(
    listed.flatMap((source) => (source.isCode ? [] : [[source.agent, source.placement]])),
  );
  const place = <One extends { readonly agent: Did }>(source: One) => ({
    ...source,
    placement: placements.get(source.agent),
  });
  const sources: Source[] = [...owners.filter(isAmong).map(place), ...code.sources];
  const unanswered: Unanswered[] = [...offline.filter(isAmong).map(place), ...code.unanswered];
  return { sources, unanswered, gap, copyCount };
}

const audienceOf = ({ tags }: ListedSource) => readAudienceTags(tags).audience?.join();

/** Sources in code with one name are replicas, unless each machine has its own data. */
function groupReplicas(listed: readonly ListedSource[]) {
  const sources: CodeSource[] = [];
  const unanswered: Unanswered[] = [];
  const keyOf = ({ capability, tags, placement }: ListedSource) =>
    tags.includes(sourceSkill.perMachineTag) ? `${capability} ${placement.machine.node}` : capability;

  for (const [id, all] of Map.groupBy(listed, keyOf)) {
    const online = all.filter(({ isOnline }) => isOnline);
    const { agent, capability: skill, placement } = online[0] ?? all[0]!;
    const { name } = placement;
    if (online.length === 0) {
      unanswered.push({ agent, name, placement, reason: placement.machine.absence ?? 'it is offline' });
    } else if (online.some(({ tags }) => tags.includes(restrictedTag))) {
      unanswered.push({
        agent,
        name,
        placement,
        reason: 'its audience must come from "ampmesh add --with"',
      });
    } else {
      const guarantees = operationTags.filter((tag) =>
        online.some((source) => source.guarantees.includes(tag)),
      );
      // An open namesake must not stand in for a private source.
      const audience = online.map(audienceOf).find(Boolean);
      const replicas = online
        .filter((source) => audienceOf(source) === audience)
        .map((source) => ({ did: source.agent, name: placement.source }));
      sources.push({
        id,
        name,
        skill,
        placement,
        replicas,
        hasRecords: true,
        guarantees,
        ...(audience && { isRestricted: true }),
      });
    }
  }
  return { sources, unanswered };
}
