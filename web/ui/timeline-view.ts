/** The page Timeline: a card for each goal and what followed it, the latest first, beside the machines and agents. */

import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { TimelineEntry } from '../../protocol/timeline/index.ts';
import type { ShownAgents, ShownNow, ShownTimeline } from '../../server/web-api/browser/api-types.ts';
import { useNames } from './claims.ts';
import { drawMesh } from './mesh-picture.ts';
import { saveAs } from './parts/agent-files.ts';
import { momentText } from './parts/format.ts';
import { callNode } from './parts/node-calls.ts';
import { useNode } from './parts/node-data.ts';
import {
  badge,
  button,
  card,
  checkable,
  div,
  failure,
  h1,
  li,
  loading,
  pageLink,
  para,
  small,
  span,
  strong,
  type Tone,
  tag,
} from './parts/tags.ts';
import { useVisitState } from './parts/use-visit-state.ts';
import { AtWidth } from './parts/widgets.ts';
import { ValuesTable } from './values-table.ts';

export const timelineStyle = `
@media (min-width: 70rem) { .split.with-timeline { grid-template-columns: minmax(0, 1fr) 18rem } }
.timeline { list-style: none; margin: 0; padding: 0 }
.timeline li { display: grid; grid-template-columns: auto 6.2rem minmax(0, 1fr); gap: .6rem; align-items: baseline; padding: .2rem 0 }
.timeline .badge { justify-self: start }
.timeline small { font-variant-numeric: tabular-nums }
.timeline .reason { display: block }
@media (max-width: 34rem) { .timeline li { gap: 0 .6rem } .timeline li > :last-child { grid-column: 1 / -1 } }
.certificate { margin-top: .6rem }
`;

const machineEntriesMax = 8;
/** A longer card, or a longer pause, starts a new card. */
const cardMax = { entries: 30, pauseMs: 60_000 } as const;
const tones: { readonly [Kind in TimelineEntry['kind']]?: Tone } = {
  goal: 'busy',
  question: 'busy',
  award: 'good',
  outcome: 'good',
  machine: 'good',
  replacement: 'warning',
};

interface TimelineProps {
  readonly now: ShownNow;
  /** Shows only the card of this coalition or vote. */
  readonly topic: string | undefined;
}

export function TimelineView({ now: { nodes, node, me }, topic }: TimelineProps) {
  const nameOf = useNames();
  const { value: live, error } = useNode<ShownTimeline>('page/timeline');
  const { value: known = { agents: [], talk: [] } } = useNode<ShownAgents>('page/agents');
  const [paused, pause] = useState<ShownTimeline>();
  const [isFaultsOnly, setFaultsOnly] = useVisitState<boolean>('faultsOnly', false);
  const timeline = paused ?? live;
  if (timeline === undefined) return loading(error);

  const groups = groupEntries(timeline.entries)
    .filter((group) => topic === undefined || group.some((entry) => entry.topic === topic))
    .filter((group) => !isFaultsOnly || group.some(isTrouble));
  const machines = timeline.entries.filter(({ kind }) => kind === 'machine').slice(-machineEntriesMax);
  const onChange = () => setFaultsOnly(!isFaultsOnly);
  return [
    div(
      'row',
      h1('grow', 'Timeline'),
      checkable('Only failures', { type: 'checkbox', checked: isFaultsOnly, onChange }),
      button(paused ? 'Resume' : 'Pause', () => pause(paused ? undefined : live)),
    ),
    para(
      'quiet',
      `As seen by ${node}, the latest card first. Coalitions and votes appear only on the nodes whose agents take part, so open this page on the node of the agent that starts them. A bid’s score weighs its confidence by the bidder’s reputation and past results.`,
      !me.may.includes('operate') && ' Only an operator sees the work and votes of others.',
    ),
    div(
      'split with-timeline',
      div(
        'stack',
        topic !== undefined && pageLink('timeline', 'Show the whole timeline'),
        groups.length === 0 && para('', explainEmpty(topic, isFaultsOnly)),
        groups.reverse().map((group) => drawCard(group, timeline)),
        topic === undefined && h(ValuesTable, { nameOf, isBrief: true }),
        timeline.isCut && para('quiet', '“ampmesh events” prints the earlier entries.'),
      ),
      card(
        'Machines and agents',
        h(AtWidth, { draw: (width) => drawMesh(nodes, { ...known, talk: [] }, width) }),
        machines.reverse().map((entry) => para('', small(momentText(entry.atMs)), ' ', drawSentence(entry))),
      ),
    ),
  ];
}

