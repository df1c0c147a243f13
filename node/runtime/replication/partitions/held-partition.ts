/** One partition on the node that serves or copies it: its log, its rows, its files and the nodes that watch it. */
import type { Did, NodeId } from '../../../../protocol/brand.ts';
import { QueueService } from '../../../../protocol/queue/index.ts';
import { frozenKey, type HeldLog } from '../../../../protocol/queue/partitions/index.ts';
import {
  fileRowPrefix,
  type KeeperPacket,
  keyBeyond,
  type LeaderRows,
  type ReplicatedService,
  SeparateLog,
  type StoreReader,
  type WorkStore,
} from '../../../../protocol/raft/index.ts';
import { createCallReader } from '../call-reader.ts';
import { ReplicatedFiles, withWorkStore } from '../replicated-files.ts';
import { type PartitionParts, silenceMs } from './parts.ts';

export interface PartitionSpec {
  readonly log: string;
  readonly queue: string;
  readonly index: number;
  readonly count: number;
}

export interface HeldPartitionInit {
  readonly spec: PartitionSpec;
  /** Appended to the names of the buckets. */
  readonly suffix: string;
  readonly isTableRecent: () => boolean;
  /** The open tasks that this node has in memory, in all logs. */
  readonly countLoaded: () => number;
}

interface Watcher {
  readonly atMs: number;
  readonly workerCount: number;
  /** The priority that the watching node was last told. */
  priority?: number | null;
}

const watchersMax = 4_096;
const none = () => undefined;
/** Runs in a log that this node leads but must not serve. */
const noService: ReplicatedService = {
  load: () => true,
  hear: none,
  tick: none,
  forgetNode: none,
  adopt: () => false,
  beforeSeal: none,
  endTurn: none,
};

export class HeldPartition {
  readonly spec: PartitionSpec;
  readonly suffix: string;
  readonly log: SeparateLog<ReplicatedService>;
  readonly store: WorkStore | undefined;
  readonly #parts: PartitionParts;
  readonly #init: HeldPartitionInit;
  readonly #files: ReplicatedFiles;
  readonly #watchers = new Map<NodeId, Watcher>();
  /** The version of the queue's partition layout that this node serves. Unset if it serves no requests. */
  #version: number | undefined;
  /** Set while a move uses the log, so that the table does not count. */
  isBorrowed = false;
  isDropped = false;

  constructor(parts: PartitionParts, init: HeldPartitionInit) {
    const { core, workStore, fetchFile, foldedLengthMax } = parts;
    const { spec, suffix } = init;
    this.#parts = parts;
    this.#init = init;
    this.spec = spec;
    this.suffix = suffix;
    this.store = workStore?.openLog(spec.log, spec.queue);
    const rows: StoreReader = {
      get: (bucket, key) => core.store.get(`${bucket}${suffix}`, key),
      scan: (bucket, ...range) => core.store.scan(`${bucket}${suffix}`, ...range),
    };
    this.log = new SeparateLog(rows, {
      self: core.self,
      name: spec.log,
      foldedLengthMax,
      mayClaim: () => this.isBorrowed || init.isTableRecent(),
      createService: (leaderRows) => this.#createService(leaderRows),
    });
    const fetch = withWorkStore(fetchFile, () => ({
      store: this.store,
      mustUpload: this.log.role === 'lead',
    }));
    this.#files = new ReplicatedFiles(rows, (...args) => this.isDropped || fetch(...args));
  }

  get service(): QueueService | undefined {
    const service = this.log.term?.service;
    return service instanceof QueueService ? service : undefined;
  }

