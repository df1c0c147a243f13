/** Runs on the leader of the shared log. Assigns the partitions to the nodes that report, and sends them the table. */
import type { NodeId } from '../../../../protocol/brand.ts';
import { toHex } from '../../../../protocol/bytes.ts';
import { addStats, type QueueStats } from '../../../../protocol/queue/index.ts';
import {
  type Assignment,
  balance,
  type HeldLog,
  listLogNames,
  type PartitionMessageOf,
  type PartitionTable,
  type QueueLayout,
} from '../../../../protocol/queue/partitions/index.ts';
import { type PartitionParts, reportMs, sendMessage, silenceMs } from './parts.ts';

interface Reporter {
  readonly atMs: number;
  readonly isWilling: boolean;
  readonly held: ReadonlyMap<string, HeldLog>;
  /** The table that the node has, or was last sent. */
  tableId: string;
  wantsReply: boolean;
}

export interface AssignerInit {
  /** The committed layouts. */
  readonly layouts: ReadonlyMap<string, QueueLayout>;
  readonly isMoving: (queue: string) => boolean;
  readonly nameOf: (node: NodeId) => string;
}

/** A new leader listens this long, so that it leaves the partitions where they are. */
const listenMs = 1.5 * reportMs;
const reportersMax = 4_096;

export class PartitionAssigner {
  readonly #parts: PartitionParts;
  readonly #init: AssignerInit;
  readonly #reporters = new Map<NodeId, Reporter>();
  #assigned = new Map<string, Pick<Assignment, 'node' | 'next'>>();
  /** The latest statistics of each log. */
  readonly #stats = new Map<string, QueueStats>();
  readonly #idPrefix: string;
  #sinceMs: number | undefined;
  #updatedAtMs = 0;
  #awakeAtMs = 0;
  #table: PartitionTable = { routes: [], lost: [] };
  #tableText = '';
  #tableCount = 0;

  constructor(parts: PartitionParts, init: AssignerInit) {
    this.#parts = parts;
    this.#init = init;
    this.#idPrefix = toHex(parts.core.rng.bytes(6));
  }

