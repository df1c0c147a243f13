/** The page Models: whether the servers of each pool are full, now and over the last hour or day. */
import { h } from 'preact';
import { addPoolSums, noPoolSums, type Pool, type PoolReport } from '../../../protocol/models/pool-report.ts';
import { counted, numberText, roughText } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { command, emptyState, figure, linkTabs, pageHead } from '../parts/page-parts.ts';
import { badge, card, div, failure, loading, para, small } from '../parts/tags.ts';
import { PoolCharts } from './pool-charts.ts';
import { cacheText, ServerList } from './server-list.ts';

const periods = { hour: 'Last hour', day: 'Last day' };
const namedMax = 3;

export function ModelsPage({ query }: { readonly query: URLSearchParams }) {
  const period = query.get('period') === 'day' ? 'day' : 'hour';
  const { value: report, error } = useNode<PoolReport>(`page/pools?period=${period}`);
  const tabs = Object.entries(periods).map(
    ([name, words]) => [`models?period=${name}`, words, name === period] as const,
  );

  return [
    pageHead('Models', {
      facts:
        'Servers with the same models form a pool. A slot runs one LLM call at a time. The charts are in UTC.',
      tools: linkTabs('Period', tabs),
    }),
    report === undefined ? loading(error) : failure(error),
    report?.missing[0] &&
      para(
        'notice warning',
        `These machines have not answered, so their servers are missing: ${listNames(report.missing, 12)}.`,
      ),
    report?.pools.length === 0 &&
      card(
        'Pools',
        emptyState(
          'machine',
          'No model is shared',
          'To share the models of a server:',
          command('ampmesh add ollama'),
        ),
      ),
    report?.pools.map((pool) =>
      div({ key: pool.models.join() }, drawPool(pool, report, periods[period].toLowerCase())),
    ),
  ];
}

function listNames(names: readonly string[], max: number): string {
  return names.slice(0, max).join(', ') + (names.length > max ? ` and ${names.length - max} more` : '');
}

function drawPool(pool: Pool, report: PoolReport, period: string) {
  const { servers, steps } = pool;
  const sumNow = (field: 'slots' | 'running' | 'waiting') =>
    servers.reduce((sum, server) => sum + server[field], 0);
  const now = { slots: sumNow('slots'), running: sumNow('running'), waiting: sumNow('waiting') };
  const freeCount = servers.reduce((sum, { slots, running }) => sum + Math.max(0, slots - running), 0);
  const downCount = servers.filter(({ state }) => state === 'down').length;
  const upCount = servers.filter(({ state }) => state === 'up').length;

  const total = steps.reduce(addPoolSums, noPoolSums);
  // The last step has only just begun, so the one before it counts too.
  const latest = steps.slice(-2).reduce(addPoolSums, noPoolSums);
  const latestSeconds = (report.untilMs - report.sinceMs - (steps.length - 2) * report.stepMs) / 1_000;

  return card(
    listNames(pool.models, namedMax) || 'No models',
    div(
      'row',
      drawVerdict(now, freeCount),
      downCount > 0 && badge('fault', `${counted(downCount, 'server')} down`),
      small(
        `${counted(upCount, 'server')} up. In the ${period}: ${counted(total.calls, 'call')}, ${counted(total.refusals, 'refusal')}, ${counted(total.restarts, 'restart')}.`,
      ),
    ),
    div(
      'tiles figures inner',
      figure(
        'Busy slots',
        `${numberText(now.running)} of ${numberText(now.slots)}`,
        `${numberText(freeCount)} free now`,
      ),
      figure('Waiting calls', numberText(now.waiting), 'now'),
      figure(
        'Tokens written a second',
        roughText(latest.outputTokens / latestSeconds),
        `and ${roughText(latest.inputTokens / latestSeconds)} read`,
      ),
      figure(
        'Prompt cache',
        cacheText(total),
        total.cacheHits === 0 ? 'no server has reported a hit' : `of the prompt tokens, in the ${period}`,
      ),
    ),
    h(PoolCharts, { pool, report }),
    h(ServerList, { servers, period }),
  );
}

function drawVerdict(
  { slots, running, waiting }: Record<'slots' | 'running' | 'waiting', number>,
  freeCount: number,
) {
  if (slots === 0) return badge('plain', 'No server is up');
  if (freeCount === 0 || waiting > freeCount) return badge('warning', 'Full');
  return running === 0 ? badge('plain', 'Idle now') : badge('good', 'Has room');
}
