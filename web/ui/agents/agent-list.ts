/** All agents, each in one row with its replicas. */
import { h } from 'preact';
import { useMemo } from 'preact/hooks';
import { compareText } from '../../../protocol/bytes.ts';
import type {
  MeshHealth,
  ShownAgent,
  ShownAgents,
  ShownNow,
} from '../../../server/web-api/browser/api-types.ts';
import { counted, inPercent, shortly } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { command, emptyState, pageHead, useFilter } from '../parts/page-parts.ts';
import { badge, card, div, failure, loading, pageLink, para, rowsTable, small, span } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import { Deployments } from './deployments.ts';
import { FolderCard } from './folder-card.ts';
import { Proof } from './proof.ts';
import { SkillRecords } from './skill-records.ts';
import { TrackRecords } from './track-records.ts';

const namedMax = { skills: 6, machines: 3 } as const;

export const agentPlace = (name: string) => `agents/${encodeURIComponent(name)}`;
export const isOnline = ({ load }: ShownAgent) => load !== undefined;

export function stateBadge(replicas: readonly ShownAgent[]) {
  const load = Math.max(...replicas.map((replica) => replica.load ?? -1));
  if (load < 0) return badge('plain', 'Away');
  return load > 0 ? badge('busy', `Load ${inPercent(load)}`) : badge('good', 'Online');
}

export function nameMachine({ nodes }: ShownNow, did: string): string {
  const node = nodes.find((shownNode) => shownNode.did === did);
  return `${node?.name ?? `…${did.slice(-8)}`}${node?.isUp === false ? ' (unreachable)' : ''}`;
}

/** The agents that offer something, grouped by name, with the groups that are online first. */
export function groupAgents(agents: readonly ShownAgent[]): [string, ShownAgent[]][] {
  const own = agents.filter(({ isClient, skills }) => !isClient && skills.length > 0);
  return [...Map.groupBy(own, ({ group }) => group)].sort(
    ([a, aAll], [b, bAll]) => Number(bAll.some(isOnline)) - Number(aAll.some(isOnline)) || compareText(a, b),
  );
}

/** The failing skills and faults of all machines. They need the permission `watch`. */
export function useHealth({ me }: ShownNow) {
  return useNode<MeshHealth>(me.may.includes('watch') ? 'page/health' : undefined);
}

export function AgentList({ now, node }: { readonly now: ShownNow; readonly node: string | null }) {
  const { value, error } = useNode<ShownAgents>('page/agents');
  const failing = new Set(
    useHealth(now).value?.failing.flatMap((skill) => (skill.hasRecovered ? [] : skill.agent)),
  );
  const [fits, filterBox] = useFilter('Filter by name, skill or machine');
  const here = useMemo(
    () => value?.agents.filter((agent) => (node ?? agent.node) === agent.node) ?? [],
    [value, node],
  );
  const agentGroups = useMemo(() => groupAgents(here), [here]);

  const describe = ({ name, group, node: did, skills }: ShownAgent) =>
    [group, name, nameMachine(now, did), ...skills.flatMap((skill) => [skill.name, skill.text])].join('\n');
  const fitting = agentGroups.filter(([, replicas]) => replicas.some((replica) => fits(describe(replica))));
  const [shown, more] = useFirst(fitting, 25);
  const rows = shown.map(([name, replicas]) => [
    [pageLink(agentPlace(name), name), replicas[0]!.isPerson && small('a person')],
    div('row', stateBadge(replicas), failing.has(name) && badge('fault', 'Failing')),
    drawSkills(replicas),
    drawMachines(now, replicas),
  ]);

  const awayCount = fitting.filter(([, replicas]) => !replicas.some(isOnline)).length;
  const online = counted(fitting.length - awayCount, 'agent');
  const mayOperate = now.me.may.includes('operate');
  return [
    pageHead(node === null ? 'Agents' : `Agents at ${nameMachine(now, node)}`, {
      parent: node !== null && ['agents', 'All agents'],
      tools: filterBox,
    }),
    value === undefined ? loading(error) : failure(error),
    value &&
      card(
        awayCount === 0 ? online : `${online} online, ${awayCount} away`,
        agentGroups.length === 0 &&
          emptyState(
            'agents',
            'No agent runs here yet',
            'Write one, and run it:',
            command('ampmesh agent new writer\nampmesh add writer.yaml'),
          ),
        agentGroups.length > 0 && rows.length === 0 && para('quiet', 'No agent matches the filter.'),
        rows.length > 0 && rowsTable(['Agent', 'State', 'Skills', 'Machines'], rows),
        more,
      ),
    h(OtherAgents, { agents: here.filter((agent) => fits(describe(agent))) }),
    node === null && [
      h(Deployments, { name: undefined }),
      h(SkillRecords, { mayReset: mayOperate }),
      h(Proof, {}),
      h(TrackRecords, { dids: undefined }),
      mayOperate && h(FolderCard, null),
    ],
  ];
}

/** Such as a program that only calls or votes, and a person in the web UI. */
function OtherAgents({ agents }: { readonly agents: readonly ShownAgent[] }) {
  const others = agents.filter(
    (agent) => isOnline(agent) && !agent.isClient && !agent.isShare && agent.skills.length === 0,
  );
  const [names, more] = useFirst([...new Set(others.map(({ group }) => group))].sort(compareText), 50);
  const links = names.map((name) => pageLink(agentPlace(name), name));
  return names.length > 0 && card('Programs and people without skills', div('row names', links), more);
}

function drawSkills(replicas: readonly ShownAgent[]) {
  const skills = [
    ...new Map(
      replicas.flatMap((replica) => replica.skills).map((skill) => [skill.name ?? skill.text, skill]),
    ).values(),
  ];
  const restCount = skills.length - namedMax.skills;
  return div(
    'row',
    skills
      .slice(0, namedMax.skills)
      .map(({ name, text }) =>
        name ? span({ class: 'skill', title: text }, name) : span('', shortly(text, 120)),
      ),
    restCount > 0 && small(`and ${restCount} more`),
  );
}

function drawMachines(now: ShownNow, replicas: readonly ShownAgent[]) {
  const online = replicas.filter(isOnline);
  const names = [
    ...new Set((online.length > 0 ? online : replicas).map(({ node }) => nameMachine(now, node))),
  ].sort();
  return [
    names.length > namedMax.machines ? counted(names.length, 'machine') : names.join(', '),
    online.length > 1 && small(counted(online.length, 'replica')),
  ];
}
