/** Answers the query `machines` with the filter `members`, which includes the machines that share nothing. */
import type { NodeId } from '../../../protocol/brand.ts';
import type { MachinesExplain, MemberMachine } from '../../../protocol/machines/index.ts';
import { otherNodes } from '../tokens/index.ts';
import type { RosterComponents } from './roster-components.ts';
import type { RosterService } from './roster-service.ts';

const membersMax = 2_000;

export function listMembers(parts: RosterComponents & { readonly roster: RosterService }) {
  const { core, roster, capabilities } = parts;
  const { admissions } = parts.tokens;
  const recorded = admissions.list().flatMap(({ node }) => (node === otherNodes ? [] : [node as NodeId]));
  const known = new Set([
    ...roster.listWatched(),
    ...core.transport.peers(),
    ...roster.entries.keys(),
    ...recorded,
  ]);
  const nodes = [...known].filter((node) => node === core.self || admissions.admits(node));

  const items = nodes.slice(0, membersMax).map((node): MemberMachine => {
    const { name = node, labels } = roster.describe(node);
    const isDescribed = node === core.self || roster.entries.has(node);
    return { node, name, labels, isDescribed, isServeOnly: core.servers.has(node) };
  });
  const mayLack = nodes.length > membersMax || (capabilities.isDhtNeeded && admissions.admits(otherNodes));
  return { items, explain: { members: mayLack ? 'known' : 'all' } satisfies MachinesExplain };
}
