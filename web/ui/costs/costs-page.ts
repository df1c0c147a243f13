/** What the shared models have cost: by day, for each person, agent, model and run, beside the budgets. */
import { h } from 'preact';
import type { UsageReport } from '../../../protocol/models/usage-report.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { ListedRun } from '../../../server/web-api/browser/run-types.ts';
import { agentPlace } from '../agents/agent-list.ts';
import { seriesColours } from '../explore/time-chart.ts';
import { moneyText, numberText } from '../parts/format.ts';
import { command, emptyState, figure, linkTabs, pageHead } from '../parts/page-parts.ts';
import {
  card,
  div,
  failure,
  li,
  loading,
  pageLink,
  para,
  rowsTable,
  small,
  span,
  strong,
  ul,
} from '../parts/tags.ts';
import { AtWidth, useFirst } from '../parts/widgets.ts';
import { findTightest, isOpen, runPlace, titleOf, useRuns } from '../runs/run-parts.ts';
import { type Budget, drawBudgetMeter, listBudgets, toDay, useUsage } from './budgets.ts';
import { type DaySeries, drawDayChart } from './day-chart.ts';

type Row = UsageReport['usage'][number];
type Unit = 'cost' | 'tokens';

const choices = {
  by: { person: 'Person', agent: 'Agent', model: 'Model', run: 'Run' },
  days: { 1: 'Today', 7: '7 days', 30: '30 days', 60: '60 days' },
  unit: { cost: 'Money', tokens: 'Tokens' },
};
const dayMs = 86_400_000;
/** The others share one colour. */
const colouredMax = 6;
const otherColour = '#9a9fab';
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

export function sumUsage(rows: readonly Row[]) {
  const sum = (read: (row: Row) => number) => rows.reduce((total, row) => total + read(row), 0);
  return {
    calls: sum((row) => row.calls),
    tokens: sum((row) => row.inputTokens + row.outputTokens),
    cost: sum((row) => row.cost),
  };
}

export function CostsPage({ now, query }: { readonly now: ShownNow; readonly query: URLSearchParams }) {
  const pick = (name: keyof typeof choices) =>
    Object.keys(choices[name]).find((key) => key === query.get(name));
  const by = (pick('by') ?? 'person') as keyof typeof choices.by;
  const dayCount = Number(pick('days') ?? 7);
  const days = Array.from({ length: dayCount }, (_, at) => toDay(now.nowMs - (dayCount - 1 - at) * dayMs));

  const person = query.get('person');
  const scope = new URLSearchParams({ since: days[0]!, ...(person !== null && { person }) });
  const dailyUsage = useUsage(`${scope}&by=day`);
  const { value: report, error = dailyUsage.error } = useUsage(
    `${scope}&by=day,${by === 'run' ? 'run,person&outside=true' : by}`,
  );
  const budgets = useUsage('by=server,person');
  const runs = useRuns(now).value ?? [];
  const total = sumUsage(dailyUsage.value?.usage ?? []);
  const today = sumUsage(dailyUsage.value?.usage.filter(({ day }) => day === days.at(-1)) ?? []);
  const unit = (pick('unit') ?? (total.cost === 0 ? 'tokens' : 'cost')) as Unit;

  const chosen = { by, days: String(dayCount), unit };
  const tabs = (name: keyof typeof choices, label: string) =>
    linkTabs(
      label,
      Object.entries(choices[name]).map(([value, words]) => [
        `costs?${new URLSearchParams({ ...Object.fromEntries(query), [name]: value })}`,
        words,
        value === chosen[name],
      ]),
    );

  return [
    pageHead('Costs', {
      facts:
        person === null
          ? `${report?.isEverybody === false ? 'Your' : 'All'} calls of shared models, by day in UTC`
          : [`The calls of ${person}, by day in UTC`, pageLink(`costs?days=${dayCount}`, 'Show everybody')],
      tools: tabs('days', 'Period'),
    }),
    failure(error ?? budgets.error),
    report?.missing[0] &&
      para(
        'notice warning',
        `These machines have not answered, so their costs are missing: ${report.missing.join(', ')}.`,
      ),
    report?.isCut && para('notice warning', 'There are too many rows, so the cheapest are left out.'),
    dailyUsage.value &&
      div(
        'tiles figures',
        figure('Today', moneyText(today.cost), `${compact.format(today.tokens)} tokens`),
        dayCount > 1 && figure(`Last ${dayCount} days`, moneyText(total.cost)),
        figure('Tokens', numberText(total.tokens)),
        figure('LLM calls', numberText(total.calls)),
      ),
    div(
      'split wide',
      card(
        `By ${by}`,
        div('row spread', tabs('by', 'Group by'), tabs('unit', 'Unit')),
        report === undefined
          ? !error && loading(undefined)
          : h(Breakdown, { key: by, rows: report.usage, by, unit, days, runs }),
      ),
      h(BudgetsCard, { budgets: budgets.value && listBudgets(budgets.value), runs }),
    ),
  ];
}

