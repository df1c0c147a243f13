/** Swarm searches: the list on the jobs page, and the live picture of one. */
import { type ComponentChildren, h } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { ListedSearches, ShownSwarm } from '../../../server/web-api/swarms.ts';
import { counted, momentText, shortly } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import {
  badge,
  button,
  card,
  div,
  failure,
  h1,
  loading,
  pageLink,
  para,
  rowsTable,
  small,
  strong,
  tag,
} from '../parts/tags.ts';
import { AtWidth, useFirst } from '../parts/widgets.ts';
import { drawFamily, drawScores, drawTour, scoreText } from './draw-swarm.ts';

const columns = (...cards: ComponentChildren[]) =>
  div(
    {
      style: {
        display: 'grid',
        gap: '16px',
        gridTemplateColumns: 'repeat(auto-fit, minmax(min(100%, 340px), 1fr))',
      },
    },
    ...cards,
  );
const statusText = (status: string) =>
  ({ local: 'measured on its own node only', false: 'false score', 'no-gain': 'no gain' })[status] ?? status;

export function SwarmsCard() {
  const { value = [] } = useNode<ListedSearches>('page/swarms');
  const [shown, more] = useFirst(value, 5);
  if (value.length === 0) return null;
  return card(
    'Swarm searches',
    rowsTable(
      ['Goal', 'Started'],
      shown.map(({ id, title, at }) => [pageLink(`swarms/${id}`, shortly(title, 120)), momentText(at)]),
    ),
    more,
  );
}

export function SwarmPage({ now, id }: { readonly now: ShownNow; readonly id: string }) {
  const [chosenId, choose] = useState('');
  const { value, error } = useNode<ShownSwarm>(`page/swarms/${id}?attempt=${chosenId}`, { pace: 'live' });
  // The picture stays while another attempt loads, and a lost node keeps its name.
  const kept = useRef({ swarm: value, names: new Map<string, string>() }).current;
  kept.swarm = value ?? kept.swarm;
  for (const node of now.nodes) {
    if (node.isUp || !kept.names.has(node.did)) kept.names.set(node.did, node.name);
  }
  const { swarm } = kept;
  const newest = swarm?.attempts.toReversed() ?? [];
  const [attempts, moreAttempts] = useFirst(newest, 10);
  const [rejected, moreRejected] = useFirst(
    newest.filter(({ status }) => status === 'false' || status === 'invalid'),
    4,
  );
  if (swarm === undefined) return loading(error);
  const { start, best, chosen, tour, traces, endReason } = swarm;
  const nameOf = (node: string) => kept.names.get(node) ?? `…${node.slice(-6)}`;
  const open = (attempt: string, words: string) =>
    button(shortly(words, 60), () => choose(attempt), 'slight');
  const none = para('quiet', 'None.');
  return [
    div(
      '',
      pageLink('jobs', '← Jobs'),
      h1('', shortly(swarm.title, 200)),
      para(
        'row',
        endReason === undefined ? badge('busy', 'searching') : badge('plain', `ended: ${endReason}`),
        strong(`${scoreText(start.score)} → ${scoreText(best.score)}`),
        best.id !== start.id &&
          badge(best.status === 'verified' ? 'good' : 'warning', statusText(best.status)),
        small(`${counted(swarm.attemptCount, 'attempt')}, ${counted(swarm.nodes.length, 'node')}`),
      ),
      endReason &&
        small(
          'These scores precede the final checks and the holdout. The report in the terminal has the result.',
        ),
    ),
    failure(error),
    columns(
      tour &&
        card(
          chosen.id === best.id ? 'Best tour' : 'Chosen tour',
          h(AtWidth, { draw: (width) => drawTour(tour, width) }),
        ),
      card(
        `Best score (${swarm.goal === 'minimize' ? 'lower' : 'higher'} is better)`,
        h(AtWidth, { draw: (width) => drawScores(swarm, width) }),
      ),
    ),
    card(
      'Attempts by machine',
      h(AtWidth, { draw: (width) => drawFamily(swarm, width, nameOf, choose) }),
      para(
        'row',
        badge('good', 'confirmed'),
        badge('fault', 'rejected'),
        badge('warning', 'failed'),
        small(`Blue lines lead to the best attempt.${swarm.isSample ? ' A sample is shown.' : ''}`),
      ),
    ),
    card(
      'Machines',
      rowsTable(
        ['Machine', 'Attempts', 'Latest idea'],
        swarm.nodes.map(({ node, attemptCount, latest }) => [
          nameOf(node),
          String(attemptCount),
          shortly(latest ?? '', 120),
        ]),
      ),
    ),
    columns(
      card(
        'Strongest traces',
        traces.length === 0
          ? none
          : rowsTable(
              ['Place', 'Tried', 'Improved'],
              traces.map(({ name, tried, improved }) => [
                shortly(name, 80),
                tried.toFixed(1),
                improved.toFixed(1),
              ]),
            ),
      ),
      card(
        `Rejected claims (${swarm.rejectedCount})`,
        rejected.length === 0
          ? none
          : rowsTable(
              ['Worker', 'Why'],
              rejected.map((attempt) => [open(attempt.id, attempt.worker), attempt.reason]),
            ),
        moreRejected,
      ),
    ),
    card(
      chosen.id === best.id ? 'Best attempt' : 'Chosen attempt',
      para(
        'row',
        strong(chosen.idea),
        badge('plain', statusText(chosen.status)),
        scoreText(chosen.score),
        small(`${chosen.worker} on ${nameOf(chosen.node)}, ${counted(chosen.bidCount, 'bid')} to verify it`),
        chosenId !== '' && open('', 'Follow the best'),
      ),
      [chosen.lesson, chosen.reason].map((text) => text && para('said', text)),
      chosen.verdicts.length > 0 &&
        rowsTable(
          ['Verifier', 'Verdict', 'Score'],
          chosen.verdicts.map(({ node, outcome, score }) => [
            nameOf(node),
            statusText(outcome),
            scoreText(score),
          ]),
        ),
      !tour &&
        chosen.change && [small('As its author reports it:'), tag('pre')({ tabIndex: 0 }, chosen.change)],
      chosen.output && [small('The end of its output:'), tag('pre')({ tabIndex: 0 }, chosen.output)],
    ),
    card(
      'Attempts',
      rowsTable(
        ['Idea', 'Worker', 'Machine', 'Score', 'Status'],
        attempts.map((attempt) => [
          open(attempt.id, attempt.idea),
          attempt.strategy === undefined ? attempt.worker : `${attempt.worker} (${attempt.strategy})`,
          nameOf(attempt.node),
          scoreText(attempt.score),
          statusText(attempt.status),
        ]),
      ),
      moreAttempts,
    ),
  ];
}
