/** Overview: what needs a person, and then the mesh and its work. */

import { h } from 'preact';
import { useMemo } from 'preact/hooks';
import { printableLine } from '../../../protocol/formatting/printable.ts';
import type { ShownAgents, ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { ListedRun } from '../../../server/web-api/browser/run-types.ts';
import { CurveView, EventList } from '../../widgets/index.ts';
import { groupAgents, isOnline, useHealth } from '../agents/agent-list.ts';
import { toDay, useUsage } from '../costs/budgets.ts';
import { sumUsage } from '../costs/costs-page.ts';
import { listJobs } from '../jobs-view.ts';
import { drawMesh } from '../mesh-picture.ts';
import { counted, momentText, moneyText, shortly } from '../parts/format.ts';
import { icon } from '../parts/icons.ts';
import { useNode } from '../parts/node-data.ts';
import { errorText, figure, pageHead } from '../parts/page-parts.ts';
import {
  badge,
  button,
  card,
  div,
  li,
  loading,
  pageLink,
  para,
  small,
  span,
  strong,
  ul,
} from '../parts/tags.ts';
import { AtWidth, useFirst } from '../parts/widgets.ts';
import { drawProgress, isOpen, kindNames, runBadge, runPlace, titleOf, useRuns } from '../runs/run-parts.ts';
import { listEndingBudgets, listTroubledRuns, listUnhealthy, listWaiting, type Notice } from './attention.ts';
import { NextSteps } from './next-steps.ts';
import { useDismissed } from './use-dismissed.ts';

const runsShownMax = 5;

export function OverviewPage({ now }: { readonly now: ShownNow }) {
  const { nodes, me } = now;
  const mayAsk = me.may.includes('ask');
  const known = useNode<ShownAgents>(mayAsk ? 'page/agents' : undefined).value;
  const health = useHealth(now);
  const runs = useRuns(now);
  const budgets = useUsage(mayAsk ? 'by=server,person' : undefined);
  const today = useUsage(mayAsk ? `since=${toDay(now.nowMs)}&by=day` : undefined).value;
  const picture = useMemo(
    () => h(AtWidth, { draw: (width) => drawMesh(nodes, known ?? { agents: [], talk: [] }, width) }),
    [known, JSON.stringify(nodes)],
  );

  // "Nothing needs your attention" must rest on all of these.
  const sources = { ...(me.may.includes('watch') && { agents: health }), ...(mayAsk && { runs, budgets }) };
  const isComplete = Object.values(sources).every(({ value }) => value !== undefined);
  const unread = Object.entries(sources).flatMap(([name, { error }]): Notice | [] =>
    error === undefined ? [] : { level: 'warning', what: `The ${name} cannot be checked`, todo: error },
  );
  const { dismissed, dismiss } = useDismissed();
  const found: Notice[] = [
    ...listWaiting(now),
    ...(health.value ? listUnhealthy(health.value) : []),
    ...listTroubledRuns(runs.value ?? [], now),
    ...(budgets.value ? listEndingBudgets(budgets.value) : []),
    ...now.attention,
    ...unread,
  ];
  const notices = found
    .filter(({ event }) => !dismissed.has(event))
    .sort((a, b) => Number(b.level === 'fault') - Number(a.level === 'fault'));
  const [shown, more] = useFirst(notices, 8);

  const agents = groupAgents(known?.agents ?? []);
  // A shared folder or model is an agent too, but not one that the user has written.
  const hasAgents = agents.some(([, [first]]) => !first!.isShare && !first!.isPerson);
  const spent = today && sumUsage(today.usage);
  return [
    pageHead('Overview'),
    card(
      'Needs attention',
      ul(
        'list',
        shown.map((notice) => drawNotice(notice, dismiss)),
      ),
      notices.length === 0 &&
        (isComplete ? para('all-clear', icon('check'), 'Nothing needs your attention.') : loading(undefined)),
      more,
    ),
    known && !hasAgents && me.may.includes('operate') && h(NextSteps, { now }),
    div(
      'tiles figures',
      figure(
        'Machines reachable',
        nodes.length === 0 ? '–' : `${nodes.filter(({ isUp }) => isUp).length} of ${nodes.length}`,
      ),
      mayAsk && [
        figure(
          'Agents online',
          known ? agents.filter(([, replicas]) => replicas.some(isOnline)).length : '–',
          'that offer skills',
          'agents',
        ),
        figure(
          'Open runs',
          runs.value?.filter(isOpen).length ?? '–',
          now.runningCount > 0 && `and ${counted(now.runningCount, 'job')} at this node`,
          'runs?show=open',
        ),
        figure(
          'Cost today',
          spent ? moneyText(spent.cost) : '–',
          spent && counted(spent.tokens, 'token'),
          'costs',
        ),
      ],
    ),
    div(
      'split',
      div('stack', nodes.length > 0 && card('The mesh', picture), drawActivity(now)),
      mayAsk &&
        div(
          'stack',
          card(
            'Latest runs',
            runs.value?.length === 0 && para('quiet', 'No runs yet.'),
            ul('list', runs.value?.slice(0, runsShownMax).map(drawRun)),
          ),
          now.jobs.length > 0 && card('Latest jobs', listJobs(now.jobs)),
        ),
    ),
  ];
}

function drawNotice({ level, what, todo, to, error, event }: Notice, dismiss: (event: string) => void) {
  return li(
    { key: `${what}\n${to ?? todo}`, class: 'alert' },
    badge(level, level === 'fault' ? 'Fault' : 'Notice'),
    strong(to === undefined ? what : pageLink(to, what)),
    small(todo),
    error && errorText(shortly(error, 300)),
    event && button('Dismiss', () => dismiss(event), 'slight'),
  );
}

function drawRun(run: ListedRun) {
  return li(
    { key: run.id },
    div('row', span('grow', pageLink(runPlace(run.id), shortly(titleOf(run), 80))), runBadge(run)),
    run.counts && drawProgress(run.counts),
    small(`${kindNames[run.kind]} · ${momentText(run.startedAt)}`),
  );
}

function drawActivity({ rates, events, me }: ShownNow) {
  const lengthMs = rates.length - 1;
  const points = rates.map((value, atMs) => ({ atMs, value }));
  return card(
    'At this node',
    rates.length > 1 &&
      h(CurveView, { name: 'Messages per second', points, lengthMs, atMs: lengthMs, format: String }),
    h(EventList, {
      events: events.map(({ atMs, text }) => ({ atMs, text: printableLine(text) })),
      formatTime: momentText,
    }),
    me.may.includes('ask') && para('', pageLink('timeline', 'Open the timeline')),
  );
}
