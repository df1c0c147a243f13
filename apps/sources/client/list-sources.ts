/** Finds the sources that a request may ask: the owners of folders and commands, and the sources in agents' code. */
import type { Agent, AttachedAgent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { isSameEnvironment } from '../../../protocol/environment.ts';
import { readAudienceTags, restrictedTag } from '../../../protocol/privacy/index.ts';
import { operationTags, sourceSkill } from '../../../protocol/sources/index.ts';
import type { Owner } from '../../documents/client/find-owners.ts';
import { listOwners, type SearchInit } from '../../documents/client/search-documents.ts';

export interface CodeSource {
  readonly name: string;
  readonly skill: string;
  readonly replicas: readonly { readonly did: Did; readonly name: string }[];
  readonly hasRecords: true;
  /** From `ampmesh add --with`. */
  readonly isRestricted?: boolean;
  /** They name the operations that it answers. */
  readonly guarantees: readonly string[];
}

export type Source = Owner | CodeSource;

export interface Unanswered {
  readonly agent?: Did;
  readonly name: string;
  readonly reason: string;
}

export type SourceAccess = Pick<
  SearchInit,
  'owners' | 'among' | 'own' | 'delegation' | 'directory' | 'signal' | 'label' | 'onPrivate'
>;

const listedMax = 1_000;
const beyondList = { name: 'Any further source', reason: `a node lists only ${listedMax} of each kind` };
/** Whether an agent is online changes without a notice from the node. */
const listAgeMsMax = 500;

/** @throws AmpError AMP-1502 if `access.owners` names an unknown owner */
export async function listSources(agent: Agent, access: SourceAccess, isGuest = false) {
  const isAmong = (did: Did) => access.among?.includes(did) ?? true;
  // A guest, and a request for certain folders, use nothing else.
  const isOnlyFolders = isGuest || (access.owners ?? access.delegation?.folders) !== undefined;
  const [{ owners, offline }, code] = await Promise.all([
    listOwners(agent, 'documents', access),
    isOnlyFolders ? undefined : listCodeSources(agent, isAmong),
  ]);

  const sources: Source[] = [...owners.filter((owner) => isAmong(owner.agent)), ...(code?.sources ?? [])];
  const unanswered: Unanswered[] = [
    ...offline.filter((owner) => isAmong(owner.agent)),
    ...(code?.unanswered ?? []),
    ...(owners.length >= listedMax ? [beyondList] : []),
  ];
  return { sources, unanswered };
}

async function listCodeSources(agent: Agent, isAmong: (did: Did) => boolean) {
  const { items, explain } = await agent.directory.read('agents', (query) => query('agents'), listAgeMsMax);
  const known = (items as readonly AttachedAgent[]).filter(
    ({ did, name, capabilities }) =>
      isSameEnvironment(agent, { name }) && capabilities.includes(sourceSkill.description) && isAmong(did),
  );
  if (known.length === 0 && explain?.knowsAll === true && items.length < listedMax) return undefined;

  const init = { limit: listedMax, similarityMin: 0, needs: { tags: [sourceSkill.tag] }, eachInstance: true };
  const hits = (await agent.discover(sourceSkill.description, init))
    .flatMap((part) => part.hits)
    .filter((hit) => isAmong(hit.agent));
  const sources: CodeSource[] = [];
  const unanswered: Unanswered[] = hits.length >= listedMax ? [beyondList] : [];

  for (const [skill, own] of Map.groupBy(hits, ({ capability }) => capability)) {
    const name = skill.slice(sourceSkill.prefix.length);
    const guarantees = operationTags.filter((tag) =>
      own.some(({ record }) => record.guarantees?.includes(tag)),
    );
    // Replicas have one audience, and an open namesake must not stand in for a private source.
    const audienceOf = ({ record }: (typeof own)[number]) => readAudienceTags(record.tags).audience?.join();
    const audience = own.map(audienceOf).find(Boolean);
    if (own.some(({ record }) => record.tags?.includes(restrictedTag)))
      unanswered.push({
        agent: own[0]!.agent,
        name,
        reason: 'its audience must come from "ampmesh add --with"',
      });
    else
      sources.push({
        name,
        skill,
        ...(audience !== undefined && { isRestricted: true }),
        replicas: own.filter((hit) => audienceOf(hit) === audience).map((hit) => ({ did: hit.agent, name })),
        hasRecords: true,
        guarantees,
      });
  }

  for (const [name, instances] of Map.groupBy(known, (one) => one.name))
    if (instances.every(({ isOnline }) => !isOnline))
      unanswered.push({ agent: instances[0]!.did, name, reason: 'it is offline' });
  return { sources, unanswered };
}
