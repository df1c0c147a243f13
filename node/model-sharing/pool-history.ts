/** Records the slots, calls and tokens of this node's shared servers over the last hour and day, for the page Models. */
import { isDeepStrictEqual } from 'node:util';
import {
  addPoolSums,
  findPeriodStart,
  type NodePools,
  noPoolSums,
  type PoolPeriod,
  type PoolSums,
  poolPeriodSchema,
  poolPeriods,
} from '../../protocol/models/pool-report.ts';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import type { Store, Write } from '../../protocol/ports.ts';
import type { CacheCounts } from './engine-slots.ts';
import type { Call } from './served-call.ts';

export interface PoolHistoryComponents {
  readonly store: Store;
  nowMs(): number;
  readLoad(server: ModelServer): Pick<ServerRecord, 'slots' | 'running' | 'waiting'>;
  /** The counters of a server that exports them. Of any other, the replies tell what its cache has found. */
  readCache(server: ModelServer): CacheCounts | undefined;
  /** The DIDs of the agents whose servers do not answer. */
  listDown(): ReadonlySet<string>;
  onFatal(error: unknown): void;
}

interface ServerRecord {
  name: string;
  port: string;
  models: readonly string[];
  /** The latest registration in this process. */
  server?: ModelServer;
  isShared?: boolean;
  cache?: CacheCounts | undefined;
  slots: number;
  running: number;
  waiting: number;
  /** The time up to which its slots and calls are in the steps. */
  countedMs: number;
}

export type CallEnd = Pick<Call, 'used' | 'cachedTokens' | 'hasFailed'>;

/** The period follows. */
export const poolsPath = '/pools/';

/** Its keys are `period, start` for a step, and `server, agent` for a server's name and models. */
const bucket = 'pool-history-1';
/** No event says that a server is down, or that its slots have changed. */
const sampleMs = 10_000;
/** A crash loses at most this much. */
const flushMs = 60_000;

