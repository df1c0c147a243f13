/**
 * The tasks of a partition that wait on disk instead of in memory. They stand in one lane for each priority and owner.
 * The first tasks of every lane are in memory, so the order is the same as without a backlog.
 */
import type { LeaderRows } from '../raft/index.ts';
import type { QueueRows } from './queue-rows.ts';
import type { TaskRecord } from './task-record.ts';

interface Lane {
  readonly name: string;
  readonly owner: string;
  count: number;
  /** The task that was loaded last. The lane needs more once that one has started or ended. */
  last?: TaskRecord | undefined;
  /** The key of that task. A scan from here skips the rows that were deleted recently. */
  after?: string | undefined;
}

/** Every claim looks at every lane. Tasks of further lanes stay in memory. */
const lanesMax = 64;
const loadedAtOnce = 200;

export class Backlog {
  readonly #rows: LeaderRows;
  readonly #queue: QueueRows;
  readonly #lanes = new Map<string, Lane>();
  size = 0;

  constructor(rows: LeaderRows, queue: QueueRows) {
    this.#rows = rows;
    this.#queue = queue;
    const prefix = queue.keyOf('lane');
    for (const [key, count] of rows.scan(prefix, undefined, lanesMax)) {
      const name = key.slice(prefix.length);
      this.#lanes.set(name, { name, owner: name.split('/')[1]!, count: Number(count) });
      this.size += Number(count);
    }
  }

  /** Whether the task can wait on disk: nothing but its turn decides when it starts. */
  accepts(task: Partial<TaskRecord> & Pick<TaskRecord, 'owner'>): boolean {
    const { key, keys, after, stage, on, deadlineMs, fencing = 0, firstSeq, dueAt, addedAt } = task;
    if ((key ?? keys ?? after ?? stage ?? on ?? deadlineMs ?? firstSeq) !== undefined) return false;
    const fitsLanes = () => this.#lanes.size < lanesMax || this.hasLane(task);
    return fencing === 0 && dueAt === addedAt && fitsLanes();
  }

  hasLane(task: Pick<TaskRecord, 'owner' | 'priority'>): boolean {
    return this.size > 0 && this.#lanes.has(nameOfLane(task));
  }

  countOf(owner: string): number {
    return this.#lanes.values().reduce((sum, lane) => sum + (lane.owner === owner ? lane.count : 0), 0);
  }

  find(id: string): TaskRecord | undefined {
    return this.size === 0 ? undefined : this.#rows.get(this.#queue.keyOf('backlog', id));
  }

  push(task: TaskRecord): void {
    this.#change(task, 1);
    this.#queue.saveHead();
  }

  /** Takes a task out. The caller must store it as an open task next. */
  remove(task: TaskRecord): void {
    this.#change(task, -1);
  }

  /** Passes the next tasks of each lane that has none waiting in memory to `load`, which must remove them. */
  refill(queue: { load(task: TaskRecord): unknown }): void {
    for (const lane of this.size === 0 ? [] : this.#lanes.values()) {
      if (lane.last?.state === 'waiting' && lane.last.fencing === 0 && lane.last.firstSeq === undefined) {
        continue;
      }
      const tasks = this.#read(lane, lane.after, loadedAtOnce);
      lane.last = tasks.at(-1);
      lane.after = lane.last && this.#keyInLane(lane.name, lane.last.seq);
      for (const task of tasks) queue.load(task);
    }
  }

  /** The first tasks after `seq` of the owners that `includes` accepts, in order. */
  list(seq: number, limit: number, includes: (owner: string) => boolean): TaskRecord[] {
    const entries = [...this.#lanes.values()]
      .filter(({ owner }) => includes(owner))
      .flatMap(({ name }) => this.#rows.scan(this.#keyInLane(name), this.#keyInLane(name, seq), limit))
      .map(([key, id]) => ({ seq: Number(key.slice(-seqDigits)), id: id.slice(1, -1) }));
    return entries
      .sort((a, b) => a.seq - b.seq)
      .slice(0, limit)
      .map(({ id }) => this.find(id)!);
  }

  #read({ name }: Lane, after: string | undefined, limit: number): TaskRecord[] {
    return this.#rows.scan(this.#keyInLane(name), after, limit).map(([, id]) => this.find(id.slice(1, -1))!);
  }

  #change(task: TaskRecord, step: 1 | -1): void {
    const name = nameOfLane(task);
    const lane = this.#lanes.get(name) ?? { name, owner: task.owner, count: 0 };
    lane.count += step;
    this.size += step;
    if (lane.count === 0) this.#lanes.delete(name);
    else this.#lanes.set(name, lane);
    this.#rows.set(this.#queue.keyOf('backlog', task.id), step > 0 ? task : undefined);
    this.#rows.set(this.#keyInLane(name, task.seq), step > 0 ? task.id : undefined);
    this.#rows.set(this.#queue.keyOf('lane', name), lane.count || undefined);
  }

  #keyInLane(lane: string, seq?: number): string {
    return this.#queue.keyOf('inLane', `${lane}/${seq?.toString().padStart(seqDigits, '0') ?? ''}`);
  }
}

const seqDigits = 13;

function nameOfLane({ priority = 0, owner }: Pick<TaskRecord, 'owner' | 'priority'>): string {
  return `${priority}/${owner}`;
}
