/** Jobs in a list. */

import { h } from 'preact';
import type { Spent } from '../../node/observability/job-record.ts';
import type { ShownJob, ShownNow } from '../../server/web-api/browser/api-types.ts';
import { AskForm } from './ask-form.ts';
import { BoardsCard } from './board-view.ts';
import { costText, durationText, hasSpent, momentText, shortly, usageText } from './parts/format.ts';
import { useNode } from './parts/node-data.ts';
import { pageHead, useFilter } from './parts/page-parts.ts';
import {
  badge,
  card,
  div,
  li,
  loading,
  pageLink,
  para,
  rowsTable,
  small,
  type Tone,
  ul,
} from './parts/tags.ts';
import { useFirst } from './parts/widgets.ts';
import { runTabs } from './runs/run-list.ts';
import { runPlace, useRuns } from './runs/run-parts.ts';
import { SwarmsCard } from './swarm/swarm-page.ts';
import { TeamworkCard } from './teamwork-card.ts';

const ends = new Map<string | undefined, readonly [Tone, string]>([
  [undefined, ['busy', 'Running']],
  ['complete', ['good', 'Complete']],
  ['incomplete', ['warning', 'Incomplete']],
  ['needs-input', ['warning', 'Needs your input']],
  ['deadline', ['warning', 'Timed out']],
  ['budget', ['warning', 'Budget spent']],
  ['asker', ['plain', 'Stopped']],
  ['moved', ['plain', 'Moved to another team']],
  ['no-team', ['fault', 'No team']],
  ['abandoned', ['fault', 'Requester left']],
]);

export const endBadge = (end: ShownJob['end']) =>
  badge(...(ends.get(end?.how) ?? (['plain', 'Ended'] as const)));
const drawSpent = (spent: Spent | undefined) =>
  hasSpent(spent) && [spent.cost > 0 && costText(spent.cost), small(usageText(spent))];
const waitsText = ({ waitsFor }: ShownJob) =>
  waitsFor.length > 0 && `held up by ${shortly(waitsFor.join(', '), 60)}`;

export function listJobs(jobs: readonly ShownJob[]) {
  const facts = (job: ShownJob) => [
    waitsText(job),
    job.isAskedHere && job.spent.cost > 0 && `model cost ${costText(job.spent.cost)}`,
    momentText(job.at),
  ];
  return ul(
    'list',
    jobs.map((job) =>
      li(
        { key: job.id },
        pageLink(`jobs/${job.id}`, shortly(job.query, 110)),
        div('row', endBadge(job.end), small(facts(job).filter(Boolean).join(' · '))),
      ),
    ),
  );
}

export function JobsView({ now }: { readonly now: ShownNow }) {
  const { value: jobs, error } = useNode<readonly ShownJob[]>('page/jobs');
  const [matches, filterBox] = useFilter('Filter by text, requester or state');
  const fits = ({ id, query, askerName, detached = '', end }: ShownJob) =>
    matches(`${id} ${detached} ${query} ${askerName} ${ends.get(end?.how)?.[1]}`);
  const [shown, more] = useFirst(jobs?.filter(fits) ?? [], 25);
  const rows = shown.map((job) => [
    [
      pageLink(`jobs/${job.id}`, job.query),
      job.detached && small('One team of ', pageLink(runPlace(job.detached), 'a detached job')),
    ],
    [endBadge(job.end), small(waitsText(job))],
    [momentText(job.at), small(job.askerName && `by ${job.askerName}`)],
    durationText((job.end?.at ?? now.nowMs) - job.at),
    job.isAskedHere ? drawSpent(job.spent) : small('shown on the requester’s node'),
  ]);

  function drawList() {
    if (jobs === undefined) return loading(error);
    if (jobs.length === 0) return para('quiet', 'No questions yet. Ask one above, or with “ampmesh ask”.');
    if (rows.length === 0) return para('quiet', 'No question matches the filter.');
    return rowsTable(['Question', 'State', 'Asked', 'Time', 'Model cost'], rows);
  }

  return [
    pageHead('Runs', { tools: filterBox }),
    runTabs(undefined, useRuns(now).value),
    card('Ask the mesh', h(AskForm, null)),
    h(TeamworkCard, null),
    h(SwarmsCard, null),
    now.me.may.includes('join') && h(BoardsCard, null),
    card('Asked or worked on at this node', drawList(), more),
  ];
}