function explainEmpty(topic: string | undefined, isFaultsOnly: boolean): string {
  if (isFaultsOnly) return 'No card has a failure. Failed calls and batches are under Overview and Runs.';
  if (topic !== undefined) return 'This card is not among the latest entries.';
  return 'Nothing yet. Failed calls and batches are under Overview and Runs. Bids and awards appear on the node of the agent that calls for bids.';
}

const isTrouble = ({ kind, isFault }: TimelineEntry) => isFault === true || kind === 'replacement';

/** The entries of one coalition or vote stay together. Others, such as a machine's failure, join the latest card. */
function groupEntries(entries: readonly TimelineEntry[]): TimelineEntry[][] {
  const groups: TimelineEntry[][] = [];
  const byTopic = new Map<string | undefined, TimelineEntry[]>();

  for (const entry of entries) {
    if (!byTopic.has(entry.topic) && startsCard(entry, groups.at(-1))) groups.push([]);
    const group = byTopic.get(entry.topic) ?? groups.at(-1)!;
    group.push(entry);
    if (entry.topic !== undefined) byTopic.set(entry.topic, group);
  }
  return groups;
}

function startsCard({ kind, atMs }: TimelineEntry, latest: readonly TimelineEntry[] | undefined): boolean {
  if (latest === undefined || kind === 'goal') return true;
  if (kind === 'question' && latest.some((entry) => entry.kind === 'question')) return true;
  return latest.length >= cardMax.entries || atMs - latest.at(-1)!.atMs > cardMax.pauseMs;
}

function drawCard(entries: readonly TimelineEntry[], { certified, partialVotes }: ShownTimeline) {
  const partial = partialVotes.filter(({ id }) => entries.some(({ topic }) => topic === id));
  const votes = new Set(entries.flatMap(({ topic = '' }) => (certified.includes(topic) ? topic : [])));
  return div(
    entries.some(isTrouble) ? 'card warning' : 'card',
    drawEntries(entries),
    partial.map(({ seenCount, voterCount }) =>
      para(
        'quiet',
        `This node has seen the ballots of ${seenCount} of the ${voterCount} voters. The node of the agent that called the vote has all that were cast.`,
      ),
    ),
    [...votes].map((vote) => h(CertificateButton, { key: vote, vote })),
  );
}

function CertificateButton({ vote }: { readonly vote: string }) {
  const [error, setError] = useState<string>();
  const file = `certificate-${vote.slice(-8)}.json`;

  async function download(): Promise<void> {
    setError(undefined);
    saveAs(file, await (await callNode(`page/certificates/${vote}`)).text());
  }

  return div(
    'row certificate',
    button(
      'Download the certificate',
      () => void download().catch(({ message }: Error) => setError(message)),
    ),
    small(`“ampmesh certificate verify ${file}” checks it without a node.`),
    failure(error),
  );
}

function drawEntries(entries: readonly TimelineEntry[]) {
  const rows = entries.map((entry) => {
    const tone = entry.isFault ? 'fault' : (tones[entry.kind] ?? 'plain');
    return li('', small(momentText(entry.atMs)), badge(tone, entry.kind), drawSentence(entry));
  });
  return tag('ol')('timeline', rows);
}

function drawSentence({ kind, who, what, detail }: TimelineEntry) {
  const hasReason = kind === 'award' || kind === 'replacement';
  const more = hasReason ? span('reason', `Why: ${detail}`) : span('quiet', ` (${detail})`);
  return span('', strong(tag('bdi')('', who)), ' ', tag('bdi')('', what), detail && more);
}
