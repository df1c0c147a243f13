/** Creates the Raft service when the mesh first uses a job or queue, so that it costs nothing until then. */

import type { NodeId } from '../../../protocol/brand.ts';
import {
  flowsQueue,
  jobsQueue,
  type KeeperShown,
  type QueueStats,
  rowPrefixes,
} from '../../../protocol/queue/index.ts';
import { stateQueuePrefix } from '../../../protocol/queue/requests.ts';
import {
  erasureKey,
  fileRowPrefix,
  keeperBuckets,
  keyBeyond,
  nameOfKeeper,
  readKeeperPacket,
  rowsOfEntry,
  scrubbedKey,
} from '../../../protocol/raft/index.ts';
import { hasRows, type PeerCore } from '../core/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import type { TokenService } from '../tokens/index.ts';
import { KeeperService, type ReplicationInit } from './keeper-service.ts';
import type { KeyedEvents } from './keyed-events.ts';
import { type CallRemains, redactCalls } from './redact-calls.ts';
import { StateFiles } from './state-files.ts';

/** One node's copy of the replicated log. */
export interface ReplicaShown {
  readonly hasGroup: boolean;
  readonly hasCopy: boolean;
  readonly isKeeper: boolean;
  readonly isRestored: boolean;
  /** Whether the log is in a work store. */
  readonly isExternal: boolean;
  /** The last log entry. The copy with the highest term, then the highest index, is the most complete. */
  readonly last: { readonly term: number; readonly index: number };
  /** The number of unfinished tasks in each queue. */
  readonly openTasks: Readonly<Record<string, number>>;
  readonly otherKeepers: readonly KeeperShown[];
  /** The queues whose tasks are in partitions, and not in this copy. */
  readonly partitionedQueues: readonly string[];
}

/** How long a node that has started may take to hear a leader. Heuristic: the first dials, and two elections. */
const leaderSearchMs = 10_000;

export class ReplicationModule {
  readonly #core: PeerCore;
  readonly #tokens: TokenService;
  readonly #init: ReplicationInit;
  readonly #sinceMs: number;
  readonly keyed: KeyedEvents;
  made: KeeperService | undefined;

  constructor(core: PeerCore, tokens: TokenService, init: ReplicationInit) {
    this.#tokens = tokens;
    this.#core = core;
    this.#init = init;
    this.keyed = { files: new StateFiles(core.clock) };
    this.#sinceMs = Math.max(0, core.clock.nowMs());
  }

