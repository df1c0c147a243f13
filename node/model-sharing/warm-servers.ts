/**
 * Keeps a call at the servers that have its model loaded, while waiting there costs less than loading it elsewhere.
 * The future wait is unknown, so the past one decides, as in the ski rental problem:
 *
 * - An unused server loads the model once its calls together have waited as long as that takes.
 * - A server that has recently served another model will have to swap back. So one call must have waited for two loads,
 *   and the server must have been idle for one.
 * - A busy server loads it only if no other has it. One whose own model is also loaded elsewhere goes first.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '../../protocol/brand.ts';
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import { parseJson } from '../../protocol/models/apis/index.ts';
import type { CatalogEntry } from './catalog.ts';
import { loadedPath, memoriesSchema, type ServerMemory } from './loaded-models.ts';
import { type createServerStates, keyOf } from './server-states.ts';
import type { Tunnels } from './tunnel.ts';
import { readAll } from './wire.ts';

interface NodeReport {
  memories?: Readonly<Record<string, ServerMemory>>;
  /** When the request for `memories` was sent. */
  readAt?: number;
  askedAt: number;
  arrived?: Promise<unknown>;
}

/** Ollama sends no notice when it loads a model, so a node is asked again after this time. */
const freshMs = { withOllama: 1_000, without: 60_000 };
/** A call waits this long for a server's report, and otherwise uses the earlier one. */
const reportWaitMs = { first: 1_500, later: 100 };
const reportTimeoutMs = 5_000;
/** A server without a call for this long is unused. */
const unusedMs = 60_000;
const entriesMax = 10_000;

export function isWorthLoading(
  { idleMs, loadMs }: ServerMemory,
  waited: { allMs: number; ownMs: number },
): boolean {
  return idleMs >= unusedMs ? waited.allMs >= loadMs : idleMs >= loadMs && waited.ownMs >= 2 * loadMs;
}

