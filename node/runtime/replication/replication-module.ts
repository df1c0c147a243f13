/** The keepers' desk is made when the mesh first uses a job or a queue: until then a node pays nothing for it. */
import type { NodeId } from '../../../protocol/brand.ts';
import {
  flowsQueue,
  jobsQueue,
  type KeeperShown,
  type QueueStats,
  rowPrefixes,
} from '../../../protocol/queue/index.ts';
import {
  fileRowPrefix,
  keeperBuckets,
  keyBeyond,
  nameOfKeeper,
  readKeeperPacket,
} from '../../../protocol/raft/index.ts';
import { hasRows, type PeerCore } from '../core/index.ts';
import type { TokenService } from '../tokens/index.ts';
import { KeeperService, type KeepingInit } from './keeper-service.ts';

export class ReplicationModule {
  readonly #core: PeerCore;
  readonly #tokens: TokenService;
  readonly #init: KeepingInit;
  readonly #sinceMs: number;
  made: KeeperService | undefined;

  constructor(core: PeerCore, tokens: TokenService, init: KeepingInit) {
    this.#tokens = tokens;
    this.#core = core;
    this.#init = init;
    this.#sinceMs = Math.max(0, core.clock.nowMs());
  }

  get service(): KeeperService {
    this.made ??= new KeeperService(this.#core, this.#init, { sinceMs: this.#sinceMs, tokens: this.#tokens });
    return this.made;
  }

  start(): void {
    if (hasRows(this.#core.store, keeperBuckets.state)) void this.service;
  }

  onPacket(from: NodeId, bytes: Uint8Array): void {
    const packet = readKeeperPacket(bytes);
    if (packet === undefined) this.#core.countIgnored('keepers', 'unreadable');
    else this.service.hear(from, packet);
  }

  /** Whether this node keeps a job that has not ended. */
  get hasOpenJobs(): boolean {
    return this.#hasRow(`${rowPrefixes.open}${jobsQueue}/`);
  }

  get hasOpenFlows(): boolean {
    return this.#hasRow(`${rowPrefixes.open}${flowsQueue}/`);
  }

  /** Whether a task that this node keeps names the file. */
  holdsFile(sha256: string): boolean {
    return this.#hasRow(`${fileRowPrefix}${sha256}/`);
  }

  /** As their leader last told it. A keeper that has lost its leader goes by its own connections. */
  listKeepers(): readonly KeeperShown[] {
    const group = this.made?.machine.group;
    if (group?.leader === undefined) return [];
    const near = [this.#core.self, ...this.#core.transport.peers()];
    const isCutOff = group.keepers.includes(this.#core.self) && !near.includes(group.leader);
    const isHeard = (node: NodeId) =>
      isCutOff ? near.includes(node) : node === this.#core.self || group.silent?.includes(node) !== true;
    return group.keepers.map((node) => ({ node, name: nameOfKeeper(group, node), isHeard: isHeard(node) }));
  }

  /** Only the leader has them. */
  listStats(): readonly QueueStats[] {
    return this.made?.machine.service?.listStats(this.#core.clock.nowMs()) ?? [];
  }

  #hasRow(prefix: string): boolean {
    if (this.made === undefined || this.made.isStopped) return false;
    return this.#core.store.scan(keeperBuckets.rows, prefix, keyBeyond(prefix), 1).length > 0;
  }
}