interface BreakdownProps {
  readonly rows: readonly Row[];
  readonly by: keyof typeof choices.by;
  readonly unit: Unit;
  readonly days: readonly string[];
  readonly runs: readonly ListedRun[];
}

function Breakdown({ rows, by, unit, days, runs }: BreakdownProps) {
  const keyOf = (row: Row) => row[by === 'person' ? 'caller' : by] ?? '';
  const groups = [...Map.groupBy(rows, (row) => JSON.stringify([keyOf(row), row.caller])).values()]
    .map((own) => {
      const key = keyOf(own[0]!);
      const run = by === 'run' ? runs.find(({ id }) => id === key) : undefined;
      return {
        key,
        own,
        run,
        label: run ? titleOf(run) : key || (by === 'run' ? 'Outside runs' : `No ${by}`),
        ...sumUsage(own),
      };
    })
    .sort((a, b) => b[unit] - a[unit]);
  const [shown, more] = useFirst(groups, 15);
  if (groups.length === 0) {
    return emptyState(
      'costs',
      'No calls in this period',
      'The mesh books each call of a shared model. To share one:',
      command('ampmesh add openai'),
    );
  }

  const toSeries = (label: string, colour: string, own: readonly Row[]): DaySeries => {
    const byDay = Map.groupBy(own, ({ day }) => day);
    return { label, colour, values: days.map((day) => sumUsage(byDay.get(day) ?? [])[unit]) };
  };
  const colourOf = (at: number) => (at < colouredMax ? seriesColours[at]! : otherColour);
  const series = [
    ...groups.slice(0, colouredMax).map(({ label, own }, at) => toSeries(label, colourOf(at), own)),
    toSeries(
      'Others',
      otherColour,
      groups.slice(colouredMax).flatMap(({ own }) => own),
    ),
  ];
  const chart = {
    label: `${choices.unit[unit]} by day and ${by}`,
    days,
    series,
    format: unit === 'cost' ? moneyText : compact.format,
  };

  const placeOf = (person: string) =>
    `costs?${new URLSearchParams({ by: 'run', days: String(days.length), person })}`;
  const table = shown.map(({ key, own, label, run, calls, tokens, cost }, at) => {
    const { caller = '' } = own[0]!;
    const places = {
      run: run && runPlace(key),
      agent: key && agentPlace(key),
      person: placeOf(key),
      model: undefined,
    };
    const to = places[by];
    const budget = findTightest(run?.budget, run?.spent);
    return [
      [
        span({ class: 'key', style: { '--tone': colourOf(at) } }, to ? pageLink(to, label) : label),
        budget && small(`Budget: ${budget.text}`),
      ],
      ...(by === 'run' ? [pageLink(placeOf(caller), caller)] : []),
      numberText(calls),
      numberText(tokens),
      moneyText(cost),
    ];
  });
  return [
    h(AtWidth, { draw: (width) => drawDayChart(chart, width) }),
    div(
      'numbers',
      rowsTable([choices.by[by], ...(by === 'run' ? ['Person'] : []), 'LLM calls', 'Tokens', 'Cost'], table),
    ),
    more,
  ];
}

interface BudgetsProps {
  readonly budgets: readonly Budget[] | undefined;
  readonly runs: readonly ListedRun[];
}

function BudgetsCard({ budgets, runs }: BudgetsProps) {
  const ofRuns = runs.filter(isOpen).flatMap((run) => {
    const budget = findTightest(run.budget, run.spent);
    return budget ? { ...budget, who: pageLink(runPlace(run.id), titleOf(run)), where: 'a batch' } : [];
  });
  const ofModels = (budgets ?? []).map((budget) => ({
    ...budget,
    who: budget.person ?? 'Everybody',
    where: `at ${budget.server}`,
  }));
  const all = [...ofRuns, ...ofModels].sort((a, b) => b.share - a.share);
  const [shown, more] = useFirst(all, 12);
  const rows = shown.map((spender) =>
    li('', strong(spender.who), ' ', small(spender.where), drawBudgetMeter(spender), small(spender.text)),
  );

  return card(
    'Budgets',
    budgets && all.length === 0 && para('quiet', 'No shared model and no open batch has a budget.'),
    ul('list', rows),
    more,
  );
}