export class PoolHistory {
  readonly #parts: PoolHistoryComponents;
  /** By the DID of the agent, because the servers of one share have one name. */
  readonly #servers = new Map<string, ServerRecord>();
  /** By the start of the step, and then by the agent of the server. */
  readonly #steps: Record<PoolPeriod, Map<number, Map<string, PoolSums>>> = {
    hour: new Map(),
    day: new Map(),
  };
  #flushedMs: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(parts: PoolHistoryComponents) {
    this.#parts = parts;
    this.#flushedMs = parts.nowMs();

    for (const { key, value } of parts.store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)) {
      const [kind = '', id = ''] = key.split('\n');
      const stored = JSON.parse(value as string);
      if (kind === 'server') Object.assign(this.#find(id), stored);
      else this.#steps[kind as PoolPeriod].set(Number(id), new Map(stored));
    }
  }

  /** An agent registers an unchanged server again when that is back, perhaps at another port. */
  add(agent: string, server: ModelServer): void {
    const record = this.#advance(agent);
    const { url, headers } = server;
    const isBack = record.server && isDeepStrictEqual({ ...record.server, url, headers }, server);
    if (isBack) this.#book(agent, { restarts: 1 });

    const models = server.models.map(({ name }) => name).sort();
    const labels = { name: server.name, port: new URL(url).port, models };
    const { slots } = this.#parts.readLoad(server);
    Object.assign(record, labels, { server, slots, isShared: true, cache: this.#parts.readCache(server) });

    this.#parts.store.commit([{ bucket, key: `server\n${agent}`, value: JSON.stringify(labels) }]);
    this.#timer ??= setInterval(() => this.#tick(), sampleMs).unref();
  }

  remove(agent: string): void {
    if (this.#servers.has(agent)) Object.assign(this.#advance(agent), { slots: 0, isShared: false });
  }

  noteRefusal(agent: string): void {
    this.#book(agent, { refusals: 1 });
  }

  /** Tracks one call of the agent. Call this when the call begins to wait. */
  track(agent: string) {
    let state: 'waiting' | 'running' = 'waiting';
    this.#advance(agent).waiting += 1;

    return {
      start: (): void => {
        const record = this.#advance(agent);
        state = 'running';
        record.waiting -= 1;
        record.running += 1;
      },
      end: ({ used, cachedTokens, hasFailed }: CallEnd = {}): void => {
        const record = this.#advance(agent);
        const isStated = record.cache === undefined && cachedTokens !== undefined;
        record[state] -= 1;

        this.#book(agent, {
          refusals: Number(hasFailed === true),
          ...(used && { calls: 1, inputTokens: used.input, outputTokens: used.output }),
          ...(used && isStated && { cacheQueries: used.input, cacheHits: cachedTokens }),
        });
      },
    };
  }

  report(period: PoolPeriod): NodePools {
    this.#sample();
    const sinceMs = findPeriodStart(period, this.#parts.nowMs());
    const steps = [...this.#steps[period]].filter(([atMs]) => atMs >= sinceMs);
    const shown = [...this.#servers].filter(
      ([agent, { isShared }]) => isShared || steps.some(([, step]) => step.has(agent)),
    );

    const hasTwin = (own: ServerRecord) =>
      shown.some(([, other]) => other !== own && other.name === own.name);
    return [...Map.groupBy(shown, ([, { models }]) => JSON.stringify(models)).values()].map((pool) => ({
      models: [...pool[0]![1].models],
      servers: pool.map(([agent, record]) => ({
        name: hasTwin(record) ? `${record.name}:${record.port}` : record.name,
        ...this.#describe(record),
        sums: steps.reduce((sums, [, step]) => addPoolSums(sums, step.get(agent)), noPoolSums),
      })),
      steps: steps.map(([atMs, step]) => [
        atMs,
        pool.reduce((sums, [agent]) => addPoolSums(sums, step.get(agent)), noPoolSums),
      ]),
    }));
  }

  stop(): void {
    if (this.#timer === undefined) return;

    clearInterval(this.#timer);
    this.#sample();
    this.#flush();
  }

  #describe({ isShared, server, slots }: ServerRecord) {
    if (!isShared) return { state: 'gone', slots, running: 0, waiting: 0 } as const;
    return { ...this.#parts.readLoad(server!), state: slots === 0 ? 'down' : 'up', slots } as const;
  }

  #tick(): void {
    this.#sample();
    try {
      if (this.#parts.nowMs() - this.#flushedMs >= flushMs) this.#flush();
    } catch (error) {
      this.#parts.onFatal(error);
    }
  }

  #sample(): void {
    const down = this.#parts.listDown();

    for (const [agent, record] of this.#servers) {
      const { isShared, server, cache: earlier } = this.#advance(agent);
      if (!isShared) continue;

      const cache = this.#parts.readCache(server!);
      record.slots = down.has(agent) ? 0 : this.#parts.readLoad(server!).slots;
      record.cache = cache;
      // The counters of a server that has restarted begin again.
      if (cache && earlier && cache.queries >= earlier.queries && cache.hits >= earlier.hits) {
        this.#book(agent, {
          cacheQueries: cache.queries - earlier.queries,
          cacheHits: cache.hits - earlier.hits,
        });
      }
    }
  }

  #find(agent: string): ServerRecord {
    const countedMs = this.#parts.nowMs();
    return this.#servers.getOrInsertComputed(agent, () => ({
      name: '',
      port: '',
      models: [],
      slots: 0,
      running: 0,
      waiting: 0,
      countedMs,
    }));
  }

  /** Books the time since the server's last change. Call it before each change. */
  #advance(agent: string): ServerRecord {
    const record = this.#find(agent);
    const { slots, running, waiting } = record;
    const { stepMs } = poolPeriods.hour;
    const nowMs = this.#parts.nowMs();

    let fromMs =
      slots + running + waiting === 0 ? nowMs : Math.max(record.countedMs, findPeriodStart('day', nowMs));
    while (fromMs < nowMs) {
      const ms = Math.min(nowMs - fromMs, stepMs - (fromMs % stepMs));
      this.#book(agent, { slotMs: slots * ms, busyMs: running * ms, waitingMs: waiting * ms }, fromMs);
      fromMs += ms;
    }
    record.countedMs = nowMs;
    return record;
  }

  #book(agent: string, added: Partial<PoolSums>, atMs = this.#parts.nowMs()): void {
    for (const period of poolPeriodSchema.options) {
      const startMs = atMs - (atMs % poolPeriods[period].stepMs);
      const step = this.#steps[period].getOrInsertComputed(startMs, () => new Map());
      step.set(agent, addPoolSums(step.get(agent) ?? noPoolSums, added));
    }
  }

  #flush(): void {
    const nowMs = this.#parts.nowMs();
    const writes: Write[] = [];

    for (const period of poolPeriodSchema.options) {
      for (const [atMs, step] of this.#steps[period]) {
        const key = `${period}\n${atMs}`;
        if (atMs < findPeriodStart(period, nowMs)) {
          this.#steps[period].delete(atMs);
          writes.push({ bucket, key, value: null });
        } else if (atMs + poolPeriods[period].stepMs > this.#flushedMs) {
          writes.push({ bucket, key, value: JSON.stringify([...step]) });
        }
      }
    }

    for (const [agent, { isShared }] of this.#servers) {
      if (isShared || this.#steps.day.values().some((step) => step.has(agent))) continue;

      this.#servers.delete(agent);
      writes.push({ bucket, key: `server\n${agent}`, value: null });
    }

    this.#flushedMs = nowMs;
    if (writes.length > 0) this.#parts.store.commit(writes);
  }
}
