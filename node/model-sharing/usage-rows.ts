/**
 * The stored usage of a node's shared servers. Each call is booked three times: by payer, which the budgets count; also by
 * agent and model; and also by run. So a question reads no more rows than it needs.
 */
import { setImmediate } from 'node:timers/promises';
import {
  addUsage,
  dayOf,
  type LevelRow,
  noUsage,
  type UsageLevel,
  type UsageSums,
  usageKeptDays,
} from '../../protocol/models/usage-report.ts';
import type { Store } from '../../protocol/ports.ts';

export interface Booking {
  readonly server: string;
  /** A person, `token:NAME`, or the DID of the calling node. */
  readonly payer: string;
  readonly agent: string;
  readonly model: string;
  /** Empty outside a stored run. */
  readonly run: string;
}

export interface UsageRow extends Booking, UsageSums {
  readonly day: string;
}

/** Its keys are `server, day, payer`. */
const totalsBucket = 'model-usage-1';
/** Its keys are `level, day, server, payer, agent, model, run`. */
const detailsBucket = 'model-details-1';
const pageRows = 5_000;

const toKey = (...fields: readonly string[]) => fields.map((field) => field.replaceAll('\n', ' ')).join('\n');

export class UsageRows {
  readonly #store: Store;
  readonly #nowMs: () => number;
  /** The changes that are not stored yet, by bucket and key. */
  readonly #changes = {
    [totalsBucket]: new Map<string, UsageSums>(),
    [detailsBucket]: new Map<string, UsageSums>(),
  };
  #prunedOn = '';

  constructor(store: Store, nowMs: () => number) {
    this.#store = store;
    this.#nowMs = nowMs;
  }

  add(day: string, { server, payer, agent, model, run }: Booking, change: UsageSums): void {
    const book = (changes: Map<string, UsageSums>, key: string) =>
      changes.set(key, addUsage(changes.get(key) ?? noUsage, change));

    book(this.#changes[totalsBucket], toKey(server, day, payer));
    book(this.#changes[detailsBucket], toKey('agents', day, server, payer, agent, model, ''));
    if (run !== '') book(this.#changes[detailsBucket], toKey('runs', day, server, payer, agent, model, run));
  }

  /**
   * Returns the rows by agent and by run that have changed.
   * @param others are stored in the same transaction
   */
  flush(others: Parameters<Store['commit']>[0] = []): LevelRow[] {
    const writes = Object.entries(this.#changes).flatMap(([bucket, changes]) =>
      [...changes].map(([key, change]) => {
        const stored = this.#store.get(bucket, key);
        const sums = addUsage(stored === undefined ? noUsage : JSON.parse(stored as string), change);
        return { bucket, key, value: sums.calls === 0 ? null : JSON.stringify(sums) };
      }),
    );
    if (writes.length + others.length === 0) return [];

    this.#store.commit([...writes, ...others, ...this.#listOutdated()]);
    for (const changes of Object.values(this.#changes)) changes.clear();
    return writes.flatMap(({ bucket, key, value }) =>
      bucket === detailsBucket && value ? toRow(key, value) : [],
    );
  }

  /** Once a day, and again while a page was full. */
  #listOutdated() {
    const today = dayOf(this.#nowMs());
    if (this.#prunedOn === today) return [];

    const oldest = (days: number) => dayOf(this.#nowMs() - days * 86_400_000);
    const details = Object.entries(usageKeptDays).flatMap(([level, days]) =>
      this.#store.scan(detailsBucket, toKey(level, ''), toKey(level, oldest(days)), pageRows),
    );
    const totals = this.readTotals('').filter(({ day }) => day < oldest(usageKeptDays.agents));
    if (details.length < pageRows) this.#prunedOn = today;

    return [
      ...details.map(({ key }) => ({ bucket: detailsBucket, key, value: null })),
      ...totals.map((row) => ({
        bucket: totalsBucket,
        key: toKey(row.server, row.day, row.payer),
        value: null,
      })),
    ];
  }

  /** The stored rows by server, day and payer. `since` is a UTC day or month. */
  readTotals(since: string): UsageRow[] {
    return this.#store.scan(totalsBucket, '', '', Number.MAX_SAFE_INTEGER).flatMap(({ key, value }) => {
      const [server = '', day = '', payer = ''] = key.split('\n');
      const labels = { server, day, payer, agent: '', model: '', run: '' };
      return day < since ? [] : { ...labels, ...(JSON.parse(value as string) as UsageSums) };
    });
  }

  /**
   * Yields every call, by agent and model. What only the totals have, because a release before 0.13.0 has booked it,
   * follows without an agent and a model.
   */
  async *readAgents(since: string): AsyncGenerator<UsageRow> {
    const totals = new Map(this.readTotals(since).map((row) => [toKey(row.server, row.day, row.payer), row]));

    for await (const row of this.readDetails('agents', since)) {
      const key = toKey(row.server, row.day, row.payer);
      const total = totals.get(key);
      if (total !== undefined) totals.set(key, { ...total, ...addUsage(total, row, -1) });
      yield row;
    }
    yield* totals.values().filter(({ calls }) => calls > 0);
  }

  /** The level `runs` has only the calls of runs. */
  async *readDetails(level: UsageLevel, since: string): AsyncGenerator<LevelRow> {
    for (let from = toKey(level, since); ; await setImmediate()) {
      const page = this.#store.scan(detailsBucket, from, toKey(level, '~'), pageRows + 1);
      for (const { key, value } of page.slice(0, pageRows)) yield toRow(key, value as string);
      if (page.length <= pageRows) return;
      from = page.at(-1)!.key;
    }
  }
}

function toRow(key: string, value: string): LevelRow {
  const [level, day = '', server = '', payer = '', agent = '', model = '', run = ''] = key.split('\n');
  const labels = { level: level as UsageLevel, day, server, payer, agent, model, run };
  return { ...labels, ...(JSON.parse(value) as UsageSums) };
}
