/** The servers of a pool: a square for each, and a table that begins with those in trouble. */
import type { PoolServer, PoolSums } from '../../../protocol/models/pool-report.ts';
import { counted, inPercent, numberText } from '../parts/format.ts';
import { useFilter } from '../parts/page-parts.ts';
import { badge, div, h3, para, rowsTable, small, span } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';

const rowsAtFirst = 8;
const columns = [
  'Server',
  'Busy now',
  'Waiting now',
  'Mean use',
  'Calls',
  'Prompt cache',
  'Refusals',
  'Restarts',
];
const stateRanks = { down: 0, up: 1, gone: 2 };

/** A server that does not report its cache looks like one that finds nothing. */
export const cacheText = ({ cacheHits, cacheQueries }: PoolSums) =>
  cacheHits === 0 ? '–' : inPercent(cacheHits / cacheQueries);

const byName = (a: PoolServer, b: PoolServer) =>
  `${a.machine} ${a.name}`.localeCompare(`${b.machine} ${b.name}`, 'en', { numeric: true });

const byTrouble = (a: PoolServer, b: PoolServer) =>
  stateRanks[a.state] - stateRanks[b.state] ||
  b.sums.restarts - a.sums.restarts ||
  b.sums.refusals - a.sums.refusals ||
  byName(a, b);

export function ServerList({
  servers,
  period,
}: {
  readonly servers: readonly PoolServer[];
  readonly period: string;
}) {
  const [matches, filterBox] = useFilter('Filter by server, machine or state');
  const isLarge = servers.length > rowsAtFirst;
  const fitting = servers.filter(
    ({ name, machine, state }) => !isLarge || matches([name, machine, state].join('\n')),
  );
  const [shown, more] = useFirst(fitting.sort(byTrouble), rowsAtFirst);

  const rows = shown.map(({ name, machine, state, slots, running, waiting, sums }) => [
    [name, small(`on ${machine}`)],
    state === 'up'
      ? `${running} of ${slots}`
      : badge(state === 'down' ? 'fault' : 'plain', state === 'down' ? 'Down' : 'No longer shared'),
    numberText(waiting),
    sums.slotMs === 0 ? '–' : inPercent(sums.busyMs / sums.slotMs),
    numberText(sums.calls),
    cacheText(sums),
    numberText(sums.refusals),
    numberText(sums.restarts),
  ]);

  return [
    div('row spread', h3('', `Servers, in the ${period}`), isLarge && filterBox),
    isLarge && drawSquares(servers.filter(({ state }) => state !== 'gone').sort(byName)),
    rows.length === 0
      ? para('quiet', 'No server matches.')
      : div({ class: 'numbers scroll', tabIndex: 0 }, rowsTable(columns, rows)),
    more,
  ];
}

function drawSquares(servers: readonly PoolServer[]) {
  const fullCount = servers.filter(({ state, running, slots }) => state === 'up' && running >= slots).length;
  const squares = servers.map(({ name, machine, state, running, slots }) =>
    span({
      class: state,
      style: { '--use': `${(100 * Math.min(running, slots)) / Math.max(1, slots)}%` },
      title: `${name} on ${machine}: ${state === 'up' ? `${running} of ${slots} slots busy` : state}`,
    }),
  );

  return [
    div(
      {
        class: 'squares',
        role: 'img',
        'aria-label': `${fullCount} of ${counted(servers.length, 'server')} are full`,
      },
      squares,
    ),
    para('', small('Each square is a server, filled by its busy slots. A crossed one is down.')),
  ];
}
