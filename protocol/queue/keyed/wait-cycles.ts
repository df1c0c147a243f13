/** Finds handlers that wait for each other's keys, and refuses one call of each cycle. */
import { readKeyedHead } from '../../calls/index.ts';
import { fieldsOf } from '../../fields-of.ts';
import { MinHeap } from '../min-heap.ts';
import { stateQueuePrefix } from '../requests.ts';
import type { TaskRecord } from '../task-record.ts';
import type { KeyedQueue } from './keyed-queue.ts';

/** A handler that does not await its call has usually ended by then. Postgres waits one second. */
const checkAfterMs = 2_000;
const visitedMax = 10_000;
const namedMax = 8;

const nameKey = ({ queue, key }: TaskRecord) => `${queue.slice(stateQueuePrefix.length)}/${key}`;

export class WaitCycles {
  readonly #findQueue: (name: string) => KeyedQueue | undefined;
  readonly #unchecked = new MinHeap<TaskRecord>();
  /** The open calls that each handler has made, once they are older than `checkAfterMs`. */
  readonly #calls = new WeakMap<TaskRecord, Set<TaskRecord>>();

  constructor(findQueue: (name: string) => KeyedQueue | undefined) {
    this.#findQueue = findQueue;
  }

  /** A handler's call is shared with its state key. */
  enter(task: TaskRecord, atMs: number): void {
    if (task.sharedWith !== undefined) {
      this.#unchecked.push((task.blockedBy ? Math.max(task.dueAt, atMs) : atMs) + checkAfterMs, task);
    }
  }

  tick(atMs: number): void {
    while (this.#unchecked.leastRank <= atMs) {
      const task = this.#unchecked.pop()!;
      const caller = task.endedAt === undefined ? this.#findCaller(task) : undefined;
      if (caller === undefined) continue;
      this.#calls.set(caller, (this.#calls.get(caller) ?? new Set<TaskRecord>()).add(task));

      const path = this.#findPath(task, caller);
      const refused = path?.find((record) => this.#findBlocker(record) !== undefined);
      if (refused === undefined) continue;

      const keys = [...new Set([caller, ...path!].map(nameKey))];
      const named = [...keys.slice(0, namedMax), ...(keys.length > namedMax ? ['…'] : []), keys[0]];
      this.#findQueue(refused.queue)!.refuse(
        refused,
        `these keys wait for each other: ${named.join(' → ')}`,
        atMs,
      );
    }
  }

  /** Only a worker of a call can say that this call waits. */
  #findCaller(task: TaskRecord): TaskRecord | undefined {
    const input = this.#findQueue(task.queue)?.rows.readPayload(task.id, 'input');
    const { queue, id } = fieldsOf(readKeyedHead(input?.value).calledBy) as { queue: string; id: string };
    const caller = this.#findQueue(queue)?.line.open.get(id);
    return [caller?.lease, ...(caller?.attempts ?? [])].some((attempt) => attempt?.worker === task.owner)
      ? caller
      : undefined;
  }

  /** The other call that holds this call's key. */
  #findBlocker(task: TaskRecord): TaskRecord | undefined {
    const holder = task.isRead ? undefined : this.#findQueue(task.queue)?.line.findHolder(task.key!);
    return holder === task ? undefined : holder;
  }

  /** A breadth-first search along "waits for". */
  #findPath(start: TaskRecord, goal: TaskRecord): TaskRecord[] | undefined {
    const cameFrom = new Map<TaskRecord, TaskRecord | undefined>([[start, undefined]]);
    for (const task of cameFrom.keys()) {
      if (task === goal || cameFrom.size > visitedMax) break;
      const blocker = this.#findBlocker(task);
      for (const next of blocker ? [blocker] : (this.#calls.get(task) ?? [])) {
        if (next.endedAt === undefined && !cameFrom.has(next)) cameFrom.set(next, task);
      }
    }
    if (!cameFrom.has(goal)) return undefined;

    const path: TaskRecord[] = [];
    for (let task = cameFrom.get(goal); task !== undefined; task = cameFrom.get(task)) path.push(task);
    return path.reverse();
  }
}
