/** Why a batch is no faster, or stands still, with the action that changes that. */
import { type ComponentChildren, h } from 'preact';
import { useMemo } from 'preact/hooks';
import { advancePace, listRates } from '../../../apps/batches/batch-pace.ts';
import type { BatchLimit, BatchPause } from '../../../apps/batches/stored-batch.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { BatchDetail } from '../../../server/web-api/browser/run-types.ts';
import { TimeChart } from '../explore/time-chart.ts';
import { counted, roughText } from '../parts/format.ts';
import { card, div, pageLink, para, small, strong, tag, tonedCard } from '../parts/tags.ts';
import { type Direction, drawConcurrencyChange } from './change-concurrency.ts';
import { drawRetry } from './retry-batch.ts';

interface Remedy {
  /** The words of the button that continues the batch. */
  readonly retry?: string;
  readonly concurrency?: Direction;
  readonly page?: readonly [place: string, words: string];
}

const models = ['models', 'See the servers'] as const;
const agents = ['agents', 'See the agents'] as const;

const limitRemedies: Readonly<Record<BatchLimit, Remedy>> = {
  servers: { concurrency: 'fewer', page: models },
  outage: { page: models },
  growth: {},
  rate: { page: models },
  workers: { page: agents },
  budget: { retry: 'Raise the budget' },
  option: { concurrency: 'more', page: models },
  inputs: {},
};

const pauseRemedies: Readonly<Record<BatchPause['cause'], Remedy>> = {
  budget: { retry: 'Raise the budget' },
  model: { retry: 'Try again now', page: ['costs', 'See the budgets'] },
  service: { retry: 'Try again now', page: models },
  worker: { retry: 'Try again now', page: agents },
  failures: { retry: 'Try again now' },
  store: { page: ['runs?show=done', 'Delete old batches'] },
  restore: { retry: 'Run them anyway' },
  // Its cause has the command.
  feeder: {},
};

function drawRemedy({ me }: ShownNow, run: BatchDetail, remedy: Remedy): ComponentChildren {
  const { retry, concurrency, page } = remedy;
  const mayOpen = page !== models || me.may.includes('watch');
  // A batch that finds its own concurrency shrinks without help.
  const direction = concurrency === 'fewer' && run.batch.grows ? undefined : concurrency;

  return [
    retry && drawRetry(run, retry),
    direction && drawConcurrencyChange(run, direction),
    page && mayOpen && pageLink(...page),
  ];
}

/** Draws what stands between backticks as code. */
const withCode = (text: string) =>
  text.split('`').map((part, at) => (at % 2 === 0 ? part : tag('code')('', part)));

export function drawPause(now: ShownNow, run: BatchDetail) {
  const { pause } = run.batch;
  return (
    pause &&
    tonedCard(
      'warning',
      'This batch has paused',
      para('said', run.note.replace(/^.*?paused, because /s, 'It waits, because ')),
      div('row names', drawRemedy(now, run, pauseRemedies[pause.cause])),
    )
  );
}

export function SpeedCard({ now, run }: { readonly now: ShownNow; readonly run: BatchDetail }) {
  const { limit, pace, pause } = run.batch;
  // A paused batch has no runner that reports.
  const untilMs = run.state === 'paused' ? now.nowMs : 0;

  const chart = useMemo(() => {
    const rates = pace ? listRates(advancePace(pace, pace.doneCounts.at(-1)!, untilMs)) : [];
    if (rates.length < 2) return undefined;

    const peak = Math.max(...rates.map(({ perSecond }) => perSecond));
    const unit =
      peak < 1 ? { name: 'Inputs done a minute', seconds: 60 } : { name: 'Inputs done a second', seconds: 1 };
    const values = rates.map(({ perSecond }) => Number((perSecond * unit.seconds).toFixed(2)));
    return h(TimeChart, {
      label: `${unit.name}: up to ${roughText(peak * unit.seconds)}, and ${roughText(values.at(-1)!)} at the end`,
      times: rates.map(({ atMs }) => atMs),
      series: [{ label: unit.name, values }],
    });
  }, [pace, untilMs]);

  const limited = limit &&
    pause === undefined && [
      para('', strong('Limited by '), withCode(run.limitText!), '.'),
      limit === 'budget' &&
        para(
          'quiet',
          'Each running LLM call reserves the most that it can cost, and the budget has room for no more.',
        ),
      div('row names', drawRemedy(now, run, limitRemedies[limit]), drawWindow(run)),
    ];
  return (limited || chart) && card('Speed', limited, chart);
}

function drawWindow({ batch }: BatchDetail) {
  const { window, concurrency, counts, grows, retriedAt, shards } = batch;
  if (window === undefined) return undefined;

  const isChanging = retriedAt !== undefined && !grows && !shards && window !== concurrency;
  const change = isChanging ? `, changing to ${concurrency}` : '';
  return small(`${counted(counts.running, 'input')} running, of ${window} allowed at once${change}`);
}