  hear(from: NodeId, { isWilling, held, tableId }: PartitionMessageOf<'report'>, atMs: number): void {
    if (this.#reporters.size >= reportersMax && !this.#reporters.has(from)) return;
    const isTrusted = this.#parts.isTrusted(from);
    this.#reporters.set(from, {
      atMs,
      tableId,
      wantsReply: true,
      isWilling: isTrusted && isWilling,
      held: new Map(isTrusted ? held.map((partition) => [partition.log, partition]) : []),
    });
  }

  /** Sends the table to a node that has asked the wrong log. */
  introduce(node: NodeId, atMs: number): void {
    if (!this.#reporters.has(node)) {
      this.hear(node, { about: 'report', isWilling: false, held: [], tableId: '' }, atMs);
    }
  }

  forgetNode(node: NodeId): void {
    this.#reporters.delete(node);
  }

  /** Whether a node reports that the store no longer has one of these logs. */
  isLost(logs: readonly string[]): boolean {
    return this.#reporters.values().some(({ held }) => logs.some((log) => held.get(log)?.isLost));
  }

  /** The statistics from the latest reports, or `undefined` if no partition has reported. */
  describe(queue: string): QueueStats | undefined {
    const set = this.#init.layouts.get(queue)?.current;
    const logs = set === undefined ? [] : listLogNames(set);
    const parts = logs.flatMap((log) => this.#stats.get(log) ?? []);
    if (parts.length === 0) return undefined;
    const route = this.#table.routes.find((route) => route.set.id === set!.id);
    const partitions = logs.map((log, at) => showPartition(route?.partitions[at], this.#stats.get(log)));
    return { ...addStats(queue, parts), partitions };
  }

  /** Updates the assignment, and sends the table to the nodes that lack it or wait for a reply. */
  update(atMs: number): void {
    this.#sinceMs ??= this.#init.layouts.size === 0 ? Number.NEGATIVE_INFINITY : atMs;
    if (atMs - this.#sinceMs < listenMs) return;
    // If this node was blocked, it could not read reports. So give the reporters time before judging their
    // silence.
    if (atMs - this.#updatedAtMs > reportMs) this.#awakeAtMs = atMs;
    this.#updatedAtMs = atMs;
    for (const [node, reporter] of atMs - this.#awakeAtMs < reportMs ? [] : this.#reporters) {
      if (atMs - reporter.atMs > silenceMs) this.#reporters.delete(node);
    }
    this.#assign();
    this.#table = this.#writeTable();
    const text = JSON.stringify(this.#table);
    if (text !== this.#tableText) this.#tableCount += 1;
    this.#tableText = text;
    const tableId = `${this.#idPrefix}-${this.#tableCount}`;
    for (const [node, reporter] of this.#reporters) {
      const table = reporter.tableId === tableId ? undefined : this.#table;
      if (table !== undefined || reporter.wantsReply) {
        sendMessage(this.#parts, node, { about: 'table', tableId, table });
      }
      Object.assign(reporter, { tableId, wantsReply: false });
    }
  }

  #assign(): void {
    const reporters = this.#reporters;
    const willing = [...reporters].flatMap(([node, { isWilling }]) => (isWilling ? node : [])).sort();
    const placed = [...this.#init.layouts].flatMap(([queue, { current }]) =>
      (current === undefined || this.#init.isMoving(queue) ? [] : listLogNames(current)).map((log) => {
        const { node, next } = this.#assigned.get(log) ?? {};
        const owner = reporters.has(node!) ? node : this.#findHolder(log);
        return { queue, log, owner, node: willing.includes(next!) ? next : owner };
      }),
    );
    balance(placed, willing);
    this.#assigned = new Map(
      placed.map(({ log, owner, node }) => {
        const heldBy = (reporter: NodeId | undefined) => reporters.get(reporter!)?.held.get(log);
        // The owner keeps serving while the next node copies the log.
        const isHandingOver = node !== owner && heldBy(owner)?.isCurrent && !heldBy(node)?.isCurrent;
        return [log, isHandingOver ? { node: owner, next: node } : { node }];
      }),
    );
  }

  /** The node that serves the log, or else one that has a copy. */
  #findHolder(log: string): NodeId | undefined {
    const rank = ({ held }: Reporter) => held.get(log)!.term ?? Number(held.get(log)!.isCurrent);
    const holders = [...this.#reporters].filter(([, { held }]) => held.has(log));
    return holders.sort(([, a], [, b]) => rank(b) - rank(a))[0]?.[0];
  }

  #writeTable(): PartitionTable {
    const table: PartitionTable = { routes: [], lost: [] };
    const known = new Set<string>();
    for (const [queue, { current: set, version, lost = [], missing = [] }] of this.#init.layouts) {
      table.lost.push(...lost.map((log) => ({ queue, log, isMissing: missing.includes(log) })));
      if (set === undefined) continue;
      const partitions = listLogNames(set).flatMap((log) => {
        known.add(log);
        const assigned = this.#assigned.get(log);
        if (assigned === undefined) return [];
        const { term, stats, problem } = this.#reporters.get(assigned.node!)?.held.get(log) ?? {};
        if (stats !== undefined) this.#stats.set(log, stats);
        return { ...assigned, name: assigned.node && this.#init.nameOf(assigned.node), term, problem };
      });
      table.routes.push({ queue, set, version, partitions });
    }
    for (const log of this.#stats.keys()) if (!known.has(log)) this.#stats.delete(log);
    return table;
  }
}

export function showPartition(assignment: Assignment | undefined, stats: QueueStats | undefined) {
  const { node, name, term } = assignment ?? {};
  const open = stats && stats.waiting + stats.working;
  return term === undefined ? { open } : { node, name, open };
}
