/**
 * The partitions that this node holds. The node follows and serves the partitions that the table assigns to it, and
 * deletes the rest.
 */
import type { NodeId } from '../../../../protocol/brand.ts';
import { listLogNames, type PartitionTable } from '../../../../protocol/queue/partitions/index.ts';
import { keeperBuckets, writeEntry } from '../../../../protocol/raft/index.ts';
import { HeldPartition, type PartitionSpec } from './held-partition.ts';
import { type PartitionParts, reportMs, sendMessage } from './parts.ts';

/** Maps the suffix of a copy's buckets to its partition, or to `null` while the copy is being deleted. */
export const partitionsBucket = 'partitions-1';
/**
 * A node that has lost the leader serves this much longer. If the node is cut off, other nodes have taken its
 * partitions by then.
 */
const servesAloneMs = 20_000;
/** Each log that is being copied holds a few megabytes in memory. */
const copyingMax = 4;
const deletedPerTick = 4_000;

export class PartitionHost {
  readonly #parts: PartitionParts;
  readonly #countShared: () => number;
  readonly held = new Map<string, HeldPartition>();
  /** The suffixes of the copies that are being deleted. */
  readonly #dropped: string[] = [];
  /** For each lost log: the key of the next row to send. */
  readonly #copiedTo = new Map<string, string>();
  #lastSlot = 0;
  #table: PartitionTable | undefined;
  #tableAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: PartitionParts, countShared: () => number) {
    this.#parts = parts;
    this.#countShared = countShared;
    for (const { key, value } of parts.core.store.scan(partitionsBucket, '', '', Number.MAX_SAFE_INTEGER)) {
      const spec: PartitionSpec | null = JSON.parse(String(value));
      this.#lastSlot = Math.max(this.#lastSlot, Number(key.slice(1)));
      if (spec === null) this.#dropped.push(key);
      else this.#hold(spec, key);
    }
  }

  get isIdle(): boolean {
    return this.held.size + this.#dropped.length === 0;
  }

  /** Whether a service is still loading and needs another turn immediately. */
  get isLoading(): boolean {
    return this.held.size > 0 && this.held.values().some(({ log }) => log.term?.isLoaded === false);
  }

  /** The open tasks that this node has in memory, in all logs. */
  countLoaded(): number {
    return this.held
      .values()
      .reduce((sum, partition) => sum + (partition.service?.loadedCount ?? 0), this.#countShared());
  }

  /** Returns this node's copy of a partition, which may be new. */
  open(spec: PartitionSpec): HeldPartition {
    const known = this.held.get(spec.log);
    if (known !== undefined) return known;
    const suffix = `#${++this.#lastSlot}`;
    this.#parts.core.turn.persist(partitionsBucket, suffix, JSON.stringify(spec));
    return this.#hold(spec, suffix);
  }

  /** Called with every reply of the leader. */
  follow(table: PartitionTable, atMs: number): void {
    const { core, workStore, findGroup } = this.#parts;
    this.#table = table;
    this.#tableAtMs = atMs;
    const needed = new Set(table.lost.map(({ log }) => log));
    for (const { queue, set, version, partitions } of table.routes) {
      for (const [index, log] of listLogNames(set).entries()) {
        const { node, next, term } = partitions[index] ?? {};
        const isAssigned = (node === core.self || next === core.self) && workStore !== undefined;
        // A copy is kept until another node serves the partition, because it may be needed again.
        if (isAssigned || term === undefined) needed.add(log);
        const held = isAssigned ? this.open({ log, queue, index, count: set.count }) : this.held.get(log);
        if (held === undefined || held.isBorrowed) continue;
        if (isAssigned && node === core.self) held.lead(version);
        else held.log.role = isAssigned ? 'follow' : 'keep';
        if (held.log.isCurrent) held.log.advance(atMs);
      }
    }
    // A group that a node has just founded, cut off from its mesh, knows nothing about the partitions.
    const { external, absorbed = [] } = findGroup() ?? {};
    if (external === undefined && absorbed.length === 0) return;
    for (const held of this.held.values()) {
      if (!needed.has(held.spec.log) && !held.isBorrowed) this.#drop(held);
    }
    for (const { log } of table.lost) this.#sendCopy(log);
  }

  /** Handles the leader's confirmation of a page of a lost log. */
  continueCopy(log: string, to: string): void {
    const held = this.held.get(log);
    if (held === undefined || !this.#copiedTo.has(log)) return;
    if (to === '') return this.#drop(held);
    if (to <= this.#copiedTo.get(log)!) return;
    this.#copiedTo.set(log, to);
    this.#sendCopy(log);
  }

  tick(atMs: number): void {
    let copyingCount = 0;
    for (const held of this.held.values()) {
      const { log } = held;
      if (atMs - this.#tableAtMs > servesAloneMs && !held.isBorrowed) log.role = 'keep';
      const isCopying = log.role !== 'keep' && !log.isCurrent && log.problem === undefined;
      if (!isCopying || ++copyingCount <= copyingMax) held.tick(atMs);
    }
    this.#deleteSome();
  }

  endTurn(atMs: number): void {
    const news = new Map<NodeId, [string, number | null][]>();
    for (const held of this.held.values()) {
      held.endTurn(atMs, (node, priority) =>
        news.set(node, [...(news.get(node) ?? []), [held.spec.log, priority]]),
      );
      if (held.log.isOutdated) this.#drop(held);
    }
    for (const [node, logs] of news) sendMessage(this.#parts, node, { about: 'ready', logs });
  }

  #hold(spec: PartitionSpec, suffix: string): HeldPartition {
    const held = new HeldPartition(this.#parts, {
      spec,
      suffix,
      isTableRecent: () => this.#parts.core.clock.nowMs() - this.#tableAtMs < 2 * reportMs,
      countLoaded: () => this.countLoaded(),
    });
    this.held.set(spec.log, held);
    return held;
  }

  #sendCopy(log: string): void {
    const held = this.held.get(log);
    const leader = this.#parts.findGroup()?.leader;
    if (held === undefined || leader === undefined || !this.#table?.lost.some((lost) => lost.log === log)) {
      return;
    }
    held.log.role = 'keep';
    const { disk } = held.log;
    // The end of this turn applies the last entries.
    if (disk.folded < disk.lastIndex) return;
    if (!disk.hasCopy) return this.#drop(held);
    const from = this.#copiedTo.get(log) ?? '';
    const { rows, to } = disk.readPage(from);
    this.#copiedTo.set(log, from);
    sendMessage(this.#parts, leader, { about: 'copy', log, to }, writeEntry(0, rows));
  }

  #drop(held: HeldPartition): void {
    held.log.role = 'keep';
    held.isDropped = true;
    this.held.delete(held.spec.log);
    this.#copiedTo.delete(held.spec.log);
    this.#dropped.push(held.suffix);
    this.#parts.core.turn.persist(partitionsBucket, held.suffix, 'null');
  }

  #deleteSome(): void {
    const { store, turn } = this.#parts.core;
    const [suffix] = this.#dropped;
    if (suffix === undefined) return;
    const bucket = `${keeperBuckets.rows}${suffix}`;
    const rows = store.scan(bucket, '', '', deletedPerTick);
    for (const { key } of rows) turn.persist(bucket, key, null);
    if (rows.length === deletedPerTick) return;
    turn.persist(`${keeperBuckets.state}${suffix}`, 'state', null);
    turn.persist(partitionsBucket, suffix, null);
    this.#dropped.shift();
  }
}
