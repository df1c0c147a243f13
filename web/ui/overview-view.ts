/** The overview page: items that need attention, then the mesh and its work. */
import { h } from 'preact';
import { useMemo } from 'preact/hooks';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { Attention, ShownAgents, ShownNow } from '../../server/web-api/browser/api-types.ts';
import { CurveView, EventList } from '../widgets/index.ts';
import { AskForm } from './ask-form.ts';
import { listJobs } from './jobs-view.ts';
import { drawMesh } from './mesh-picture.ts';
import { counted, momentText, shortly } from './parts/format.ts';
import { usePolled } from './parts/node-calls.ts';
import { badge, button, card, div, h1, li, pageLink, para, small, strong, ul } from './parts/tags.ts';
import { AtWidth, useFirst } from './parts/widgets.ts';

export function NowView({ now }: { readonly now: ShownNow }) {
  const { nodes, rates, me } = now;
  const mayAsk = me.may.includes('ask');
  const { value: known } = usePolled<ShownAgents>(mayAsk ? 'page/agents' : undefined, 3_000);
  const picture = useMemo(
    () => h(AtWidth, { draw: (width) => drawMesh(nodes, known ?? { agents: [], talk: [] }, width) }),
    [known, JSON.stringify(nodes)],
  );
  const [attention, more] = useFirst(listAttention(now), 6);
  const figure = (name: string, value: string | number) => card(name, div('big', value));
  return [
    div(
      'row',
      h1('grow', 'Now'),
      mayAsk && button('Ask a question', () => document.querySelector('textarea')?.focus()),
    ),
    card(
      'Needs attention',
      attention.length === 0
        ? para('quiet', 'Nothing needs your attention.')
        : ul('list', attention.map(drawAttention)),
      more,
    ),
    div(
      'tiles figures',
      figure(
        'Nodes reachable',
        nodes.length === 0 ? '–' : `${nodes.filter(({ isUp }) => isUp).length} of ${nodes.length}`,
      ),
      figure('Agents online', known?.agents.filter(({ load }) => load !== undefined).length ?? '–'),
      figure('Jobs running', mayAsk ? now.runningCount : '–'),
      figure('Waiting for you', now.waitingCount),
    ),
    div(
      'split',
      div(
        'stack',
        nodes.length > 0 && card('The mesh', picture),
        mayAsk && card('Ask the mesh', h(AskForm, null)),
      ),
      div(
        'stack',
        mayAsk && card('Latest jobs', listJobs(now.jobs)),
        card(
          'At this node',
          rates.length > 1 &&
            h(CurveView, {
              name: 'Messages per second',
              points: rates.map((value, atMs) => ({ atMs, value })),
              lengthMs: rates.length - 1,
              atMs: rates.length - 1,
              format: String,
            }),
          h(EventList, {
            events: now.events.map(({ atMs, text }) => ({ atMs, text: printableLine(text) })),
            formatTime: momentText,
          }),
          mayAsk && para('', pageLink('timeline', 'Open the timeline')),
        ),
      ),
    ),
  ];
}

function listAttention({ attention, approvals, inbox, waitingCount }: ShownNow): readonly Attention[] {
  if (waitingCount === 0) return attention;
  const what = `${counted(waitingCount, inbox.length === 0 ? 'approval' : 'request')} waiting for you`;
  const waiting = {
    level: 'warning',
    what,
    todo: shortly(approvals[0]?.question ?? inbox[0]?.text ?? '', 200),
    to: 'inbox',
  } as const;
  return attention.toSpliced(attention.filter(({ level }) => level === 'fault').length, 0, waiting);
}

function drawAttention({ level, what, todo, to }: Attention) {
  return li(
    'alert',
    badge(level, level === 'fault' ? 'Fault' : 'Notice'),
    strong(to === undefined ? what : pageLink(to, what)),
    small(todo),
  );
}