  get service(): KeeperService {
    this.made ??= new KeeperService(this.#core, this.#init, {
      sinceMs: this.#sinceMs,
      tokens: this.#tokens,
      keyed: this.keyed,
    });
    return this.made;
  }

  start(): void {
    if (this.#init.workStore !== undefined || hasRows(this.#core.store, keeperBuckets.state)) {
      void this.service;
    }
  }

  onPacket(from: NodeId, bytes: Uint8Array): void {
    const packet = readKeeperPacket(bytes);
    if (packet === undefined) this.#core.countIgnored('keepers', 'unreadable');
    else this.service.hear(from, packet);
  }

  /** Asks nothing in a mesh that has no queues, because that would make its nodes choose keepers. */
  redactCalls(agent: LocalAgent, space: string, entity: string, done: (remains: CallRemains) => void): void {
    if (this.made?.machine.group === undefined) return done({});
    redactCalls(this.made, this.#core.clock, agent, { space, entity }).then(done, (error: unknown) =>
      done({ historyProblem: String(error) }),
    );
  }

  /** Whether this node's replica contains an unfinished job. */
  get hasOpenJobs(): boolean {
    return this.#hasRow(`${rowPrefixes.open}${jobsQueue}/`);
  }

  get hasOpenFlows(): boolean {
    return this.#hasRow(`${rowPrefixes.open}${flowsQueue}/`);
  }

  /** Whether a task in this node's replica refers to the file. */
  holdsFile(sha256: string): boolean {
    const held = this.made?.isStopped === false ? [...this.made.partitions.host.held.values()] : [];
    return (
      this.#hasRow(`${fileRowPrefix}${sha256}/`) || held.some((partition) => partition.holdsFile(sha256))
    );
  }

  /** Like `holdsFile`, but it includes the entries that are not applied yet. A stopped node needs every file. */
  needsFile(sha256: string): boolean {
    if (this.made?.isStopped !== false) return true;
    return this.holdsFile(sha256) || this.made.machine.disk.unfolded.some((entry) => entry.includes(sha256));
  }

  /** Whether this node knows a leader, and is not a keeper whose rows may be outdated. */
  get maySweepFiles(): boolean {
    const { self, transport } = this.#core;
    const { group, isStale, disk } = this.made?.machine ?? {};
    if (group?.leader === undefined || isStale) return false;

    const isFollowing = disk!.hasCopy && [self, ...transport.peers()].includes(group.leader);
    return isFollowing || !group.keepers.includes(self);
  }

  /** Whether it has also had to do with states. */
  get maySweepStates(): boolean {
    if (!this.maySweepFiles) return false;

    const { store } = this.#core;
    const hasErased = this.#hasRow(erasureKey) || store.get(keeperBuckets.state, scrubbedKey) !== undefined;
    return this.keyed.files.isInUse || hasErased || this.#hasRow(`${rowPrefixes.queue}${stateQueuePrefix}`);
  }

  /**
   * Lists the Raft voters and their reachability as last reported by the leader. A voter that has lost its leader uses
   * its own connections instead.
   */
  listKeepers(): readonly KeeperShown[] {
    const group = this.made?.machine.group;
    if (group?.leader === undefined) return [];
    const near = [this.#core.self, ...this.#core.transport.peers()];
    const isCutOff = group.keepers.includes(this.#core.self) && !near.includes(group.leader);
    const isHeard = (node: NodeId) =>
      isCutOff ? near.includes(node) : node === this.#core.self || group.silent?.includes(node) !== true;
    return group.keepers.map((node) => ({ node, name: nameOfKeeper(group, node), isHeard: isHeard(node) }));
  }

  /** Whether this node has just started, and knows its group only from its disk. */
  get isSeekingLeader(): boolean {
    return this.made?.machine.isStale === true && this.#core.clock.nowMs() - this.#sinceMs < leaderSearchMs;
  }

  /** Whether this node is a keeper that was restored from a backup and may not vote yet. */
  get isAwaitingReadmission(): boolean {
    const machine = this.made?.machine;
    if (machine?.group?.external !== undefined) return false;
    return machine?.disk.restored !== undefined && machine.group?.keepers.includes(this.#core.self) === true;
  }

  /** Describes what a forced recovery on this node would continue from. The method reads every open task. */
  describeReplica(): ReplicaShown {
    const machine = this.made?.machine;
    const { self, transport } = this.#core;
    const group = machine?.group;
    const open = new Set(
      machine?.disk
        .scanRows(rowPrefixes.open, keyBeyond(rowPrefixes.open), Number.MAX_SAFE_INTEGER)
        .map(([key]) => key),
    );
    for (const [key, value] of machine?.disk.unfolded.flatMap(rowsOfEntry) ?? []) {
      if (value === '') open.delete(key);
      else if (key.startsWith(rowPrefixes.open)) open.add(key);
    }
    const openTasks = new Map<string, number>();
    for (const key of open) {
      const queue = key.split('/')[1]!;
      openTasks.set(queue, (openTasks.get(queue) ?? 0) + 1);
    }
    return {
      hasGroup: group !== undefined,
      hasCopy: machine?.mayRecover === true,
      isKeeper: group?.keepers.includes(self) === true,
      isRestored: machine?.disk.restored !== undefined,
      isExternal: group?.external !== undefined,
      last: machine?.disk.last ?? { term: 0, index: 0 },
      openTasks: Object.fromEntries(openTasks),
      partitionedQueues: (
        machine?.disk.scanRows(rowPrefixes.layout, keyBeyond(rowPrefixes.layout), Number.MAX_SAFE_INTEGER) ??
        []
      )
        .filter(([, layout]) => JSON.parse(layout).current !== undefined)
        .map(([key]) => key.split('/')[1]!),
      otherKeepers: (group?.keepers ?? [])
        .filter((node) => node !== self)
        .map((node) => ({
          node,
          name: nameOfKeeper(group, node),
          isHeard: transport.peers().includes(node),
        })),
    };
  }

  /** Returns queue statistics. The list is empty unless this node is the leader. */
  listStats(): readonly QueueStats[] {
    return this.made?.machine.service?.listStats(this.#core.clock.nowMs()) ?? [];
  }

  #hasRow(prefix: string): boolean {
    if (this.made === undefined || this.made.isStopped) return false;
    return this.#core.store.scan(keeperBuckets.rows, prefix, keyBeyond(prefix), 1).length > 0;
  }
}
