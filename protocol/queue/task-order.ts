/**
 * Chooses a queue's next task: by priority, then round-robin among owners, then oldest first. Of the tasks with one
 * key, only the first `limit` may run, and each holds its slot until it ends.
 */
import { MinHeap } from './min-heap.ts';
import type { TaskRecord } from './task-record.ts';

export class TaskLine {
  /** All that have not ended, by id. The heaps skip what is not here. */
  readonly open = new Map<string, TaskRecord>();
  readonly #ready = new Map<number, Map<string, MinHeap<TaskRecord>>>();
  readonly #delayed = new MinHeap<TaskRecord>();
  readonly #keys = new Map<
    string,
    { readonly admitted: Set<TaskRecord>; readonly held: MinHeap<TaskRecord> }
  >();
  readonly #countByOwner = new Map<string, number>();

  countOf(owner: string): number {
    return this.#countByOwner.get(owner) ?? 0;
  }

  /** Tasks enter in the order of their `seq`. */
  enter(task: TaskRecord): void {
    this.open.set(task.id, task);
    this.#countByOwner.set(task.owner, this.countOf(task.owner) + 1);
    if (task.key === undefined) return this.offer(task);
    const key = this.#keys.get(task.key) ?? { admitted: new Set(), held: new MinHeap() };
    this.#keys.set(task.key, key);
    if (task.state === 'working') key.admitted.add(task);
    else key.held.push(task.seq, task);
    this.#admit(task.key);
  }

  leave(task: TaskRecord): void {
    this.open.delete(task.id);
    const count = this.countOf(task.owner) - 1;
    if (count === 0) this.#countByOwner.delete(task.owner);
    else this.#countByOwner.set(task.owner, count);
    if (task.key === undefined) return;
    this.#keys.get(task.key)!.admitted.delete(task);
    this.#admit(task.key);
  }

  /** A task that has its place waits for a worker, from its `dueAt` on. */
  offer(task: TaskRecord): void {
    if (task.state === 'waiting') this.#delayed.push(task.dueAt, task);
  }

  next(atMs: number): TaskRecord | undefined {
    while (this.#delayed.leastRank <= atMs) this.#makeReady(this.#delayed.pop()!);
    while (this.#ready.size > 0) {
      const priority = Math.max(...this.#ready.keys());
      const owners = this.#ready.get(priority)!;
      const [owner, tasks] = owners.entries().next().value!;
      const task = tasks.pop()!;
      owners.delete(owner);
      if (tasks.size > 0) owners.set(owner, tasks);
      if (owners.size === 0) this.#ready.delete(priority);
      if (this.open.get(task.id) === task) return task;
    }
    return undefined;
  }

  #makeReady(task: TaskRecord): void {
    const { priority = 0, owner } = task;
    const owners = this.#ready.get(priority) ?? new Map<string, MinHeap<TaskRecord>>();
    const tasks = owners.get(owner) ?? new MinHeap();
    this.#ready.set(priority, owners.set(owner, tasks));
    tasks.push(task.seq, task);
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
