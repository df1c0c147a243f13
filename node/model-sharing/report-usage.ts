/** Answers who has used the shared models: each serving node sums its own rows, and the asking node sums the answers. */
import type { NodeId } from '../../protocol/brand.ts';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import {
  addUsage,
  type ModelUsage,
  type NodeUsage,
  noUsage,
  type UsageQuery,
  type UsageReport,
  UsageTable,
} from '../../protocol/models/usage-report.ts';
import type { Ledger } from './ledger.ts';
import type { UsageRow } from './usage-rows.ts';

export interface OwnUsageComponents {
  readonly ledger: Ledger;
  readonly servers: readonly ModelServer[];
  readonly machine: string;
  /** Gives a machine its name, and leaves any other payer as it is. */
  nameOf(payer: string): string;
}

/** @param only the payer who asks, unless that is the operator */
export async function readOwnUsage(
  parts: OwnUsageComponents,
  query: UsageQuery & { readonly since: string },
  only: string | undefined,
): Promise<NodeUsage> {
  const { ledger, servers, machine, nameOf } = parts;
  const by = new Set(query.by);
  const byName = new Map(servers.map((server) => [server.name, server]));
  const hasBudgets = by.size === 2 && by.has('server') && by.has('person');

  const isWanted = (row: UsageRow) =>
    (only ?? row.payer) === row.payer &&
    (query.person ?? nameOf(row.payer)) === nameOf(row.payer) &&
    (query.agent ?? row.agent) === row.agent &&
    (query.run ?? row.run) === row.run;

  function label({ day, server, payer, agent, model, run, ...sums }: UsageRow): ModelUsage {
    const shared = byName.get(server);
    return {
      ...(by.has('day') && { day }),
      ...(by.has('server') && { server, machine }),
      ...(by.has('person') && { caller: nameOf(payer) }),
      ...(by.has('agent') && { agent }),
      ...(by.has('model') && { model }),
      ...(by.has('run') && { run }),
      ...sums,
      ...(hasBudgets && { budgets: shared === undefined ? [] : ledger.readBudgets(shared, payer) }),
    };
  }

  ledger.flush();
  const table = new UsageTable();
  for await (const row of readRows(ledger, query)) if (isWanted(row)) table.add(label(row));

  return {
    ...table.list(),
    servers: servers.map((server) => ({
      server: server.name,
      machine,
      budgets: ledger.readBudgets(server, only),
    })),
    isEverybody: only === undefined,
  };
}

async function* readRows(
  { rows }: Ledger,
  { since, by, agent, run, outside }: UsageQuery & { readonly since: string },
): AsyncGenerator<UsageRow> {
  const needsRuns = by.includes('run') || run !== undefined;
  if (needsRuns && !outside) return yield* rows.readRuns(since);

  const needsAgents = by.includes('agent') || by.includes('model') || agent !== undefined;
  yield* needsAgents ? rows.readAgents(since) : rows.readTotals(since);

  // Each run's calls move from the rows without a run to its own.
  for await (const row of needsRuns ? rows.readRuns(since) : []) {
    yield row;
    yield { ...row, run: '', ...addUsage(noUsage, row, -1) };
  }
}

/** @param ask resolves with `undefined` for a node that does not answer */
export async function sumUsage(
  machines: ReadonlyMap<NodeId, string>,
  ask: (node: NodeId) => Promise<NodeUsage | undefined>,
): Promise<UsageReport> {
  const replies = await Promise.all([...machines.keys()].map(ask));
  const answers = replies.filter((reply) => reply !== undefined);

  const table = new UsageTable();
  for (const row of answers.flatMap(({ usage }) => usage)) table.add(row);
  const { usage, isCut } = table.list();

  return {
    usage,
    servers: answers.flatMap(({ servers }) => servers),
    missing: [...machines.values()].filter((_, at) => replies[at] === undefined).sort(),
    isCut: isCut || answers.some((answer) => answer.isCut),
    isEverybody: answers.every((answer) => answer.isEverybody),
  };
}