  /** Without a version, this node leads the log but serves no requests. */
  lead(version: number | undefined): void {
    const isServing = this.#version !== undefined && version !== undefined && this.service !== undefined;
    if (version !== this.#version && !isServing) this.log.restartService();
    this.#version = version;
    this.log.role = 'lead';
  }

  holdsFile(sha256: string): boolean {
    const prefix = `${fileRowPrefix}${sha256}/`;
    return this.log.disk.scanRows(prefix, keyBeyond(prefix), 1).length > 0;
  }

  describe(atMs: number): HeldLog {
    const { service, log } = this;
    return {
      log: this.spec.log,
      isCurrent: log.isCurrent,
      term: service && log.disk.state.term,
      stats: service?.describe(this.spec.queue, atMs),
      problem: log.problem,
      isLost: log.isLost,
    };
  }

  hear(from: NodeId, packet: KeeperPacket): void {
    if (packet.word.kind === 'calls') this.log.term?.countRequests(packet.lines.length);
    this.service?.hear(from, packet, this.#parts.core.clock.nowMs());
    this.#parts.wake();
  }

  watch(node: NodeId, workerCount: number, atMs: number): void {
    if (this.#watchers.size < watchersMax) this.#watchers.set(node, { atMs, workerCount });
  }

  forgetNode(node: NodeId): void {
    this.#watchers.delete(node);
    this.service?.forgetNode(node);
  }

  tick(atMs: number): void {
    for (const [node, watcher] of this.#watchers) {
      if (atMs - watcher.atMs > silenceMs) this.#watchers.delete(node);
    }
    if (this.log.role !== 'keep') this.#files.tick(atMs);
    this.log.tick(atMs);
  }

  /** `notify` is called for each watcher that does not know the highest priority that is ready. */
  endTurn(atMs: number, notify: (node: NodeId, priority: number | null) => void): void {
    this.log.endTurn(atMs);
    const { service } = this;
    const isWatched = service !== undefined && this.#watchers.size > 0;
    const priority = isWatched ? (service.findReadyPriority(this.spec.queue, atMs) ?? null) : undefined;
    this.log.fold();
    this.#applyEffects();
    if (priority === undefined) return;
    for (const [node, watcher] of this.#watchers) {
      if (watcher.priority !== priority) notify(node, priority);
      watcher.priority = priority;
    }
  }

  #applyEffects(): void {
    const { core, send, wake, isStopped } = this.#parts;
    for (const effect of this.log.effects.drain()) {
      if (effect.type === 'persist') {
        core.turn.persist(`${effect.bucket}${this.suffix}`, effect.key, effect.value);
      } else if (effect.type === 'fetch-file') {
        this.#files.want(effect.file);
      } else if (effect.type === 'call-store') {
        void effect.run(this.store!).then((apply) => {
          if (this.isDropped || isStopped()) return;
          apply();
          wake();
        });
      } else if (effect.word.kind === 'answers') {
        send(effect.to, { word: { kind: 'answers', log: this.spec.log }, lines: effect.lines });
      } else if (effect.word.kind === 'hold') {
        for (const file of effect.word.files) {
          this.#files.want(file, effect.word.agent as Did, (problem) =>
            this.hear(core.self, { word: { kind: 'held', file, problem }, lines: [] }),
          );
        }
      }
    }
  }

  #createService(rows: LeaderRows): ReplicatedService {
    if ((this.#version ?? 0) <= (rows.get<number>(frozenKey) ?? 0)) return noService;
    const { core, isTrusted, findGroup } = this.#parts;
    const self = { keepers: () => [core.self], nameOf: () => '', isHeard: () => true };
    // The leader forwards the requests of nodes that do not know partitions.
    const readCall = createCallReader(this.#parts, isTrusted, (node) => node === findGroup()?.leader);
    const countWorkers = () => this.#watchers.values().reduce((sum, watcher) => sum + watcher.workerCount, 0);
    return new QueueService({ rows, effects: this.log.effects, isTrusted, ...self }, readCall, {
      ...this.#parts.leaderClock,
      isServer: (node) => core.servers.has(node),
      signPayer: (payer, endsAt) => this.#parts.tokens.payers.sign(payer, endsAt),
      onCall: (call, isRefused) => this.#parts.tokens.observer?.noteQueueCall(call, isRefused),
      partition: { ...this.spec, countWorkers },
      countLoaded: this.#init.countLoaded,
    });
  }
}
