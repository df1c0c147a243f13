/** Names each source of the directory by its machine, and applies the selectors `on` and `owner`. */
import type { Agent, AttachedAgent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { Gap, SourceName, SourceScope } from '../../../protocol/sources/index.ts';
import { isOwnerNamed, matchesFilter } from '../../documents/client/index.ts';
import { listNames } from './describe-coverage.ts';
import { listSources, type Source, type SourceAccess } from './list-sources.ts';

export interface SelectedSource extends SourceName {
  /** It stays the same when the source restarts or is renamed. */
  readonly id: string;
  readonly address: Source;
}

export interface Selection {
  readonly sources: readonly SelectedSource[];
  /** The selected sources that cannot be asked. */
  readonly missing: readonly (Omit<SelectedSource, 'address'> & { readonly reason: string })[];
  /** Why the list itself may be incomplete. */
  readonly gaps: readonly Gap[];
}

const idChars = 8;
const listAgeMsMax = 500;
const partialList: Gap = {
  severity: 'unread',
  text: 'This node does not know every agent of the mesh, so further sources may exist.',
};

/** @throws AmpError AMP-1502 if a selector matches nothing */
export async function selectSources(
  agent: Agent,
  { on, owner }: SourceScope,
  access: SourceAccess,
): Promise<Selection> {
  const listed = await listSources(agent, access);
  const { explain } = await agent.directory.read('agents', (query) => query('agents'), listAgeMsMax);
  const didOf = (source: Source) => ('skill' in source ? source.replicas[0]!.did : source.agent);
  const dids = [...listed.sources.map(didOf), ...listed.unanswered.flatMap((one) => one.agent ?? [])];
  const names = nameAgents(dids.length === 0 ? [] : await agent.listAgents(dids));
  const nameOf = (did: string) => names.get(did) ?? { machine: 'unknown', source: did };

  const sources = listed.sources.map((address) => ({
    ...nameOf(didOf(address)),
    ...('skill' in address ? { id: address.skill, source: address.name } : { id: address.agent }),
    address,
  }));
  const missing = listed.unanswered.flatMap(({ agent: id, name, reason }) =>
    id === undefined ? [] : { ...nameOf(id), source: name, id, reason },
  );
  const unlisted = listed.unanswered
    .filter((one) => one.agent === undefined)
    .map(({ name, reason }): Gap => ({ severity: 'unread', text: `${name} was not asked: ${reason}.` }));

  const chosen = new Set(select(select([...sources, ...missing], 'machine', on), 'source', owner));
  return {
    sources: sources.filter((one) => chosen.has(one)).sort(byName),
    missing: missing.filter((one) => chosen.has(one)),
    gaps: explain?.knowsAll === false ? [partialList, ...unlisted] : unlisted,
  };
}

/** Nodes choose their own names, so two with the same name get the ends of their ids. */
function nameAgents(agents: readonly AttachedAgent[]): Map<string, SourceName> {
  const names = new Map<string, SourceName>();
  // The record of an offline agent may lack the name.
  const machines = new Map(agents.flatMap(({ node, machine }) => (machine ? [[node, machine]] : [])));
  for (const [machine, own] of Map.groupBy(agents, (one) => machines.get(one.node))) {
    const isUnique = machine !== undefined && own.every(({ node }) => node === own[0]!.node);
    for (const { did, name, node } of own)
      names.set(did, {
        machine: isUnique ? machine : `${machine ?? 'node'}/${node.slice(-idChars)}`,
        source: name,
      });
  }
  return names;
}

function select<One extends SourceName & { readonly id: string }>(
  all: readonly One[],
  field: keyof SourceName,
  selector: string | undefined,
): readonly One[] {
  if (selector === undefined) return all;

  const terms = all.some((one) => one[field] === selector) ? [selector] : selector.split(/\s*,\s*/);
  return terms.flatMap((term) => {
    const named = all.filter((one) =>
      field === 'source' ? isOwnerNamed({ agent: one.id, name: one.source }, term) : one.machine === term,
    );
    const isMatch = (one: One) => term !== '' && matchesFilter({ file: one[field] }, { path: term });
    const found = named.length > 0 ? named : all.filter(isMatch);
    if (found.length > 0) return found;

    const known =
      listNames(
        all.map((one) => one[field]),
        32,
      ) || 'none';
    throw new AmpError(
      'AMP-1502',
      `No ${field} that shares with you matches "${term}". There are: ${known}.`,
    );
  });
}

const byName = (a: SourceName, b: SourceName) =>
  a.machine.localeCompare(b.machine) || a.source.localeCompare(b.source);
