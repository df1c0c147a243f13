/**
 * Chooses a queue's next task: by priority, then round-robin among owners, then oldest first. Of the tasks with one
 * `key`, only the first `limit` may run, and each holds its slot until it ends. A task also waits for its predecessors,
 * and for other tasks to release its `keys`.
 */
import { KeyIndex, KeyReservations } from './key-reservations.ts';
import { MinHeap } from './min-heap.ts';
import type { QueueWith } from './requests.ts';
import type { TaskRecord } from './task-record.ts';

export type ClaimFilter = Pick<QueueWith<'claim'>, 'id' | 'stage' | 'avoid'>;

/** What the claiming worker may take. A claim of one task by its id needs only `isSelected`. */
export interface WorkerFilter {
  isSelected(on: string | undefined): boolean;
  mayServe(on: string | undefined): boolean;
  mayRetry(task: TaskRecord): boolean;
}

const anyWorker: WorkerFilter = { isSelected: () => true, mayServe: () => true, mayRetry: () => true };

/** How many ready tasks a claim compares with `avoid` before it takes the first one, or leaves to other workers. */
const comparedMax = 64;

/** The `dueAt` of a call that no timer wakes. */
export const indefiniteAt = 7e15;

function holdsKey(task: TaskRecord): task is TaskRecord & { readonly key: string } {
  return task.key !== undefined && task.isRead !== true;
}

/** The ready tasks of one owner with one selector. Lanes take turns. */
interface Lane {
  readonly on: string | undefined;
  readonly tasks: MinHeap<TaskRecord>;
}

/** No selector of machines begins with a line break. */
const winnerMark = '\nwinner ';

/** Names the workers that may take a task: its winner, or else the workers on the machines that it selects. */
export const selectorOf = ({ on, winner }: TaskRecord) => (winner === undefined ? on : winnerMark + winner);
export const readWinner = (selector: string) =>
  selector.startsWith(winnerMark) ? selector.slice(winnerMark.length) : undefined;

export class TaskLine {
  /** All tasks that have not ended, by id. The heaps may hold outdated entries, which are skipped. */
  readonly open = new Map<string, TaskRecord>();
  /** By stage, priority and lane. */
  readonly #ready = new Map<string | undefined, Map<number, Map<string, Lane>>>();
  readonly #delayed = new MinHeap<TaskRecord>();
  readonly #keys = new Map<
    string,
    { readonly admitted: Set<TaskRecord>; readonly held: MinHeap<TaskRecord> }
  >();
  readonly #reservations = new KeyReservations((task, stage) => this.#makeReady(task, stage));
  /** The open tasks that wait for each task id. */
  readonly #successors = new Map<string, Set<TaskRecord>>();
  readonly #countByOwner = new Map<string, number>();
  /** Tasks that were due by this time have left `#delayed`. */
  #readyUntilMs = 0;

  countOf(owner: string): number {
    return this.#countByOwner.get(owner) ?? 0;
  }

  /** The task that runs, or is next to run, for this key. */
  findHolder(key: string): TaskRecord | undefined {
    return this.#keys.get(key)?.admitted.values().next().value;
  }

  /** Tasks enter in the order of their `seq`. */
  enter(task: TaskRecord): void {
    this.open.set(task.id, task);
    this.#countByOwner.set(task.owner, this.countOf(task.owner) + 1);
    if (task.state === 'working' || task.isReserved === true) this.#reservations.reserve(task);
    if (task.blockedBy === undefined) return this.#lineUp(task);
    for (const id of task.blockedBy) {
      this.#successors.set(id, (this.#successors.get(id) ?? new Set<TaskRecord>()).add(task));
    }
  }

  leave(task: TaskRecord): void {
    this.open.delete(task.id);
    const count = this.countOf(task.owner) - 1;
    if (count === 0) this.#countByOwner.delete(task.owner);
    else this.#countByOwner.set(task.owner, count);
    this.#reservations.release(task);
    for (const id of task.blockedBy ?? []) {
      const successors = this.#successors.get(id);
      if (successors?.delete(task) === true && successors.size === 0) this.#successors.delete(id);
    }
    if (!holdsKey(task) || task.blockedBy !== undefined) return;
    this.#keys.get(task.key)!.admitted.delete(task);
    this.#admit(task.key);
  }

  /** Records that a task is done. Returns its successors, which have changed. */
  unblockSuccessors(id: string): Iterable<TaskRecord> {
    const successors = this.#successors.get(id);
    if (successors === undefined) return [];
    this.#successors.delete(id);
    for (const task of successors) {
      const rest = task.blockedBy!.filter((dependency) => dependency !== id);
      task.blockedBy = rest.length === 0 ? undefined : rest;
      if (rest.length === 0) this.#lineUp(task);
    }
    return successors;
  }

  /** Makes an admitted task available to workers from its `dueAt` on. */
  offer(task: TaskRecord): void {
    // A call on probation is claimed by its id, and a call that waits without a time is offered when it is woken.
    if (task.state !== 'waiting' || task.probationMs !== undefined || task.dueAt === indefiniteAt) return;
    if (task.isReserved !== true) this.#reservations.release(task);
    this.#delayed.push(task.dueAt, task);
  }

