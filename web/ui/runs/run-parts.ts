/** What the list of runs, a run's page and Overview all show of a run. */
import type { InputState, RunKind, RunState, RunSummary } from '../../../apps/runs/index.ts';
import type { Spending } from '../../../protocol/budget/spending.ts';
import type { Bill } from '../../../protocol/models/bill.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { ListedRun } from '../../../server/web-api/browser/run-types.ts';
import { agentPlace } from '../agents/agent-list.ts';
import { counted, moneyText, numberText } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { meter } from '../parts/page-parts.ts';
import { badge, card, div, pageLink, para, rowsTable, type Tone } from '../parts/tags.ts';

const states: Readonly<Record<RunState | InputState, readonly [Tone, string]>> = {
  waiting: ['plain', 'Waiting'],
  running: ['busy', 'Running'],
  approval: ['warning', 'Needs approval'],
  paused: ['warning', 'Paused'],
  done: ['good', 'Done'],
  failed: ['fault', 'Failed'],
  unknown: ['warning', 'Unknown'],
  cancelled: ['plain', 'Cancelled'],
};

export const kindNames: Readonly<Record<RunKind, string>> = {
  batch: 'Batch',
  call: 'Durable call',
  workflow: 'Workflow',
  job: 'Detached job',
  schedule: 'Schedule',
};

export const shownInputStates = ['done', 'failed', 'unknown', 'running'] as const;

export const toneOf = (state: RunState | InputState) => states[state][0];
export const stateBadge = (state: RunState | InputState) => badge(...states[state]);
export const runBadge = ({ state, isDenied }: RunSummary) =>
  isDenied ? badge('plain', 'Denied') : stateBadge(state);
/** Without a person or a token, a run belongs to the key that has started the run. */
export const ownerText = ({ payer, owner }: RunSummary) => payer ?? `key …${owner.slice(-8)}`;
export const runPlace = (id: string) => `runs/${encodeURIComponent(id)}`;
export const titleOf = ({ kind, name, what, id }: RunSummary) =>
  (kind === 'workflow' ? what : name) || what || id;
export const isOpen = ({ kind, endedAt }: RunSummary) => kind !== 'schedule' && endedAt === undefined;

export function useRuns({ me }: Pick<ShownNow, 'me'>) {
  return useNode<readonly ListedRun[]>(me.may.includes('ask') ? 'page/runs' : undefined);
}

export function drawProgress(counts: NonNullable<RunSummary['counts']>) {
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  const label = `${numberText(counts.done)} of ${counted(total, 'input')} done`;
  return meter(
    label,
    total,
    shownInputStates.map((state) => [toneOf(state), counts[state]]),
  );
}

const amountWriters = {
  cost: moneyText,
  tokens: (count: number) => counted(count, 'token'),
  calls: (count: number) => counted(count, 'LLM call'),
};

/** Money if there is any, and otherwise tokens or calls. */
export function amountText(spent: Spending | undefined): string {
  const kind = (['cost', 'tokens', 'calls'] as const).find((unit) => spent?.[unit]);
  return kind === undefined ? '' : amountWriters[kind](spent![kind]!);
}

/** The limit of a budget that is nearest to its end. */
export function findTightest(budget: Spending = {}, spent: Spending = {}) {
  const limits = (['cost', 'tokens', 'calls'] as const).flatMap((kind) => {
    const limit = budget[kind];
    if (limit === undefined) return [];
    const used = spent[kind] ?? 0;
    const text = `${kind === 'cost' ? moneyText(used) : numberText(used)} of ${amountWriters[kind](limit)}`;
    return { share: limit === 0 ? 1 : used / limit, text };
  });
  return limits.sort((a, b) => b.share - a.share)[0];
}

export function drawBill(bill: Bill | undefined) {
  if (bill === undefined) return undefined;
  const rows = Object.entries(bill.byAgent)
    .sort(([, a], [, b]) => b.cost - a.cost || b.tokens - a.tokens)
    .map(([name, { calls, tokens, cost }]) => [
      pageLink(agentPlace(name), name),
      numberText(calls),
      numberText(tokens),
      moneyText(cost),
    ]);
  return card(
    'Bill by agent',
    div('numbers', rowsTable(['Agent', 'LLM calls', 'Tokens', 'Cost'], rows)),
    bill.unknown && para('quiet', `These agents may have spent more: ${bill.unknown.join(', ')}.`),
  );
}
