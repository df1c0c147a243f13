/** Runs on the leader of the shared log. Carries out the steps of moving a queue, each of which may take many turns. */
import type { QueueService } from '../../../../protocol/queue/index.ts';
import {
  copyQueue,
  deleteQueueRows,
  type FileCopy,
  frozenKey,
  listLogNames,
  type PartitionSet,
} from '../../../../protocol/queue/partitions/index.ts';
import { queueLimits } from '../../../../protocol/queue/requests.ts';
import { type LeaderRows, writeEntry } from '../../../../protocol/raft/index.ts';
import type { HeldPartition } from './held-partition.ts';
import type { PartitionHost } from './partition-host.ts';
import type { PartitionParts } from './parts.ts';

export interface MoverInit {
  readonly rows: LeaderRows;
  readonly service: QueueService;
  readonly host: PartitionHost;
  /** Whether this node still leads the term in which the mover was created. */
  readonly isLeading: () => boolean;
  /** Resolves after the next turn. There is one at least every tick. */
  readonly nextTurn: () => Promise<void>;
}

export interface Move {
  readonly queue: string;
  readonly from: PartitionSet | undefined;
  readonly to: PartitionSet;
  readonly version: number;
  /** Stops the requests to the queue. */
  readonly pause: () => void;
}

/** Longer than the election of a stream's leader. */
const failingMsMax = 10_000;
const filesAtOnce = 8;

/** Every method rejects with a reason for the user, also when this node has stopped leading. */
export class QueueMover {
  readonly #parts: PartitionParts;
  readonly #init: MoverInit;
  /** The logs that the current move uses. */
  readonly #borrowed = new Map<string, HeldPartition>();

  constructor(parts: PartitionParts, init: MoverInit) {
    this.#parts = parts;
    this.#init = init;
  }

  /** Copies the queue into the target. The logs stay with this node until {@link release}. */
  async copy({ queue, from, to, version, pause }: Move): Promise<void> {
    const { rows, service } = this.#init;
    for (const log of listLogNames(to)) await this.#createLog(log, queue);
    const targets = await this.#borrow(queue, to, 'lead');
    // The partitions are served until this node has caught up with them.
    if (from !== undefined) await this.#borrow(queue, from, 'follow');
    pause();
    const sources = from === undefined ? [] : await this.#borrow(queue, from, 'lead');
    const terms = new Map([...sources, ...targets].map((held) => [held, held.log.term!]));
    const rowsOf = (logs: readonly HeldPartition[]) =>
      logs.length === 0 ? [rows] : logs.map((held) => terms.get(held)!.rows);
    const check = () => {
      if ([...terms].some(([held, term]) => held.log.term !== term)) throw new Error('NATS was interrupted');
    };
    for (const source of from === undefined ? [] : rowsOf(sources)) {
      source.set(frozenKey, Math.max(version, source.get<number>(frozenKey) ?? 0));
    }
    await this.commit(rowsOf(sources), check);

    const openMax = to.count === 0 ? queueLimits.openMax - service.loadedCount : undefined;
    const steps = copyQueue({ queue, sources: rowsOf(sources), targets: rowsOf(targets), openMax });
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done && step.value !== undefined) throw new Error(step.value);
      if (step.done) return;
      await this.#copyFiles(step.value, sources, targets);
      await this.commit(rowsOf(targets), check);
      await this.#untilStorageIsFree(rowsOf(targets), 'work', check);
    }
  }

  release(): void {
    for (const held of this.#borrowed.values()) held.isBorrowed = false;
    this.#borrowed.clear();
  }

  /** Deletes a queue's rows from the shared log. */
  async clear(queue: string): Promise<void> {
    const { rows } = this.#init;
    await this.#untilStorageIsFree([rows], 'other');
    for (const _ of deleteQueueRows(rows, queue)) {
      await this.commit([rows]);
      await this.#untilStorageIsFree([rows], 'other');
    }
  }

  /** Runs a generator, one step in each turn. */
  async run(steps: Iterable<void>): Promise<void> {
    for (const _ of steps) await this.commit([this.#init.rows]);
  }

  async commit(logs: readonly LeaderRows[], check?: () => void): Promise<void> {
    let count = 0;
    for (const rows of logs) rows.whenCommitted(() => count++);
    this.#parts.wake();
    await this.#until(() => count === logs.length, check);
  }

  async #until(isDone: () => boolean, check?: () => void): Promise<void> {
    for (; ; await this.#init.nextTurn()) {
      if (!this.#init.isLeading()) throw new Error('the leader has changed');
      check?.();
      if (isDone()) return;
    }
  }

  #untilStorageIsFree(
    logs: readonly LeaderRows[],
    need: 'work' | 'other',
    check?: () => void,
  ): Promise<void> {
    return this.#until(() => {
      const verdicts = logs.map((rows) => rows.checkQuota(need));
      if (verdicts.includes('full')) throw new Error('the storage quota in NATS is too small for a copy');
      return !verdicts.includes('later');
    }, check);
  }

  /** A new stream may need a moment to elect its leader. */
  async #createLog(log: string, queue: string): Promise<void> {
    const { core, workStore } = this.#parts;
    const store = workStore!.openLog(log, queue);
    const sizes = { length: 0, liveLength: 0, rowBytes: 0 };
    const head = { group: log, absorbed: [], state: 'open' as const, start: 1, previousTerm: 1, ...sizes };
    for (const untilMs = core.clock.nowMs() + failingMsMax; ;) {
      const againAtMs = core.clock.nowMs() + 1_000;
      const outcome = await store
        .append({ index: 1, head, entry: writeEntry(1, []) })
        .catch((error: Error) => error);
      if (outcome === true) return;
      if (outcome === false) throw new Error(`the log ${log} exists already`);
      if (core.clock.nowMs() > untilMs) throw outcome;
      await this.#until(() => core.clock.nowMs() >= againAtMs);
    }
  }

  async #borrow(queue: string, set: PartitionSet, role: 'follow' | 'lead'): Promise<HeldPartition[]> {
    const { clock } = this.#parts.core;
    let logs: HeldPartition[] = [];
    let workedAtMs: number = clock.nowMs();
    await this.#until(() => {
      // A copy that turns out to be outdated is replaced by a new one.
      logs = listLogNames(set).map((log, index) =>
        this.#init.host.open({ log, queue, index, count: set.count }),
      );
      for (const held of logs) {
        this.#borrowed.set(held.spec.log, held);
        held.isBorrowed = true;
        if (role === 'lead') held.lead(undefined);
        else if (held.log.role === 'keep') held.log.role = 'follow';
      }
      const problem = logs.find(({ log }) => log.problem !== undefined)?.log.problem;
      if (problem === undefined) workedAtMs = clock.nowMs();
      else if (clock.nowMs() - workedAtMs > failingMsMax) throw new Error(problem);
      return logs.every(({ log }) => (role === 'lead' ? log.term !== undefined : log.isCurrent));
    });
    return logs;
  }

  async #copyFiles(files: readonly FileCopy[], sources: HeldPartition[], targets: HeldPartition[]) {
    const storeOf = (held: HeldPartition | undefined) => (held?.store ?? this.#parts.workStore)!;
    const distinct = [...new Map(files.map((file) => [`${file.sha256} ${file.to}`, file])).values()];
    while (distinct.length > 0) {
      await Promise.all(
        distinct.splice(0, filesAtOnce).map(async ({ sha256, from, to }) => {
          if (await storeOf(sources[from]).getFile(sha256)) await storeOf(targets[to]).putFile(sha256);
        }),
      );
    }
    await this.#until(() => true);
  }
}
