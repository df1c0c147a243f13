/** The access log of this node's agents and models, and of the queues that it leads. It has counts for each hour, and no text. */
import type { Did } from '../../protocol/brand.ts';
import type { Store, Write } from '../../protocol/ports.ts';
import type { Identity, RequestRow } from '../../protocol/privacy/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { RequestObserver } from '../runtime/tokens/index.ts';
import { findSeparateVote, nameWork } from './requests.ts';
import type { Senders } from './senders.ts';

interface Tally extends Pick<RequestRow, 'kind' | 'name' | 'action'> {
  readonly identify: () => Identity | Promise<Identity>;
  count: number;
  refusedCount: number;
}

const bucket = 'access-log-1';
const hourMs = 3_600_000;
const keptMs = 90 * 24 * hourMs;
/** A request only adds to a counter. Senders are identified and rows are written this often, so a crash loses that much. */
const flushMs = 5_000;
/** Callers choose the names of skills. Beyond this number of rows in an hour, requests count as `other`. */
const rowsPerHourMax = 1_000;
const talliesMax = 10_000;

const keyOfHour = (atMs: number) => new Date(atMs).toISOString().slice(0, 13);

export type RequestLog = ReturnType<typeof openRequestLog>;

export function openRequestLog(
  peer: MeshPeer,
  store: Store,
  senders: Senders,
  onFatal: (error: unknown) => void,
) {
  let tallies = new Map<string, Tally>();
  let timer: NodeJS.Timeout | undefined;
  let flushed = Promise.resolve();
  let hour = { at: 0, rowCount: 0 };
  let isClosed = false;

  function start(key: string, facts: Omit<Tally, 'count' | 'refusedCount'>): Tally {
    if (tallies.size >= talliesMax) void flush();
    const tally = { ...facts, count: 0, refusedCount: 0 };
    tallies.set(key, tally);
    timer ??= setTimeout(flush, flushMs).unref();
    return tally;
  }

  function flush(): Promise<void> {
    const due = [...tallies.values()];
    tallies = new Map();
    clearTimeout(timer);
    timer = undefined;
    if (due.length > 0 && !isClosed) flushed = flushed.then(() => save(due)).catch(onFatal);
    return flushed;
  }

  async function save(due: readonly Tally[]): Promise<void> {
    const identities = await Promise.all(due.map(({ identify }) => identify()));
    const at = peer.nowMs() - (peer.nowMs() % hourMs);
    const writes: Write[] = [];
    if (hour.at !== at) {
      hour = { at, rowCount: 0 };
      for (const { key } of store.scan(bucket, '', keyOfHour(at - keptMs), 100_000)) {
        writes.push({ bucket, key, value: null });
      }
    }

    const rows = new Map<string, RequestRow>();
    for (const [index, { kind, name, action, count, refusedCount }] of due.entries()) {
      const { machineOwner, person = machineOwner, node } = identities[index]!;
      const head = {
        at,
        kind,
        name,
        action: hour.rowCount < rowsPerHourMax ? action : 'other',
        person,
        node,
      };
      const key = `${keyOfHour(at)} ${JSON.stringify([kind, name, head.action, person, node])}`;
      const before: RequestRow | null = rows.get(key) ?? JSON.parse(String(store.get(bucket, key) ?? 'null'));
      if (before === null) hour.rowCount += 1;
      rows.set(key, {
        ...head,
        count: count + (before?.count ?? 0),
        refusedCount: refusedCount + (before?.refusedCount ?? 0),
      });
    }

    for (const [key, row] of rows) writes.push({ bucket, key, value: JSON.stringify(row) });
    store.commit(writes);
  }

  const observer: RequestObserver = {
    noteMessage({ name }, from, message, isRefusal) {
      const action = nameWork(message);
      if (action === undefined || (action === 'vote' && findSeparateVote(message) === undefined)) return;

      const key = `${name}\n${action}\n${from}`;
      const tally =
        tallies.get(key) ??
        start(key, { kind: 'agent', name, action, identify: () => senders.identify(from as Did) });
      if (isRefusal) tally.refusedCount += 1;
      else tally.count += 1;
    },

    noteModelCall(name, who, isRefused) {
      const key = `${name} prompt ${who.node} ${who.signer}`;
      const tally =
        tallies.get(key) ?? start(key, { kind: 'model', name, action: 'prompt', identify: () => who });
      tally.count += 1;
      if (isRefused) tally.refusedCount += 1;
    },

    noteQueueCall({ request, agent, identify }, isRefused) {
      const { queue: name, do: action } = request;
      // Workers and waiting clients poll, so the other verbs would count time and not work.
      if (!isRefused && action !== 'add' && action !== 'finish' && action !== 'show') return;

      const key = `${name} ${action} ${agent}`;
      const tally = tallies.get(key) ?? start(key, { kind: 'queue', name, action, identify });
      const count = 'tasks' in request.with ? request.with.tasks.length : 1;
      tally.count += count;
      if (isRefused) tally.refusedCount += count;
    },
  };

  return {
    ...observer,

    /** The oldest first. */
    async read(sinceMs: number): Promise<RequestRow[]> {
      await flush();
      return store
        .scan(bucket, keyOfHour(sinceMs), '', Number.MAX_SAFE_INTEGER)
        .map(({ value }) => JSON.parse(String(value)));
    },

    async close(): Promise<void> {
      const last = flush();
      isClosed = true;
      await last;
    },
  };
}
