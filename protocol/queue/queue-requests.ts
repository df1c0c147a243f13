/** Handles the requests that fill, configure and delete a queue. */

import { accept, type Checked, refuse } from '../errors.ts';
import { noteRepetition } from './keyed/other-callers.ts';
import { StepRows } from './keyed/step-rows.ts';
import { isOwnTask, mayForAll, maySee, type QueueAnswer, type QueueCall } from './queue-call.ts';
import type { QueueStateMachine } from './queue-state.ts';
import type { OpenQueue } from './queue-stats.ts';
import { isStateQueue, type QueueWith, queueLimits, type TaskConstraints } from './requests.ts';
import { findOutsider } from './state-access.ts';
import { deleteStates } from './state-queues.ts';

/** `loadedCount` is the number of open tasks that this node has in memory. */
export function addTasks(
  book: QueueStateMachine,
  call: QueueCall,
  { tasks, loadedCount }: QueueWith<'add'> & { readonly loadedCount: number },
  atMs: number,
): Checked<QueueAnswer> {
  const { openMax, backlogMax, openOfGuestMax } = queueLimits;
  const named = tasks.map((task, at) => ({ ...task, id: task.id ?? `${call.ticket}.${at}` }));
  const { owner } = call;
  const { backlog, count: partitionCount = 1 } = book.partition ?? {};
  const fresh = named.filter(({ id }) => !book.line.open.has(id));
  const count = fresh.length;
  const loaded = fresh.filter((task) => task.delayMs || !backlog?.accepts({ ...task, owner }));
  if (loaded.length > 0 && loadedCount + loaded.length > openMax) {
    return refuse(
      'AMP-2005',
      backlog === undefined
        ? `The queues of a mesh hold at most ${openMax} tasks that have not ended.`
        : `A node holds at most ${openMax} open tasks that have a key, locks, predecessors, a delay or a deadline.`,
    );
  }
  if ((backlog?.size ?? 0) + count > backlogMax) {
    return refuse('AMP-2005', `A partition holds at most ${backlogMax} tasks that have not ended.`);
  }
  const ownCount =
    call.role === 'guest' ? book.line.countOf(owner) + (backlog?.countOf(owner) ?? 0) : -Infinity;
  if (ownCount + count > Math.ceil(openOfGuestMax / partitionCount)) {
    return refuse(
      'AMP-2005',
      `A client without the permission "join" can have at most ${openOfGuestMax} open tasks in a queue.`,
    );
  }
  const unknown = findUnknownPredecessor(book, call, named);
  if (unknown !== undefined) {
    return refuse(
      'AMP-2002',
      `There is no task ${unknown} in the queue ${book.name}. Add it before the tasks that depend on it.`,
      'with.after',
    );
  }

  const mayContinue = (id: string) => mayForAll(call, 'retry') && book.find(id) !== undefined;
  if (tasks.some(({ continues }) => continues !== undefined && !mayContinue(continues))) {
    return refuse('AMP-1212', 'Only an operator can continue a task, and it must exist.', 'with.continues');
  }

  const items = named.map(({ continues, ...task }, at) => {
    if (continues !== undefined) {
      const { owner, outsider, payer } = book.find(continues)!;
      const own = { ...task, outsider, payer: payer && { name: payer.name } };
      return { id: task.id, isNew: book.add(own, owner, atMs) };
    }

    const outsider = findOutsider(book, call, task.outsider);
    const isNew = book.add({ ...task, outsider, payer: call.findPayer(at) }, call.owner, atMs);
    const known = isNew || task.fingerprint === undefined ? undefined : book.find(task.id)!;
    const isConflict = known !== undefined && known.fingerprint !== task.fingerprint;
    if (known && !isConflict && isOwnTask(call, known)) noteRepetition(book, known, task.value);
    return { id: task.id, isNew, ...(isConflict && { isConflict }) };
  });
  return accept({ items });
}

/** Predecessors must exist already or come earlier in the request, which rules out cycles. */
function findUnknownPredecessor(
  book: QueueStateMachine,
  call: QueueCall,
  tasks: readonly (TaskConstraints & { readonly id: string })[],
): string | undefined {
  const earlier = new Set<string>();
  const isKnown = (id: string) => {
    const found = book.find(id);
    return found === undefined ? earlier.has(id) : maySee(call, found);
  };
  for (const { id, after } of tasks) {
    const unknown = after?.find((dependency) => !isKnown(dependency));
    if (unknown !== undefined && book.find(id) === undefined) return unknown;
    earlier.add(id);
  }
  return undefined;
}

/** The next tick removes the queue's last row, unless a worker still serves it. */
export function deleteQueue({ book, schedules, waiting }: OpenQueue, atMs: number): Checked<QueueAnswer> {
  const { kept } = book.rows.head;
  const count = book.openCount + kept.done + kept.dead + kept.cancelled;
  for (const name of [...schedules.byName.keys()]) schedules.remove(name);
  if (count > 0) {
    return refuse('AMP-2004', `The queue ${book.name} still has ${count} tasks. Its schedules are removed.`);
  }
  if (isStateQueue(book.name)) {
    // Drop the waiting claims. The workers' nodes send them again, and the next owner's rule then applies.
    waiting.forget(({ request }) => request.do === 'claim');
    const unfinished = deleteStates(book.rows);
    if (unfinished !== undefined) return unfinished;

    new StepRows(book.rows).removeOfKey();
    book.rows.markErasure(atMs);
  }
  book.resetSettings();
  return accept({ items: [true] });
}

export function isUnused({ book, schedules, waiting }: OpenQueue): boolean {
  const { kept, settings } = book.rows.head;
  const count = book.openCount + kept.done + kept.dead + kept.cancelled + schedules.byName.size;
  // Every new state is closed, so that is nobody's choice.
  const hasSettings = Object.entries(settings).some(([name, value]) => name !== 'isOpen' || value);
  const isIdle =
    count === 0 && !hasSettings && !book.rows.hasForgottenRecords && waiting.idleWorkers.length === 0;
  const keepsStates = () => isStateQueue(book.name) && book.rows.hasStates();
  return isIdle && !book.rows.head.retainedCount && !keepsStates();
}

export function configureQueue(
  book: QueueStateMachine,
  change: QueueWith<'configure'>,
): Checked<QueueAnswer> {
  const { concurrency = 0 } = change;
  const { count = 1 } = book.partition ?? {};
  if (concurrency > 0 && concurrency < count) {
    return refuse(
      'AMP-2014',
      `A concurrency limit of ${concurrency} cannot be divided among ${count} partitions.`,
      'with.concurrency',
    );
  }
  book.configure(change);
  return accept({ items: [book.settings] });
}
