/**
 * Exclusive reservations of a task's `keys`. Keys form a hierarchy by "/": `src` overlaps `src/a.ts`, but not `src2`.
 * Tasks that wait for a key are woken one at a time, so a release costs the same for any backlog.
 */
import { MinHeap } from './min-heap.ts';
import type { TaskRecord } from './task-record.ts';

/** A set of keys with their holders, which finds overlaps in time proportional to a key's depth. */
export class KeyIndex<Holder> {
  readonly #exact = new Map<string, Holder>();
  readonly #below = new Map<string, Set<Holder>>();

  add(keys: readonly string[], holder: Holder): void {
    for (const key of keys) {
      this.#exact.set(key, holder);
      for (const parent of listParents(key)) {
        this.#below.set(parent, (this.#below.get(parent) ?? new Set<Holder>()).add(holder));
      }
    }
  }

  remove(keys: readonly string[], holder: Holder): void {
    for (const key of keys) {
      if (this.#exact.get(key) === holder) this.#exact.delete(key);
      for (const parent of listParents(key)) {
        const holders = this.#below.get(parent);
        if (holders?.delete(holder) === true && holders.size === 0) this.#below.delete(parent);
      }
    }
  }

  /** A holder of this key, of a key above it, or of a key below it. */
  findOverlap(key: string): Holder | undefined {
    for (const candidate of [key, ...listParents(key)]) {
      if (this.#exact.has(candidate)) return this.#exact.get(candidate);
    }
    return this.#below.get(key)?.values().next().value;
  }
}

function listParents(key: string): readonly string[] {
  return Array.from(key.matchAll(/\//g), ({ index }) => key.slice(0, index));
}

/** The tasks of one stage that wait for one key. Each stage has its own, because nobody may be serving another. */
interface WaitList {
  readonly key: string;
  readonly stage: string | undefined;
  readonly tasks: MinHeap<TaskRecord>;
}

/** Exceeds every `seq`, and leaves a rank with any priority a safe integer. */
const priorityWeight = 2 ** 42;

export class KeyReservations {
  readonly #index = new KeyIndex<TaskRecord>();
  /** Each holder, with the lists that are woken when it releases. */
  readonly #holders = new Map<TaskRecord, Set<WaitList>>();
  readonly #lists = new Map<string, WaitList>();
  /** Tasks that were woken from these lists. The next waiter is woken after their turn. */
  readonly #woken = new Map<TaskRecord, readonly WaitList[]>();
  readonly #onWake: (task: TaskRecord, stage: string | undefined) => void;

  constructor(onWake: (task: TaskRecord, stage: string | undefined) => void) {
    this.#onWake = onWake;
  }

  /** One of the task's keys that overlaps another task's reservation. */
  findConflict(task: TaskRecord): string | undefined {
    if (this.#holders.has(task)) return undefined;
    return task.keys?.find((key) => this.#index.findOverlap(key) !== undefined);
  }

  reserve(task: TaskRecord): void {
    if (task.keys === undefined || this.#holders.has(task)) return;
    this.#holders.set(task, new Set());
    this.#index.add(task.keys, task);
  }

  release(task: TaskRecord): void {
    const awaited = this.#holders.get(task);
    if (awaited === undefined) return;
    this.#holders.delete(task);
    this.#index.remove(task.keys!, task);
    for (const list of awaited) this.#wakeNext(list);
  }

  /** Sets a task aside until `key`, a result of `findConflict`, is free. */
  wait(task: TaskRecord, key: string): void {
    const { stage, seq, priority = 0 } = task;
    const list = this.#lists.get(nameOfList({ key, stage })) ?? { key, stage, tasks: new MinHeap() };
    this.#lists.set(nameOfList(list), list);
    list.tasks.push(seq - priority * priorityWeight, task);
    this.#wakeNext(list);
  }

  /** The task has left the ready line: it was claimed, set aside again or discarded. */
  endTurn(task: TaskRecord): void {
    const lists = this.#woken.get(task);
    if (lists === undefined) return;
    this.#woken.delete(task);
    for (const list of lists) this.#wakeNext(list);
  }

  #wakeNext(list: WaitList): void {
    if (list.tasks.size === 0) return;
    const holder = this.#index.findOverlap(list.key);
    if (holder !== undefined) return void this.#holders.get(holder)!.add(list);
    const task = list.tasks.pop()!;
    if (list.tasks.size === 0) this.#lists.delete(nameOfList(list));
    this.#woken.set(task, [...(this.#woken.get(task) ?? []), list]);
    this.#onWake(task, list.stage);
  }
}

function nameOfList({ key, stage = '' }: Omit<WaitList, 'tasks'>): string {
  return `${stage} ${key}`;
}
