/** Answers who has used the shared models: each serving node sums its own rows, and the asking node sums the answers. */

import type { NodeId } from '../../protocol/brand.ts';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import {
  addUsage,
  type ModelUsage,
  type NodeUsage,
  noUsage,
  type UsageLevel,
  type UsageQuery,
  type UsageReport,
  UsageTable,
} from '../../protocol/models/usage-report.ts';
import type { StoredUsage } from '../../protocol/queue/stored-usage.ts';
import type { AskKeepers } from './ask-keepers.ts';
import type { Ledger } from './ledger.ts';
import type { UsageRow } from './usage-rows.ts';

export interface OwnUsageComponents {
  readonly ledger: Ledger;
  readonly servers: readonly ModelServer[];
  readonly machine: string;
  /** Gives a machine its name, and leaves any other payer as it is. */
  nameOf(payer: string): string;
}

export interface UsageQuestion extends UsageQuery, Pick<OwnUsageComponents, 'nameOf'> {
  readonly since: string;
  /** The payer who asks, unless that is the operator. */
  readonly only: string | undefined;
}

/** The usage of temporary machines that the keepers have stored, by node. */
export type StoredUsageByNode = ReadonlyMap<string, readonly ModelUsage[]>;

/** @param only the payer who asks, unless that is the operator */
export async function readOwnUsage(
  { ledger, servers, machine, nameOf }: OwnUsageComponents,
  query: UsageQuery & { readonly since: string },
  only: string | undefined,
): Promise<NodeUsage> {
  const question = { ...query, only, nameOf };
  const by = new Set(query.by);
  const byName = new Map(servers.map((server) => [server.name, server]));
  const hasBudgets = by.size === 2 && by.has('server') && by.has('person');

  ledger.flush();
  const table = new UsageTable();
  const wanted: UsageRow[] = [];
  for await (const row of readRows(ledger, query)) {
    if (!isWanted(question, row)) continue;
    if (hasBudgets) wanted.push(row);
    else table.add(label(question, row, machine));
  }

  async function addWithBudgets(row: UsageRow): Promise<void> {
    const shared = byName.get(row.server);
    const budgets = shared === undefined ? [] : await ledger.readBudgets(shared, row.payer);
    table.add({ ...label(question, row, machine), budgets });
  }
  const listed = servers.map(async (server) => ({
    server: server.name,
    machine,
    budgets: await ledger.readBudgets(server, only),
  }));
  await Promise.all(wanted.map(addWithBudgets));

  return { ...table.list(), servers: await Promise.all(listed), isEverybody: only === undefined };
}

/** @throws AmpError if the keepers cannot be asked */
export async function readStoredUsage(
  askKeepers: AskKeepers,
  question: UsageQuestion,
): Promise<StoredUsageByNode> {
  const { since, run } = question;
  const tables = new Map<string, UsageTable>();

  async function* readLevel(level: UsageLevel) {
    let after: string | undefined;
    do {
      const page = await askKeepers<StoredUsage, 'booked'>('booked', { level, since, run, after });
      yield* page?.items ?? [];
      after = page?.next;
    } while (after !== undefined);
  }

  for await (const row of chooseRows(
    question,
    () => readLevel('agents'),
    () => readLevel('runs'),
  )) {
    const table = tables.getOrInsertComputed(row.node, () => new UsageTable());
    if (isWanted(question, row)) table.add(label(question, row, row.machine));
  }

  return new Map(tables.entries().map(([node, table]) => [node, table.listAll()]));
}

/**
 * @param ask resolves with `undefined` for a node that does not answer
 * @param reading the usage of the nodes that may be gone
 */
export async function sumUsage(
  machines: ReadonlyMap<NodeId, string>,
  ask: (node: NodeId) => Promise<NodeUsage | undefined>,
  reading: Promise<StoredUsageByNode>,
): Promise<UsageReport> {
  const stored = reading.catch(() => undefined);
  const replies = new Map<string, NodeUsage | undefined>(
    await Promise.all([...machines.keys()].map(async (node) => [node, await ask(node)] as const)),
  );
  const answers = [...replies.values()].filter((reply) => reply !== undefined);
  const ofGone = await stored;

  const table = new UsageTable();
  for (const row of answers.flatMap(({ usage }) => usage)) table.add(row);
  for (const [node, rows] of ofGone ?? []) {
    for (const row of replies.get(node) === undefined ? rows : []) table.add(row);
  }

  const silent = [...machines].filter(([node]) => replies.get(node) === undefined && !ofGone?.has(node));
  const { usage, isCut } = table.list();
  return {
    usage,
    servers: answers.flatMap(({ servers }) => servers),
    missing: [...silent.map(([, machine]) => machine).sort(), ...(ofGone ? [] : ['any temporary machine'])],
    isCut: isCut || answers.some((answer) => answer.isCut),
    isEverybody: answers.every((answer) => answer.isEverybody),
  };
}

function readRows({ rows }: Ledger, query: UsageQuery & { readonly since: string }) {
  const { since, by, agent } = query;
  const needsAgents = by.includes('agent') || by.includes('model') || agent !== undefined;
  const readAll = () => (needsAgents ? rows.readAgents(since) : rows.readTotals(since));
  return chooseRows(query, readAll, () => rows.readDetails('runs', since));
}

async function* chooseRows<Row extends UsageRow>(
  { by, run, outside }: UsageQuery,
  readAll: () => AsyncIterable<Row> | Iterable<Row>,
  readRuns: () => AsyncIterable<Row>,
): AsyncGenerator<Row> {
  const needsRuns = by.includes('run') || run !== undefined;
  if (!needsRuns || outside) yield* readAll();

  for await (const row of needsRuns ? readRuns() : []) {
    yield row;
    // Its calls were also in the rows without a run.
    if (outside) yield { ...row, run: '', ...addUsage(noUsage, row, -1) };
  }
}

function isWanted({ only, person, agent, run, nameOf }: UsageQuestion, row: UsageRow): boolean {
  return (
    (only ?? row.payer) === row.payer &&
    (person ?? nameOf(row.payer)) === nameOf(row.payer) &&
    (agent ?? row.agent) === row.agent &&
    (run ?? row.run) === row.run
  );
}

function label({ by, nameOf }: UsageQuestion, row: UsageRow, machine: string): ModelUsage {
  const { day, server, payer, agent, model, run } = row;
  return {
    ...(by.includes('day') && { day }),
    ...(by.includes('server') && { server, machine }),
    ...(by.includes('person') && { caller: nameOf(payer) }),
    ...(by.includes('agent') && { agent }),
    ...(by.includes('model') && { model }),
    ...(by.includes('run') && { run }),
    ...addUsage(noUsage, row),
  };
}
