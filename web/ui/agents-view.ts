/** Agents: all in a list, and one with its skills, record, costs and versions. */
import { h } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { compareText } from '../../protocol/bytes.ts';
import type {
  AgentDetail,
  ShownAgent,
  ShownAgents,
  ShownNow,
} from '../../server/web-api/browser/api-types.ts';
import { Deployments } from './deployments.ts';
import { FolderCard } from './folder-card.ts';
import { drawSpent, listJobs } from './jobs-view.ts';
import { costText, counted, hasSpent, inPercent, usageText } from './parts/format.ts';
import { usePolled } from './parts/node-calls.ts';
import { badge, card, div, h1, labelled, loading, pageLink, para, rowsTable, small } from './parts/tags.ts';
import { useFirst } from './parts/widgets.ts';
import { Proof } from './proof.ts';
import { SkillRecords } from './skill-records.ts';
import { TrackRecords } from './track-records.ts';

const loadBadge = ({ load }: ShownAgent) =>
  load === undefined
    ? badge('plain', 'Away')
    : load > 0
      ? badge('busy', `Load ${inPercent(load)}`)
      : badge('good', 'Online');
const versionText = ({ version }: ShownAgent) =>
  version && `version ${version.name}, ${inPercent(version.trafficShare)} of searches`;
const nodeText = ({ nodes }: ShownNow, did: string) => {
  const node = nodes.find((one) => one.did === did);
  return `${node?.name ?? `…${did.slice(-8)}`}${node?.isUp === false ? ' (unreachable)' : ''}`;
};

function countText(agents: readonly ShownAgent[]): string {
  const awayCount = agents.filter(({ load }) => load === undefined).length;
  const online = counted(agents.length - awayCount, 'agent');
  return awayCount === 0 ? online : `${online} online, ${awayCount} away`;
}

export function AgentsView({ now, node }: { readonly now: ShownNow; readonly node: string | null }) {
  const { value, error } = usePolled<ShownAgents>('page/agents', 3_000);
  const [sought, setSought] = useState('');
  const fitting = useMemo(
    () =>
      (value?.agents ?? [])
        .filter(
          (one) =>
            (node ?? one.node) === one.node &&
            `${one.name} ${one.skill ?? ''} ${nodeText(now, one.node)}`.toLowerCase().includes(sought),
        )
        // Every past `ampmesh ask` has left one of these.
        .filter((one) => one.name !== 'asker' || one.load !== undefined)
        .sort(
          (a, b) =>
            Number(a.load === undefined) - Number(b.load === undefined) || compareText(a.name, b.name),
        ),
    [value, node, sought],
  );
  const [shown, more] = useFirst(fitting, 25);
  const onInput = ({ currentTarget }: { currentTarget: HTMLInputElement }) =>
    setSought(currentTarget.value.trim().toLowerCase());
  const rows = shown.map((one) => [
    [pageLink(`agents/${one.did}`, one.name), small(one.isPerson ? 'a person' : versionText(one))],
    loadBadge(one),
    nodeText(now, one.node),
    one.skill,
    drawSpent(one.spent),
  ]);
  return [
    div(
      '',
      node !== null && pageLink('agents', '← All agents'),
      h1('', node === null ? 'Agents' : `Agents at ${nodeText(now, node)}`),
    ),
    card(
      countText(fitting),
      labelled('Filter by name, skill or node', { type: 'search', onInput }),
      value === undefined
        ? loading(error)
        : rows.length > 0 && rowsTable(['Agent', 'State', 'Node', 'Skill', 'LLM cost on this node'], rows),
      more,
    ),
    node === null && h(Deployments, {}),
    node === null && h(SkillRecords, { mayReset: now.me.may.includes('operate') }),
    node === null && h(Proof, {}),
    node === null && h(TrackRecords, { did: undefined }),
    node === null && now.me.may.includes('operate') && h(FolderCard, null),
  ];
}

export function AgentView({ now, did }: { readonly now: ShownNow; readonly did: string }) {
  const all = usePolled<ShownAgents>('page/agents', 3_000);
  const { value: detail, error } = usePolled<AgentDetail>(`page/agents/${did}`, 3_000);
  if (all.value === undefined || detail === undefined) return loading(error ?? all.error);
  const agent = all.value.agents.find((one) => one.did === did);
  if (agent === undefined) return h1('', 'This node no longer knows this agent.');
  const kindOf = ({ name }: ShownAgent) => name.replace(/-\d+$/, '');
  const versions = all.value.agents.filter(
    (one) => one.version !== undefined && kindOf(one) === kindOf(agent),
  );
  const skills = detail.skills.map(({ text, models, record }) => [
    [text, small(models.length > 0 && `with ${models.join(', ')}`)],
    record.raterCount === 0
      ? 'not rated yet'
      : [`${inPercent(record.mean)} good`, small(`by ${counted(record.raterCount, 'requester')}`)],
  ]);
  const costs = Object.entries({
    'in the jobs that this node knows': agent.spent,
    'in all its work since this node started': detail.modelUse,
  }).flatMap(([where, spent]) =>
    hasSpent(spent) ? [div('big', costText(spent.cost)), small(`${usageText(spent)} ${where}`)] : [],
  );
  return [
    div(
      '',
      pageLink('agents', '← Agents'),
      h1('', agent.name),
      para(
        'row',
        loadBadge(agent),
        detail.rankFactor < 1 && badge('warning', 'Drift detected'),
        small(`at ${nodeText(now, agent.node)} · ${did}`),
      ),
    ),
    div(
      'split',
      div(
        'stack',
        card(
          'Skills and track record',
          skills.length === 0
            ? para('quiet', 'This agent announces no skills.')
            : rowsTable(['Skill', 'Rating'], skills),
        ),
        h(SkillRecords, { agentName: agent.name, mayReset: now.me.may.includes('operate') }),
        h(TrackRecords, { did }),
        card('Recent jobs', listJobs(detail.jobs)),
      ),
      div(
        'stack',
        card('Model cost', costs.length === 0 ? para('quiet', 'None reported.') : costs),
        versions.length > 0 &&
          card(
            'Versions',
            versions.map((one) =>
              para('row', pageLink(`agents/${one.did}`, one.name), loadBadge(one), small(versionText(one))),
            ),
          ),
      ),
    ),
  ];
}
