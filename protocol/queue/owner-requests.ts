/** Handles requests about existing tasks: show, list, cancel, retry and roll back. */

import { accept, type Checked, refuse } from '../errors.ts';
import { KeyedQueue } from './keyed/keyed-queue.ts';
import { releaseSteps } from './keyed/prepare-retry.ts';
import { AnswerPage, isOwnTask, mayForAll, maySee, type QueueAnswer, type QueueCall } from './queue-call.ts';
import type { EndedState } from './queue-rows.ts';
import { addNote, type QueueStateMachine } from './queue-state.ts';
import { flowsQueue, isBatch, isMeshQueue, jobsQueue, type QueueWith, queueLimits } from './requests.ts';
import { isStateOwner } from './state-queues.ts';
import type { TaskRecord, TaskShown } from './task-record.ts';

/** The maximum number of ended tasks examined for one reply. */
const lookedAtMax = 500;

/** Applies the request to a task and returns the task. A task that the caller may not see is reported as not found. */
export function answerAboutTask(
  book: QueueStateMachine,
  call: QueueCall,
  id: string,
  atMs: number,
): Checked<QueueAnswer> {
  const foundTask = book.find(id);
  const isWorkers = call.request.do === 'retry' && isStateOwner(book, call);
  const isVisible = foundTask !== undefined && (isWorkers || maySee(call, foundTask));
  if (!isVisible) {
    const what = book.name === jobsQueue ? `job ${id} of this key` : `task ${id} in the queue ${book.name}`;
    return refuse('AMP-2002', `There is no ${what}.`, 'with.id');
  }
  const isResent = call.request.do === 'retry' && foundTask.state === 'dead';
  const isAllowed = isOwnTask(call, foundTask) || mayForAll(call) || isResent || isWorkers;
  if (!isAllowed) {
    return refuse('AMP-1212', `Only its owner or an operator may ${call.request.do} ${id}.`, 'do');
  }
  const isSettled = foundTask.changedBy === call.ticket || call.request.do === 'show';
  const obstacle = isSettled ? undefined : change(book, call, book.load(foundTask), atMs);
  if (obstacle !== undefined) return refuse('AMP-2004', `${id} ${obstacle}.`);
  const task = book.find(id)!;
  const showsCheckpoint = book.name === flowsQueue || task.stage !== undefined;
  const saved = showsCheckpoint
    ? task.checkpoints.findLast((checkpoint) => !checkpoint.isSuperseded)
    : undefined;
  const shown: TaskShown = {
    ...task,
    input: book.rows.readPayload(id, 'input'),
    result: task.state === 'done' ? book.rows.readPayload(id, `result-${task.fencing}`) : undefined,
    saved: saved && book.rows.readPayload(id, `checkpoint-${saved.number}`),
    keptUntil:
      task.endedAt === undefined || book.rows.isKeptBatch(task)
        ? undefined
        : task.endedAt + (book.rows.isArchivable(task) ? queueLimits.historyMs : book.settings.keepMs),
  };
  return accept({ items: [shown] });
}

/** Applies the change. Returns the reason if it is not possible. */
function change(
  book: QueueStateMachine,
  { request, ticket, owner, name, role }: QueueCall,
  task: TaskRecord,
  atMs: number,
): string | undefined {
  const isOpen = task.endedAt === undefined;
  if (request.do === 'cancel' && task.state !== 'cancelled') {
    if (task.state === 'done') return 'is done already';
    book.stop(task, 'cancelled', atMs);
  }
  if (request.do === 'tell') {
    if (book.name !== flowsQueue && isMeshQueue(book.name)) return 'is not a workflow run';
    const { about, text } = request.with;
    // The note that retries a batch also reopens it, so that no runner begins without the note.
    const isReopened = isBatch(task) && about === 'retry';
    if (!isOpen && !isReopened) return `is ${task.state} already`;
    task.changedBy = ticket;
    const note = { at: atMs, by: owner, name, isOperator: role === 'operator', about, text };
    if (isOpen) book.tell(task, note);
    else addNote(task, note);
    if (book.name === flowsQueue && task.lease === undefined) {
      book.restart(task, { to: Number.POSITIVE_INFINITY, ticket }, atMs);
    }
  }
  if (request.do === 'retry') {
    if (request.with.force === true) {
      if (!(book instanceof KeyedQueue) || task.wait?.problem === undefined) {
        return 'is no durable call that has stopped on another path';
      }
      releaseSteps(book.steps, task);
    }
    if (book instanceof KeyedQueue) return book.retry(task, ticket, atMs);
    if (isOpen) return `is still ${task.state}`;
    if (task.state === 'done' && task.isDegraded !== true) return 'is done: roll it back to run it again';
    book.restart(task, { to: Number.POSITIVE_INFINITY, ticket }, atMs);
  }
  if (request.do === 'rollback') {
    // A workflow run cannot be rolled back, because its approvals would count a second time.
    if (book.name === flowsQueue) return 'is a workflow run, which can be undone but not rolled back';
    const { to } = request.with;
    const numbers = task.checkpoints.map(({ number }) => number);
    const kept = numbers.length === 0 ? 'none' : `${numbers[0]} to ${numbers.at(-1)}`;
    if (to !== 0 && !numbers.includes(to)) {
      return `has no checkpoint ${to}. Its checkpoints: ${kept}. Use 0 to restart it from the beginning`;
    }
    book.restart(task, { to, ticket }, atMs);
  }
  return undefined;
}

