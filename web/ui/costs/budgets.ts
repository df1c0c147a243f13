/** The budgets of the shared models: those of everybody together, and those of each person. */
import type { BudgetState } from '../../../protocol/models/model-budgets.ts';
import type { UsageReport } from '../../../protocol/models/usage-report.ts';
import { counted, moneyText, numberText } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { meter } from '../parts/page-parts.ts';

export interface Budget {
  readonly server: string;
  /** Absent for the budget of everybody together. */
  readonly person: string | undefined;
  /** The part that is spent, from 0 to 1. */
  readonly share: number;
  readonly text: string;
}

/** From this share on, a budget is near its end. */
export const nearShare = 0.8;

export const toDay = (atMs: number) => new Date(atMs).toISOString().slice(0, 10);

/** The route of `ampmesh models usage`. */
export function useUsage(query: string | undefined) {
  return useNode<UsageReport>(query === undefined ? undefined : `shared-models/usage?${query}`);
}

/** The most spent first. */
export function listBudgets({ servers, usage }: UsageReport): Budget[] {
  const common = servers.flatMap(({ server, budgets }) =>
    budgets.filter(({ isPersonal }) => !isPersonal).map((budget) => toBudget(server, undefined, budget)),
  );
  const personal = usage.flatMap(({ server = '', caller, budgets = [] }) =>
    budgets.filter(({ isPersonal }) => isPersonal).map((budget) => toBudget(server, caller, budget)),
  );
  return [...common, ...personal].sort((a, b) => b.share - a.share);
}

function toBudget(
  server: string,
  person: string | undefined,
  { kind, per, limit, left }: BudgetState,
): Budget {
  const used = limit - left;
  const amounts =
    kind === 'cost'
      ? `${moneyText(used)} of ${moneyText(limit)}`
      : `${numberText(used)} of ${counted(limit, 'token')}`;
  return {
    server,
    person,
    share: limit === 0 ? 1 : used / limit,
    text: `${amounts} ${per === 'day' ? 'today' : 'this month'}`,
  };
}

export function drawBudgetMeter({ share, text }: Pick<Budget, 'share' | 'text'>) {
  let tone: 'fault' | 'warning' | 'busy' = 'busy';
  if (share >= 1) tone = 'fault';
  else if (share >= nearShare) tone = 'warning';

  return meter(text, 1, [[tone, Math.min(1, share)]]);
}
