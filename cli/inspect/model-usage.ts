/** `ampmesh models usage`: the ledgers of all serving machines, summed. */
import { matchSchema } from '../../protocol/decode.ts';
import { AmpError } from '../../protocol/errors.ts';
import { describeLeft, describeLimit, describeReset } from '../../protocol/models/model-budgets.ts';
import {
  type ModelUsage,
  type UsageGroup,
  type UsageReport,
  usageQuerySchema,
  usageRowsMax,
} from '../../protocol/models/usage-report.ts';
import { callAsOperator, type OperatorFlags } from '../connect/operator-calls.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';

type UsageTerms = Partial<Record<'since' | 'by' | 'person' | 'agent' | 'run', string | undefined>>;

const labels: Readonly<Record<UsageGroup, (row: ModelUsage) => string | undefined>> = {
  day: ({ day }) => day,
  person: ({ caller }) => caller,
  agent: ({ agent }) => agent || '(no agent)',
  model: ({ model }) => model || '(not recorded)',
  run: ({ run }) => run,
  server: ({ server, machine }) => `${server} on ${machine}`,
};

/** @throws AmpError AMP-1502 for a term that is invalid */
export function readModelUsage(flags: OperatorFlags, terms: UsageTerms): Promise<UsageReport> {
  const given = Object.entries(terms).filter((entry): entry is [string, string] => entry[1] !== undefined);
  const read = matchSchema(usageQuerySchema, Object.fromEntries(given));
  if (!read.ok) {
    throw new AmpError('AMP-1502', `--${read.refusal.path.split(/[.[]/)[0]}: ${read.refusal.message}`);
  }

  return callAsOperator<UsageReport>(flags, `GET /shared-models/usage?${new URLSearchParams(given)}`);
}

/** One line for each reason why the sums may be too low. */
export function listUsageGaps({ missing, isCut, isEverybody }: UsageReport): string[] {
  return [
    missing.length > 0 &&
      `The calls served by ${missing.join(', ')} are missing: no answer, or a release before 0.13.0.`,
    isCut && `Only the ${usageRowsMax.toLocaleString('en')} dearest rows are shown. Give a later --since.`,
    !isEverybody &&
      'Other people’s calls are not counted. An operator on a trusted machine sees everybody’s.',
  ].filter((line) => line !== false);
}

export async function showModelUsage(flags: OperatorFlags & UsageTerms): Promise<void> {
  const { since, by, person, agent, run } = flags;
  const report = await readModelUsage(flags, { since, by, person, agent, run });
  const { usage, servers, missing } = report;
  const period = since === undefined ? 'this month' : `since ${`${since}-01-01`.slice(0, 10)}`;

  if (flags.json === true) print(json(usage));
  else if (usage.length === 0) print(`The shared models have had no such calls ${period}.`);
  else print(drawUsage(usage, usageQuerySchema.parse({ by }).by));

  if (missing.length > 0) process.exitCode = exitCodes.failure;
  for (const line of listUsageGaps(report)) note(line);
  if (flags.json === true || by !== undefined) return;

  for (const { server, machine, budgets } of servers) {
    if (budgets.length === 0) note(`${server} on ${machine} has no budget.`);
    for (const budget of budgets) {
      const left = budget.isPersonal ? '' : `, with ${describeLeft(budget)}`;
      note(
        `The budget of ${server} on ${machine} is ${describeLimit(budget)}${left}. ${describeReset(budget)}`,
      );
    }
  }
}

function drawUsage(usage: readonly ModelUsage[], by: readonly UsageGroup[]) {
  const hasBudgets = usage.some(({ budgets }) => budgets !== undefined);
  const ordered = by.includes('day') ? usage.toSorted((a, b) => a.day!.localeCompare(b.day!)) : usage;

  const rows = ordered.map((row) => [
    ...by.map((group) => labels[group](row) ?? ''),
    ...[row.calls, row.inputTokens, row.outputTokens].map(String),
    row.cost === 0 ? '' : row.cost.toFixed(4),
    ...(hasBudgets
      ? [
          (row.budgets ?? [])
            .filter(({ isPersonal }) => isPersonal)
            .map(describeLeft)
            .join(', '),
        ]
      : []),
  ]);
  const groups = by.map((group) => (group === 'person' ? 'person or machine' : group));
  return table(
    [...groups, 'calls', 'input tokens', 'output tokens', 'cost', ...(hasBudgets ? ['budget'] : [])],
    rows,
  );
}