  /** Picks a task for a claim and reserves its keys. */
  take({ id, stage, avoid }: ClaimFilter, atMs: number, worker = anyWorker): TaskRecord | undefined {
    const task = id === undefined ? this.#findNext(stage, avoid, worker, atMs) : this.open.get(id);
    if (task === undefined || !this.#mayStart(task, stage, atMs) || !worker.isSelected(selectorOf(task))) {
      return undefined;
    }
    if (this.#reservations.findConflict(task) !== undefined) return undefined;
    this.#reservations.reserve(task);
    this.#reservations.endTurn(task);
    return task;
  }

  /** Whether a claim in this stage has left tasks for other workers. */
  hasReady(stage: string | undefined): boolean {
    return this.#ready.has(stage);
  }

  /** The highest priority that is ready without a stage. It may be outdated until the next claim. */
  findReadyPriority(atMs: number): number | undefined {
    this.#makeDueReady(atMs);
    const ready = this.#ready.get(undefined);
    return ready && Math.max(...ready.keys());
  }

  #makeDueReady(atMs: number): void {
    this.#readyUntilMs = Math.max(this.#readyUntilMs, atMs);
    while (this.#delayed.leastRank <= atMs) {
      const due = this.#delayed.pop()!;
      if (this.#mayStart(due, due.stage, atMs)) this.#makeReady(due, due.stage);
    }
  }

  #findNext(
    stage: string | undefined,
    avoid: ClaimFilter['avoid'],
    worker: WorkerFilter,
    atMs: number,
  ): TaskRecord | undefined {
    this.#makeDueReady(atMs);
    let task = this.#popFor(stage, worker, atMs);
    if (avoid === undefined || task === undefined) return task;
    const avoided = new KeyIndex<true>();
    avoided.add(avoid, true);
    const skipped: TaskRecord[] = [];
    const { priority = 0 } = task;
    while (task?.keys?.some((key) => avoided.findOverlap(key)) === true) {
      skipped.push(task);
      task = skipped.length < comparedMax ? this.#popFor(stage, worker, atMs) : undefined;
    }
    // A preference never outranks a priority.
    if (task !== undefined && (task.priority ?? 0) < priority) skipped.push(task);
    const chosen = task === undefined || skipped.includes(task) ? skipped.shift() : task;
    for (const record of skipped) this.#makeReady(record, stage);
    return chosen;
  }

  #popFor(stage: string | undefined, worker: WorkerFilter, atMs: number): TaskRecord | undefined {
    const forOthers: TaskRecord[] = [];
    let task = this.#popStartable(stage, worker, atMs);
    while (task !== undefined && !worker.mayRetry(task)) {
      forOthers.push(task);
      task = forOthers.length < comparedMax ? this.#popStartable(stage, worker, atMs) : undefined;
    }

    for (const record of forOthers) this.#makeReady(record, stage);
    return task;
  }

  #popStartable(stage: string | undefined, worker: WorkerFilter, atMs: number): TaskRecord | undefined {
    for (let task = this.#popReady(stage, worker); task !== undefined; task = this.#popReady(stage, worker)) {
      if (this.#mayStart(task, stage, atMs)) {
        const conflict = this.#reservations.findConflict(task);
        if (conflict === undefined) return task;
        this.#reservations.wait(task, conflict);
      }
      this.#reservations.endTurn(task);

      // The leader's time goes back when it corrects its clock, so a ready task may have to wait again.
      const isEarly = atMs < task.dueAt && task.dueAt <= this.#readyUntilMs;
      if (isEarly && this.#mayStart(task, stage, task.dueAt)) this.offer(task);
    }
    return undefined;
  }

  #mayStart(task: TaskRecord, stage: string | undefined, atMs: number): boolean {
    const isWaitingHere = this.open.get(task.id) === task && task.state === 'waiting' && task.stage === stage;
    const isReady = task.dueAt <= atMs && task.blockedBy === undefined && task.question === undefined;
    if (!isWaitingHere || !isReady) return false;
    return !holdsKey(task) || this.#keys.get(task.key)!.admitted.has(task);
  }

  #popReady(stage: string | undefined, worker: WorkerFilter): TaskRecord | undefined {
    const ready = this.#ready.get(stage);
    if (ready === undefined) return undefined;

    for (const priority of [...ready.keys()].sort((a, b) => b - a)) {
      const lanes = ready.get(priority)!;
      const found = lanes.entries().find(([, { on }]) => worker.mayServe(on));
      if (found === undefined) continue;

      const [name, lane] = found;
      const task = lane.tasks.pop()!;
      lanes.delete(name);
      if (lane.tasks.size > 0) lanes.set(name, lane);
      if (lanes.size === 0) ready.delete(priority);
      if (ready.size === 0) this.#ready.delete(stage);
      return task;
    }
    return undefined;
  }

  #makeReady(task: TaskRecord, stage: string | undefined): void {
    const { priority = 0, owner } = task;
    const on = selectorOf(task);
    const name = on === undefined ? owner : `${owner} ${on}`;
    const ready = this.#ready.get(stage) ?? new Map<number, Map<string, Lane>>();
    const lanes = ready.get(priority) ?? new Map<string, Lane>();
    const lane = lanes.get(name) ?? { on, tasks: new MinHeap<TaskRecord>() };
    this.#ready.set(stage, ready.set(priority, lanes.set(name, lane)));
    lane.tasks.push(task.seq, task);
  }

  /** A task takes its place for `key` only after its predecessors are done, so the two orders cannot deadlock. */
  #lineUp(task: TaskRecord): void {
    if (!holdsKey(task)) return this.offer(task);
    const key = this.#keys.get(task.key) ?? { admitted: new Set(), held: new MinHeap() };
    this.#keys.set(task.key, key);
    if (task.state === 'working') key.admitted.add(task);
    else key.held.push(task.seq, task);
    this.#admit(task.key);
  }

  #admit(key: string): void {
    const { admitted, held } = this.#keys.get(key)!;
    for (let task = held.pop(); task !== undefined; task = held.pop()) {
      if (this.open.get(task.id) !== task) continue;
      if (admitted.size >= (task.limit ?? 1)) return held.push(task.seq, task);
      admitted.add(task);
      this.offer(task);
    }
    if (admitted.size === 0) this.#keys.delete(key);
  }
}
