/** The question for the usage of shared models, and its answer, summed over the serving nodes. */
import * as z from 'zod';
import { budgetStateSchema } from './model-budgets.ts';

export const usageGroups = ['day', 'person', 'agent', 'model', 'run', 'server'] as const;
export type UsageGroup = (typeof usageGroups)[number];

/** A report is read whole, so it keeps only this many of the dearest rows. */
export const usageRowsMax = 10_000;

const filter = z.string().max(400).optional();

/** The parameters of `GET /shared-models/usage`. */
export const usageQuerySchema = z.object({
  since: z
    .string()
    .regex(/^\d{4}(-\d\d){0,2}$/, 'must be YYYY, YYYY-MM or YYYY-MM-DD')
    .optional(),
  by: z
    .string()
    .default('server,person')
    .transform((text) => text.split(','))
    .pipe(z.array(z.enum(usageGroups)).max(usageGroups.length)),
  person: filter,
  agent: filter,
  run: filter,
  /** By run, it adds the calls outside runs, with an empty `run`. */
  outside: z.literal('true').optional(),
});
export type UsageQuery = z.infer<typeof usageQuerySchema>;

const label = z.string().optional();
const budgets = z.array(budgetStateSchema).max(8);

const usageSchema = z.object({
  day: label,
  /** The payer: a person, `token:NAME`, or the machine of work that has neither. */
  caller: label,
  /** Empty for a call that no agent has made, and for calls from before 0.13.0. */
  agent: label,
  model: label,
  run: label,
  server: label,
  machine: label,
  calls: z.number(),
  inputTokens: z.number(),
  outputTokens: z.number(),
  cost: z.number(),
  /** With exactly `by=server,person`: the budgets that apply to the payer now. */
  budgets: budgets.optional(),
});
export type ModelUsage = z.infer<typeof usageSchema>;
export type UsageSums = Pick<ModelUsage, 'calls' | 'inputTokens' | 'outputTokens' | 'cost'>;

/** Calls are booked by agent and model, and again by run. A busy mesh has a million runs a month. */
export const usageKeptDays = { agents: 400, runs: 90 } as const;
export type UsageLevel = keyof typeof usageKeptDays;

const storedLabel = z.string().max(400);
const sum = z.number().min(0).max(1e16);

/** All calls of one node that have these labels. */
export const usageRowSchema = z.object({
  level: z.enum(['agents', 'runs']),
  day: z.iso.date(),
  server: storedLabel,
  /** A person, `token:NAME`, or the DID of the calling node. */
  payer: storedLabel,
  agent: storedLabel,
  model: storedLabel,
  /** Empty outside a stored run. */
  run: storedLabel,
  calls: sum,
  inputTokens: sum,
  outputTokens: sum,
  cost: sum,
});
export type LevelRow = z.infer<typeof usageRowSchema>;

/** What one serving node reports. */
export const nodeUsageSchema = z.object({
  /** `by` decides which labels a row has. The dearest is first. */
  usage: z.array(usageSchema).max(usageRowsMax),
  /** The servers that are shared now, with the asker's budgets. The operator gets those of a person who has used nothing. */
  servers: z.array(z.object({ server: z.string(), machine: z.string(), budgets })),
  isCut: z.boolean(),
  /** Whether the rows cover all payers. If not, the rows cover only the calls that the asker has paid for. */
  isEverybody: z.boolean(),
});
export type NodeUsage = z.infer<typeof nodeUsageSchema>;

export interface UsageReport extends NodeUsage {
  /** The serving machines that have not answered, so that their usage is not in the sums. */
  readonly missing: readonly string[];
}

export const dayOf = (atMs: number) => new Date(atMs).toISOString().slice(0, 10);

export const noUsage: UsageSums = { calls: 0, inputTokens: 0, outputTokens: 0, cost: 0 };

export function addUsage(a: UsageSums, b: UsageSums, sign = 1): UsageSums {
  return {
    calls: a.calls + sign * b.calls,
    inputTokens: a.inputTokens + sign * b.inputTokens,
    outputTokens: a.outputTokens + sign * b.outputTokens,
    cost: a.cost + sign * b.cost,
  };
}

/** Sums the rows that have the same labels. */
export class UsageTable {
  readonly #rows = new Map<string, ModelUsage>();

  add(row: ModelUsage): void {
    const key = JSON.stringify([row.day, row.caller, row.agent, row.model, row.run, row.server, row.machine]);
    this.#rows.set(key, { ...this.#rows.get(key), ...row, ...addUsage(this.#rows.get(key) ?? noUsage, row) });
  }

  list(): Pick<NodeUsage, 'usage' | 'isCut'> {
    const rows = this.listAll();
    return { usage: rows.slice(0, usageRowsMax), isCut: rows.length > usageRowsMax };
  }

  /** The dearest is first. */
  listAll(): ModelUsage[] {
    const tokensOf = (row: ModelUsage) => row.inputTokens + row.outputTokens;
    return this.#rows
      .values()
      .filter((row) => row.calls > 0)
      .map((row) => ({ ...row, cost: Math.max(0, Math.round(row.cost * 1e9) / 1e9) }))
      .toArray()
      .sort((a, b) => b.cost - a.cost || tokensOf(b) - tokensOf(a));
  }
}