export function createWarmServers(tunnels: Tunnels, states: ReturnType<typeof createServerStates>) {
  const reports = new BoundedCache<NodeId, NodeReport>(entriesMax);
  /** The servers for which a report has been requested. */
  const known = new BoundedCache<string, true>(entriesMax);
  /** By server: the latest load that this node has caused. */
  const loads = new BoundedCache<string, { readonly model: string; readonly atMs: number }>(entriesMax);
  /** By model: the sum of its calls' waits, since one of its servers was last free. */
  const backlogs = new BoundedCache<string, { allMs: number; count: number; atMs: number }>(entriesMax);

  const memoryOf = (server: CatalogEntry) => reports.peek(server.node)?.memories?.[keyOf(server)];
  const callsAt = (server: CatalogEntry) => states.loadOf(server) * states.slotsOf(server);
  const reportAgeOf = (server: CatalogEntry) => Date.now() - (reports.peek(server.node)?.readAt ?? 0);
  const isWarm = (server: CatalogEntry) => !isCold(server) && !server.isHosted && isWorking(server);

  /** The queue inside a server makes it look slow or overdue. That is no fault while it completes calls. */
  function isWorking(server: CatalogEntry): boolean {
    if (!states.isAvoided(server)) return true;

    const { stalledMs = Infinity, loadMs = 0 } = memoryOf(server) ?? {};
    return !states.isResting(server) && stalledMs + reportAgeOf(server) < 2 * loadMs;
  }

  function loadAgeOf(server: CatalogEntry): number {
    const load = loads.peek(keyOf(server));
    return load?.model === server.model.name ? Date.now() - load.atMs : Infinity;
  }

  function isCold(server: CatalogEntry): boolean {
    const isReported = loadAgeOf(server) > reportAgeOf(server) + freshMs.withOllama;
    return isReported && memoryOf(server)?.loaded.includes(server.model.name) === false;
  }

  /** The idle time, counting a load that is not yet reported, so that the next model does not evict it. */
  function idleMsOf(server: CatalogEntry): number {
    const loadedAtMs = loads.peek(keyOf(server))?.atMs ?? -Infinity;
    return Math.min(memoryOf(server)!.idleMs, Date.now() - loadedAtMs);
  }

  /** Leaves out the servers in use that would evict the last copy of a model, if another can load without that. */
  function spareLastHolders(servers: readonly CatalogEntry[]): readonly CatalogEntry[] {
    const copies = Map.groupBy(
      servers.flatMap((server) => memoryOf(server)?.loaded ?? []),
      (model) => model,
    );
    const isNeeded = ({ idleMs, loaded }: ServerMemory) =>
      idleMs < unusedMs && loaded.some((model) => copies.get(model)!.length === 1);

    const others = servers.filter((server) => !isCold(server) || !isNeeded(memoryOf(server)!));
    return others.some((entry) => isCold(entry) && isWorking(entry)) ? others : servers;
  }

  async function readReport(node: NodeId, report: NodeReport): Promise<void> {
    const { askedAt } = report;
    const signal = AbortSignal.timeout(reportTimeoutMs);
    const stream = (await tunnels.connect(node)).request({ ':path': loadedPath }, { signal });
    const memories = memoriesSchema.safeParse(parseJson(String(await readAll(stream, 2 ** 20)))).data ?? {};
    if (askedAt < (report.readAt ?? 0)) return;

    report.memories = memories;
    report.readAt = askedAt;
  }

  /** Requests a report when the last one is stale, or a server is new. Without one, a server counts as warm. */
  function refreshNode(node: NodeId, servers: readonly CatalogEntry[]): Promise<unknown> | undefined {
    const report = reports.get(node, () => ({ askedAt: 0 }));
    const lacksOllama = report.memories !== undefined && Object.keys(report.memories).length === 0;
    const hasNew = servers.some((server) => known.peek(keyOf(server)) === undefined);
    for (const server of servers) known.set(keyOf(server), true);

    if (hasNew || Date.now() - report.askedAt > freshMs[lacksOllama ? 'without' : 'withOllama']) {
      report.askedAt = Date.now();
      // The call itself reports a node that cannot be reached.
      const reading = Promise.allSettled([readReport(node, report)]);
      if (hasNew || !lacksOllama) {
        report.arrived = Promise.race([reading, sleep(reportWaitMs[hasNew ? 'first' : 'later'])]);
      }
    }
    return report.arrived;
  }

  /** Ollama runs one call of a model at a time by default, so all further ones wait. */
  function sumWaits(warm: readonly CatalogEntry[]): number {
    const atMs = Date.now();
    const backlog = backlogs.get(warm[0]!.model.name, () => ({ allMs: 0, count: 0, atMs }));
    const isAnyFree = warm.some((server) => callsAt(server) === 0);

    backlog.allMs = isAnyFree ? 0 : backlog.allMs + backlog.count * (atMs - backlog.atMs);
    backlog.count = isAnyFree ? 0 : warm.reduce((sum, server) => sum + callsAt(server) - 1, 1);
    backlog.atMs = atMs;
    return backlog.allMs;
  }

  return {
    /** Reads what these servers have loaded, if there is a choice between them. */
    async refresh(servers: readonly CatalogEntry[]): Promise<void> {
      if (servers.length <= 1) return;

      const local = servers.filter(({ isHosted }) => !isHosted);
      const byNode = Map.groupBy(local, ({ node }) => node);
      await Promise.all([...byNode].map(([node, shared]) => refreshNode(node, shared)));
    },

    /** Leaves out the servers that should not load the model for a call that has waited `ownMs`. */
    narrow(servers: readonly CatalogEntry[], ownMs: number): readonly CatalogEntry[] {
      if (!servers.some(isCold)) return servers;

      const warm = servers.filter(isWarm);
      if (warm.length === 0) return spareLastHolders(servers);

      const waited = { allMs: sumWaits(warm), ownMs };
      return servers.filter(
        (server) => !isCold(server) || (callsAt(server) === 0 && isWorthLoading(memoryOf(server)!, waited)),
      );
    },

    /** Among servers with equal load, the highest goes first: a warm one, or else the one that was unused for longest. */
    rankOf: (server: CatalogEntry) => (isCold(server) ? idleMsOf(server) : Number.MAX_SAFE_INTEGER),

    /** Whether the server has changed to another model while a call queued there, and one of `servers` has the call's. */
    hasSwapped: (server: CatalogEntry, servers: readonly CatalogEntry[]) =>
      isCold(server) && servers.some(isWarm),

    noteAsked(server: CatalogEntry): void {
      if (isCold(server)) loads.set(keyOf(server), { model: server.model.name, atMs: Date.now() });
    },

    /** A reply that is late for this reason says nothing about the server's health. */
    isLoading: (server: CatalogEntry) => loadAgeOf(server) < 2 * (memoryOf(server)?.loadMs ?? 0),
  };
}