/** One page of the tasks in a state, the oldest first. */
export function listTasks(
  book: QueueStateMachine,
  call: QueueCall,
  { state, after }: QueueWith<'list'>,
): QueueAnswer {
  const page = new AnswerPage();
  const { items } = page;
  if (state === 'waiting' || state === 'working') {
    const afterSeq = Number(after ?? 0);
    const isListed = (task: TaskRecord) => task.seq > afterSeq && task.state === state && maySee(call, task);
    const loaded = book.line.open.values().filter(isListed);
    const backlog = state === 'waiting' ? book.partition?.backlog : undefined;
    const stored = backlog?.list(afterSeq, lookedAtMax, (owner) => maySee(call, { owner })) ?? [];
    // Tasks from a backlog enter the memory out of order.
    for (const task of book.partition ? [...loaded, ...stored].sort((a, b) => a.seq - b.seq) : loaded) {
      page.add(task);
      if (page.isFull || task === stored[lookedAtMax - 1]) return { items, next: String(task.seq) };
    }
    return { items };
  }
  const ended = book.rows.listWithArchived(state, after, lookedAtMax);
  for (const entry of ended) {
    if (maySee(call, entry)) page.add(book.find(entry.id));
    if (page.isFull) return { items, next: entry.key };
  }
  return { items, next: ended[lookedAtMax - 1]?.key };
}

/** Cancels one page of open tasks or deletes one page of ended ones. The answer's one item is their number. */
export function clearTasks(
  book: QueueStateMachine,
  call: QueueCall,
  { state, after }: QueueWith<'clear'>,
  atMs: number,
): QueueAnswer {
  const mayChange = ({ owner }: { readonly owner: string }) => isOwnTask(call, { owner }) || mayForAll(call);
  if (state === 'waiting' || state === 'working') {
    const open = book.line.open
      .values()
      .filter((task) => task.state === state && mayChange(task) && !task.undoing);
    let count = 0;
    const page = open.take(lookedAtMax).toArray();
    const backlog = state === 'waiting' && page.length < lookedAtMax ? book.partition?.backlog : undefined;
    page.push(...(backlog?.list(0, lookedAtMax, (owner) => mayChange({ owner })) ?? []));
    for (const task of page) {
      book.stop(book.load(task), 'cancelled', atMs);
      if (++count === lookedAtMax || !book.rows.hasStorage('other')) {
        return { items: [count], next: String(task.seq) };
      }
    }
    return { items: [count] };
  }
  // The cursor carries the time of the first page. Nobody can have read a result that arrived later.
  const [afterKey, beganAt = findLatestEnd(book, state, atMs)] = after?.split(' ') ?? [];
  const ended = book.rows
    .listWithArchived(state, afterKey, lookedAtMax)
    .filter(({ endedAt }) => after === undefined || endedAt <= Number(beganAt));
  const own = ended.filter(mayChange);
  for (const [at, { id, key }] of own.entries()) {
    book.rows.forget(book.find(id)!);
    if (!book.rows.hasStorage('other')) return { items: [at + 1], next: `${key} ${beganAt}` };
  }
  const last = ended[lookedAtMax - 1];
  return { items: [own.length], next: last && `${last.key} ${beganAt}` };
}

/** Leaves out the present millisecond if no task has ended in it yet, because one still may. */
function findLatestEnd({ rows }: QueueStateMachine, state: EndedState, atMs: number): number {
  return rows.listEnded(state, rows.keyOfEndTime(state, atMs), 1).length > 0 ? atMs : atMs - 1;
}

/** Answers with the tasks that remain, so that a repeated request gets the same answer. */
export function removeTasks(
  book: QueueStateMachine,
  call: QueueCall,
  { ids }: QueueWith<'remove'>,
): QueueAnswer {
  const kept = ids.filter((id) => {
    const task = book.find(id);
    if (task === undefined) return false;
    const isOver =
      book.name === flowsQueue ? isBatch(task) && task.endedAt !== undefined : task.state === 'done';
    const isOverAndAllowed = isOver && (isOwnTask(call, { owner: task.owner }) || mayForAll(call));
    if (!isOverAndAllowed) {
      return maySee(call, task);
    }
    book.rows.forget(task);
    return false;
  });
  return { items: kept };
}
