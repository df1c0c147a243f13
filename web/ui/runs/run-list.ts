/** Batches, durable calls, workflow runs, detached jobs and schedules in one list. */
import type { RunSummary } from '../../../apps/runs/index.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { momentText, shortly } from '../parts/format.ts';
import { command, emptyState, linkTabs, pageHead, useFilter } from '../parts/page-parts.ts';
import { card, failure, loading, pageLink, para, rowsTable, small } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import {
  amountText,
  drawProgress,
  isOpen,
  kindNames,
  ownerText,
  runBadge,
  runPlace,
  titleOf,
  useRuns,
} from './run-parts.ts';

const views: Readonly<Record<string, readonly [string, (run: RunSummary) => boolean]>> = {
  '': ['All', () => true],
  open: ['Open', isOpen],
  failed: ['Failed', ({ state, isDenied }) => state === 'failed' && !isDenied],
  done: ['Done', ({ state }) => state === 'done'],
};

/** The tabs of this page, and of the page of this node's jobs. */
export function runTabs(current: string | undefined, runs?: readonly RunSummary[]) {
  const tabs = Object.entries(views).map(
    ([name, [words, fits]]) =>
      [`runs?show=${name}`, [words, runs && ` ${runs.filter(fits).length}`], name === current] as const,
  );
  return linkTabs('Runs to show', [...tabs, ['jobs', 'Jobs at this node', current === undefined]]);
}

export function RunList({ now, query }: { readonly now: ShownNow; readonly query: URLSearchParams }) {
  const { value: runs, error } = useRuns(now);
  const [matches, filterBox] = useFilter('Filter by name, kind, state or owner');
  const view = Object.hasOwn(views, query.get('show') ?? '') ? (query.get('show') ?? '') : '';
  const [title, fits] = views[view]!;
  const fitting = runs?.filter(
    (run) =>
      fits(run) && matches([run.id, run.what, run.note, kindNames[run.kind], ownerText(run)].join('\n')),
  );
  const [shown, more] = useFirst(fitting ?? [], 25);

  const rows = shown.map((run) => {
    const { id, kind, what, state, note, startedAt, endedAt, spent, counts } = run;
    return [
      [
        pageLink(runPlace(id), shortly(titleOf(run), 100)),
        small(kindNames[kind], titleOf(run) !== what && ` · ${shortly(what, 100)}`),
      ],
      [runBadge(run), counts && drawProgress(counts), note !== state && small(shortly(note, 140))],
      [kind !== 'schedule' && momentText(startedAt), small(`by ${ownerText(run)}`)],
      endedAt !== undefined && momentText(endedAt),
      amountText(spent),
    ];
  });

  return [
    pageHead('Runs', { tools: [pageLink('compare', 'Compare batches'), filterBox] }),
    runTabs(view, runs),
    runs === undefined ? loading(error) : failure(error),
    runs &&
      card(
        `${title} runs`,
        runs.length === 0 &&
          emptyState(
            'runs',
            'No runs yet',
            'A run is work that the mesh stores, so that it outlives its command and its machine. Start a batch, which calls a skill for each row of a file:',
            command('ampmesh call SKILL --each rows.csv --budget cost=5'),
          ),
        runs.length > 0 && rows.length === 0 && para('quiet', 'No run matches.'),
        rows.length > 0 && rowsTable(['Run', 'State', 'Started', 'Ended', 'Cost'], rows),
        more,
      ),
    !now.me.may.includes('operate') &&
      para('quiet', 'You see the runs that your token has started here or over HTTP. An operator sees all.'),
  ];
}
