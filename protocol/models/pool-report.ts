/** How the shared servers have fared over the last hour or day. A pool is the servers that share the same models. */
import * as z from 'zod';

export const poolPeriods = {
  hour: { stepMs: 30_000, stepCount: 120 },
  day: { stepMs: 900_000, stepCount: 96 },
} as const;
export type PoolPeriod = keyof typeof poolPeriods;
export const poolPeriodSchema = z.enum(['hour', 'day']);

const amount = z.number().min(0);
const sumsSchema = z.object({
  /** Integrals over time. Divided by a duration, they are mean numbers of slots and calls. */
  slotMs: amount,
  busyMs: amount,
  waitingMs: amount,
  /** A call and its tokens count when it ends. */
  calls: amount,
  inputTokens: amount,
  outputTokens: amount,
  /** The prompt tokens that a server has looked up in its cache, and how many of them it has found. */
  cacheQueries: amount,
  cacheHits: amount,
  /** The calls that a budget, a rate limit or the server has refused, or that the server has broken off. */
  refusals: amount,
  restarts: amount,
});
export type PoolSums = z.infer<typeof sumsSchema>;

const sumNames = sumsSchema.keyof().options;
export const noPoolSums = Object.fromEntries(sumNames.map((name) => [name, 0])) as Readonly<PoolSums>;

export function addPoolSums(a: PoolSums, b: Partial<PoolSums> = {}): PoolSums {
  const sums = { ...a };
  for (const name of sumNames) sums[name] += b[name] ?? 0;
  return sums;
}

const serverSchema = z.object({
  name: z.string(),
  /** `gone`: it is no longer shared. */
  state: z.enum(['up', 'down', 'gone']),
  /** These three are of this moment. */
  slots: amount,
  running: amount,
  waiting: amount,
  sums: sumsSchema,
});

/** What one serving node reports. Each step has its start in Unix ms. */
export const nodePoolsSchema = z.array(
  z.object({
    models: z.array(z.string()),
    servers: z.array(serverSchema),
    steps: z.array(z.tuple([z.number(), sumsSchema])),
  }),
);
export type NodePools = z.infer<typeof nodePoolsSchema>;
export type PoolServer = z.infer<typeof serverSchema> & { readonly machine: string };

export interface Pool {
  readonly models: readonly string[];
  readonly servers: readonly PoolServer[];
  /** The sums for each step of the period, the oldest first. The last step is not over. */
  readonly steps: readonly PoolSums[];
}

export interface PoolReport {
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly stepMs: number;
  /** The largest first. */
  readonly pools: readonly Pool[];
  /** The machines that have served models and do not answer, so that their servers are in no sum. */
  readonly missing: readonly string[];
}

export function findPeriodStart(period: PoolPeriod, nowMs: number): number {
  const { stepMs, stepCount } = poolPeriods[period];
  return (Math.floor(nowMs / stepMs) - stepCount + 1) * stepMs;
}

/** @param replies each machine's name, with its report if it has answered */
export function sumPools(
  replies: readonly (readonly [string, NodePools | undefined])[],
  period: PoolPeriod,
  nowMs: number,
): PoolReport {
  const { stepMs, stepCount } = poolPeriods[period];
  const sinceMs = findPeriodStart(period, nowMs);
  const parts = replies.flatMap(([machine, pools = []]) => pools.map((pool) => ({ ...pool, machine })));

  const pools = [...Map.groupBy(parts, ({ models }) => JSON.stringify(models)).values()].map((own): Pool => {
    const steps = Array.from({ length: stepCount }, (): PoolSums => noPoolSums);
    for (const [atMs, sums] of own.flatMap((part) => part.steps)) {
      const at = (atMs - sinceMs) / stepMs;
      if (at in steps) steps[at] = addPoolSums(steps[at]!, sums);
    }

    const servers = own.flatMap(({ machine, servers }) => servers.map((server) => ({ ...server, machine })));
    return { models: own[0]!.models, servers, steps };
  });

  pools.sort((a, b) => b.servers.length - a.servers.length || a.models.join().localeCompare(b.models.join()));
  const missing = replies.flatMap(([machine, reply]) => (reply === undefined ? machine : [])).sort();
  return { sinceMs, untilMs: nowMs, stepMs, pools, missing };
}
