/** One agent: its skills with a form that calls them, its latest work with the errors, and its replicas. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type {
  AgentDetail,
  AgentWork,
  ShownAgent,
  ShownAgents,
  ShownNow,
} from '../../../server/web-api/browser/api-types.ts';
import { listJobs } from '../jobs-view.ts';
import { hasSpent, inPercent, numberText, spentText } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { pageHead } from '../parts/page-parts.ts';
import { badge, card, div, failure, li, loading, para, small, span, ul } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import { agentPlace, isOnline, nameMachine, stateBadge } from './agent-list.ts';
import { CallCard } from './call-card.ts';
import { Deployments } from './deployments.ts';
import { SkillRecords } from './skill-records.ts';
import { TrackRecords } from './track-records.ts';
import { WorkCard } from './work-card.ts';

interface AgentProps {
  readonly now: ShownNow;
  /** A name, or the DID of a replica. */
  readonly id: string;
  readonly query: URLSearchParams;
}

export function AgentPage({ now, id, query }: AgentProps) {
  const all = useNode<ShownAgents>('page/agents');
  const agents = all.value?.agents ?? [];
  const name = agents.find((agent) => [agent.group, agent.did, agent.name].includes(id))?.group ?? id;
  const path = all.value && `page/${agentPlace(name)}`;
  const { value: detail, error = all.error } = useNode<AgentDetail>(path);
  const work = useNode<AgentWork>(path && `${path}/work`);
  const [openedAtFailures] = useState(query.has('failed'));
  if (detail === undefined) return loading(error);

  const replicas = agents.filter(({ group }) => group === name);
  const callable = detail.skills.flatMap((skill) => skill.name ?? []);
  const chosen =
    callable.find((candidate) => candidate === (query.get('skill') ?? query.get('failed'))) ?? callable[0];
  const isShared = agents.some(
    (agent) => agent.group !== name && agent.skills.some((skill) => skill.name === chosen),
  );
  const facts =
    replicas.length === 0
      ? 'This node no longer knows this agent.'
      : [stateBadge(replicas), detail.rankFactor < 1 && badge('warning', 'Drift detected')];

  const drawSkill = (skill: AgentDetail['skills'][number]) =>
    li(
      '',
      skill.name && span('skill', skill.name),
      div('said', skill.text),
      small(describeRecord(skill, work.value?.counts)),
    );

  const workCard = h(WorkCard, {
    key: 'work',
    now,
    work,
    skill: query.get('failed'),
    place: agentPlace(name),
  });
  const callCard =
    chosen && h(CallCard, { key: 'call', now, agent: name, skill: chosen, skills: callable, isShared });
  return [
    pageHead(name, { parent: ['agents', 'Agents'], facts }),
    failure(error),
    div(
      'split',
      div(
        'stack',
        // The list grows, and must not move the form under the pointer. A link to the failures needs it first.
        openedAtFailures ? [workCard, callCard] : [callCard, workCard],
        detail.jobs.length > 0 && card('Recent jobs', listJobs(detail.jobs)),
        h(SkillRecords, { agentName: name, mayReset: now.me.may.includes('operate') }),
        h(TrackRecords, { dids: replicas.map(({ did }) => did) }),
      ),
      div(
        'stack',
        card(
          'Skills',
          detail.skills.length === 0 && para('quiet', 'This agent announces no skills.'),
          ul('list', detail.skills.map(drawSkill)),
        ),
        replicas.length > 0 && h(ReplicasCard, { now, replicas }),
        h(Deployments, { name }),
      ),
    ),
  ];
}

function describeRecord({ name, models }: AgentDetail['skills'][number], counts: AgentWork['counts']) {
  const own = counts?.filter(({ skill }) => skill === (name ?? 'tasks')) ?? [];
  const sum = (what: 'done' | 'failed') => own.reduce((total, entry) => total + entry[what], 0);
  return [
    own.length > 0 && `${numberText(sum('done'))} done, ${numberText(sum('failed'))} failed`,
    models.length > 0 && `with ${models.join(', ')}`,
  ]
    .filter(Boolean)
    .join(' · ');
}

function ReplicasCard({
  now,
  replicas,
}: {
  readonly now: ShownNow;
  readonly replicas: readonly ShownAgent[];
}) {
  const [shown, more] = useFirst(
    replicas.toSorted((a, b) => Number(isOnline(b)) - Number(isOnline(a))),
    10,
  );
  const rows = shown.map((replica) => {
    const { did, name, node, version, spent } = replica;
    return li(
      { key: did },
      div('row', span('grow', `${name} on ${nameMachine(now, node)}`), stateBadge([replica])),
      version &&
        div('', small(`Version ${version.name}, with ${inPercent(version.trafficShare)} of the searches`)),
      hasSpent(spent) && div('', small(`Since this node started: ${spentText(spent)}`)),
      div({ class: 'cut', title: did }, small(did)),
    );
  });
  return card('Replicas', ul('list', rows), more);
}
