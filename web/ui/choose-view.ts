/** The web UI's addresses: which view each shows, and the permission that it needs. */

import { type ComponentChildren, h } from 'preact';
import type { Right } from '../../node/permissions/index.ts';
import type { ShownNow } from '../../server/web-api/browser/api-types.ts';
import { AccessView } from './access-view.ts';
import { AgentList } from './agents/agent-list.ts';
import { AgentPage } from './agents/agent-page.ts';
import { OpenCalls } from './agents/open-calls.ts';
import { AssistantsView } from './assistants-view.ts';
import { BoardView } from './board-view.ts';
import { ChatView, NewChat } from './chat/chat-view.ts';
import { ClaimView } from './claim-view.ts';
import { CostsPage } from './costs/costs-page.ts';
import { ExplorePage } from './explore/explore-page.ts';
import { InboxView } from './inbox-view.ts';
import { JobPage } from './job/job-page.ts';
import { JobsView } from './jobs-view.ts';
import { MemoryPage } from './memory-view.ts';
import { ModelsPage } from './models/models-page.ts';
import { OverviewPage } from './overview/overview-page.ts';
import { ComparePage } from './runs/compare-page.ts';
import { RunList } from './runs/run-list.ts';
import { RunPage } from './runs/run-page.ts';
import { useRuns } from './runs/run-parts.ts';
import { listWaitingRuns, WaitingRuns } from './runs/waiting-runs.ts';
import { SharedView } from './shared-view.ts';
import { SwarmPage } from './swarm/swarm-page.ts';
import { TimelineView } from './timeline-view.ts';

export interface Place {
  readonly now: ShownNow;
  readonly id: string | undefined;
  readonly query: URLSearchParams;
}

interface Section {
  /** @default 'ask' */
  readonly right?: Right | 'none';
  /** The link of the sidebar that stands for it. @default its own */
  readonly under?: string;
  draw(place: Place): ComponentChildren;
}

const drawRuns = ({ now, id, query }: Place) =>
  id ? h(RunPage, { now, id, query }) : h(RunList, { now, query });

const sections: Readonly<Record<string, Section>> = {
  now: { right: 'none', draw: ({ now }) => h(OverviewPage, { now }) },
  runs: { draw: drawRuns },
  compare: { under: 'runs', draw: ({ now, query }) => h(ComparePage, { now, query }) },
  // Users have links to these two.
  flows: { under: 'runs', draw: drawRuns },
  calls: { under: 'runs', draw: drawRuns },
  jobs: { under: 'runs', draw: ({ now, id }) => (id ? h(JobPage, { now, id }) : h(JobsView, { now })) },
  swarms: { under: 'runs', draw: ({ now, id }) => (id ? h(SwarmPage, { now, id }) : h(JobsView, { now })) },
  boards: {
    right: 'join',
    under: 'runs',
    draw: ({ now, id, query }) =>
      id ? h(BoardView, { name: id, task: query.get('task') }) : h(JobsView, { now }),
  },
  agents: {
    draw: ({ now, id, query }) =>
      id ? h(AgentPage, { now, id, query }) : h(AgentList, { now, node: query.get('node') }),
  },
  timeline: { draw: ({ now, id }) => h(TimelineView, { now, topic: id }) },
  memory: { draw: drawKnowledge },
  models: { right: 'watch', draw: ({ query }) => h(ModelsPage, { query }) },
  costs: { draw: ({ now, query }) => h(CostsPage, { now, query }) },
  chat: { draw: ({ now, id }) => (id ? h(ChatView, { now, id }) : h(NewChat, { now })) },
  search: { draw: ({ now, query }) => h(ExplorePage, { query, me: now.me.did }) },
  shared: { draw: ({ now }) => h(SharedView, { now }) },
  inbox: { right: 'none', draw: ({ now }) => h(Inbox, { now }) },
  assistants: { draw: () => h(AssistantsView, {}) },
  access: { right: 'operate', draw: () => h(AccessView, {}) },
};

function Inbox({ now }: Pick<Place, 'now'>) {
  const runs = listWaitingRuns(useRuns(now).value ?? [], now);
  return h(InboxView, { now, runCount: runs.length }, h(WaitingRuns, { runs }), h(OpenCalls, { now }));
}

function drawKnowledge({ now, id: space = 'commons', query }: Place) {
  const claim = query.get('claim');
  return claim === null
    ? h(MemoryPage, { space, text: query.get('q') ?? '' })
    : h(ClaimView, { key: claim, space, id: claim, me: now.me.did });
}

export function mayOpen({ me }: ShownNow, name: string): boolean {
  if (!Object.hasOwn(sections, name)) return false;
  const { right = 'ask' } = sections[name]!;
  return right === 'none' || me.may.includes(right);
}

/** Unlike `decodeURIComponent`, it keeps a stray percent sign. */
const decode = (text: string) =>
  new URLSearchParams(`=${text.replaceAll(/[+&]/g, encodeURIComponent)}`).get('')!;

/**
 * Chooses the view for an address. If the address names no page that the user may open, the view is Overview, or
 * the chat for a user who may only ask.
 */
export function chooseView(now: ShownNow, address: string) {
  const [path = '', query] = address.split('?');
  const [named = '', given] = path.split('/').filter(Boolean);
  const first = now.me.may.includes('watch') || !now.me.may.includes('ask') ? 'now' : 'chat';
  const name = mayOpen(now, named) ? named : first;

  const id = name === named && given !== undefined ? decode(given) : undefined;
  const { under = name, draw } = sections[name]!;
  return { section: under, id, view: draw({ now, id, query: new URLSearchParams(query) }) };
}
