/** Serves all queues on the Raft leader. Each request goes to its queue, and each reply waits for a majority. */

import type { ZodType } from 'zod';
import type { NodeId } from '../brand.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import {
  fileRowPrefix,
  type KeeperPacket,
  packLines,
  type ReplicatedRow,
  type ReplicatedService,
  type ReplicatedServiceParts,
  readLine,
} from '../raft/index.ts';
import { adoptedForms } from './adopted-rows.ts';
import { FileGate } from './file-gate.ts';
import { judgeRoom, taskGrowthBytes } from './judge-room.ts';
import { answerAboutTask, clearTasks, listTasks } from './owner-requests.ts';
import { AnswerPage, judgeCall, maySee, type QueueAnswer, type QueueCall } from './queue-call.ts';
import { decodeTask, QueueRows, rowPrefixes } from './queue-rows.ts';
import { QueueStateMachine } from './queue-state.ts';
import {
  filesOfRequest,
  isMeshQueue,
  type QueueWith,
  queueLimits,
  type TaskConstraints,
} from './requests.ts';
import { Schedules } from './schedules.ts';
import type { QueueStats, TaskRecord } from './task-record.ts';
import { WaitingCalls } from './waiting-calls.ts';

/** Parses and authenticates one line of a `calls` packet. Returns `undefined` if it has no id. */
export type ReadQueueCall = (
  from: NodeId,
  line: string,
) => { id: string; call: Checked<QueueCall> } | undefined;

interface OpenQueue {
  readonly book: QueueStateMachine;
  readonly waiting: WaitingCalls;
  readonly schedules: Schedules;
  /** Samples of the number of finished tasks, taken about once a second. */
  readonly samples: { readonly atMs: number; readonly done: number }[];
}

/** The number of open tasks loaded per event loop turn, so that the leader keeps answering the other keepers. */
const loadedAtOnce = 5_000;
const samplesMax = 10;

export class QueueService implements ReplicatedService {
  readonly #parts: ReplicatedServiceParts;
  readonly #readCall: ReadQueueCall;
  readonly #gate: FileGate;
  readonly #queues = new Map<string, OpenQueue>();
  readonly #touched = new Set<OpenQueue>();
  readonly #answers = new Map<NodeId, string[]>();
  /** `clear` requests that wait for their commit. A resent one would clear a further page, and not count it. */
  readonly #clearing = new Set<string>();
  readonly #loaded: TaskRecord[] = [];
  #loadedKey: string | undefined;

  constructor(parts: ReplicatedServiceParts, readCall: ReadQueueCall) {
    this.#parts = parts;
    this.#readCall = readCall;
    this.#gate = new FileGate(parts);
  }

  load(atMs: number): boolean {
    const { rows } = this.#parts;
    const page = rows.scan(rowPrefixes.open, this.#loadedKey, loadedAtOnce);
    for (const [, value] of page) this.#loaded.push(decodeTask(JSON.parse(value)));
    this.#loadedKey = page.at(-1)?.[0];
    if (page.length === loadedAtOnce) return false;
    const all = queueLimits.queuesMax * queueLimits.schedulesMax;
    for (const [key] of rows.scan(rowPrefixes.queue, undefined, all)) this.#open(key.split('/')[1]!);
    for (const [key, value] of rows.scan(rowPrefixes.schedule, undefined, all)) {
      const [, queue, name] = key.split('/');
      this.#open(queue!).schedules.byName.set(name!, JSON.parse(value));
    }
    for (const task of this.#loaded.splice(0).sort((a, b) => a.seq - b.seq))
      this.#open(task.queue).book.enter(task, atMs);
    return true;
  }

  hear(from: NodeId, { word, lines }: KeeperPacket, atMs: number): void {
    if (word.kind === 'gone') this.#forget((call) => call.node === from && call.agent === word.agent);
    if (word.kind === 'calls') for (const line of lines) this.#hearCall(from, line, atMs);
    if (word.kind !== 'held') return;
    for (const { call, problem } of this.#gate.hear(from, word)) {
      if (problem === undefined) this.#run(call, atMs);
      else
        this.#answer(
          call,
          refuse('AMP-1334', `The nodes that store the queues could not get a file: ${problem}`),
        );
    }
  }

  forgetNode(node: NodeId): void {
    this.#forget((call) => call.node === node);
  }

  tick(atMs: number): void {
    for (const call of this.#gate.expire(atMs)) this.#answer(call, stillCopying);
    const { rows } = this.#parts;
    const openCount = this.#countOpen();
    rows.expectGrowth(openCount * taskGrowthBytes);
    for (const [name, queue] of this.#queues) {
      const { book, schedules, samples } = queue;
      book.tick(atMs);
      if (schedules.byName.size > 0 && openCount < queueLimits.openMax && rows.judgeRoom('add') === 'fits')
        schedules.tick(atMs);
      this.#touched.add(queue);
      if (atMs - (samples.at(-1)?.atMs ?? -Infinity) >= 1_000)
        samples.push({ atMs, done: book.rows.head.totals.done });
      if (samples.length > samplesMax) samples.shift();
      if (!isUnused(queue)) continue;
      this.#queues.delete(name);
      const key = book.rows.keyOf('queue');
      if (rows.getText(key) !== undefined) rows.set(key, undefined);
    }
  }

  beforeSeal(atMs: number): void {
    for (const { waiting } of this.#touched) waiting.serve(atMs);
    this.#touched.clear();
  }

  endTurn(): void {
    for (const [node, lines] of this.#answers)
      for (const run of packLines(lines)) this.#parts.effects.send(node, { kind: 'answers' }, run);
    this.#answers.clear();
  }

  /** Imports rows from another Raft group. If a task, schedule or setting exists in both, the local one is kept. */
  adopt(adopted: readonly ReplicatedRow[], atMs: number): void {
    const { rows } = this.#parts;
    const tasks: TaskRecord[] = [];
    for (const [key, text] of adopted) {
      if (!adoptedForms.key.test(key)) continue;
      const [kind, name = '', id = ''] = key.split('/');
      const read = <Row>(prefix: string, form: ZodType<Row>) =>
        `${kind}/` === prefix ? readLine(form, text) : undefined;
      const head = read(rowPrefixes.queue, adoptedForms.head);
      const payload = read(rowPrefixes.payload, adoptedForms.payload);
      const schedule = read(rowPrefixes.schedule, adoptedForms.schedule);
      const task = read(rowPrefixes.open, adoptedForms.task) ?? read(rowPrefixes.ended, adoptedForms.task);
      const book = () => this.#open(name).book;
      if (head !== undefined) book().configure({ ...head.settings, ...book().rows.head.settings });
      if (rows.getText(key) !== undefined) continue;
      if (key.startsWith(fileRowPrefix)) rows.set(key, 1);
      if (payload !== undefined && book().find(id) === undefined) rows.set(key, payload);
      if (schedule !== undefined) this.#open(name).schedules.save(schedule);
      if (task !== undefined) tasks.push(decodeTask(task));
      if (rows.isFull) rows.seal();
    }
    for (const task of tasks.sort((a, b) => a.seq - b.seq)) this.#open(task.queue).book.adopt(task, atMs);
  }

  /** Returns the statistics of all queues, sorted by name. */
  listStats(atMs: number): readonly QueueStats[] {
    return [...this.#queues.keys()].sort().map((name) => describeQueue(this.#open(name), atMs));
  }

  #hearCall(node: NodeId, line: string, atMs: number): void {
    const read = this.#readCall(node, line);
    if (read === undefined) return;
    if (!read.call.ok) return this.#answer({ node, id: read.id }, read.call);
    const call = read.call.value;
    const allowed = judgeCall(call);
    if (!allowed.ok) return this.#answer(call, allowed);
    const files = filesOfRequest(call.request);
    if (files.length === 0) this.#run(call, atMs);
    else if (!this.#gate.hold(call, files, atMs)) this.#answer(call, stillCopying);
  }

  #run(call: QueueCall, atMs: number): void {
    const { queue: name } = call.request;
    if (name === '') return this.#answer(call, accept(this.#describeAll(call, atMs)));
    if (!this.#queues.has(name) && !isMeshQueue(name) && this.#queues.size >= queueLimits.queuesMax)
      return this.#answer(call, refuse('AMP-2005', `A mesh has at most ${queueLimits.queuesMax} queues.`));
    const queue = this.#open(name);
    const noRoom = judgeRoom(this.#parts.rows, call, (id) => queue.book.find(id) !== undefined);
    // This reply must not wait for a commit, which needs room too.
    if (noRoom !== undefined) return this.#answer(call, noRoom, { isCommitted: true });
    this.#touched.add(queue);
    const answer = this.#runAt(queue, call, atMs);
    if (answer !== undefined) this.#answer(call, answer);
  }

  /** `undefined` for a request that waits. */
  #runAt(queue: OpenQueue, call: QueueCall, atMs: number): Checked<QueueAnswer> | undefined {
    const { book, waiting, schedules } = queue;
    const { request, agent } = call;
    const all = (items: readonly unknown[]) => accept({ items });
    switch (request.do) {
      case 'add':
        return this.#add(book, call, request.with, atMs);
      case 'claim':
        return void waiting.claim(call, request.with, atMs);
      case 'results':
        return void waiting.results(call, request.with, atMs);
      case 'renew':
        return all(request.with.tasks.map((task) => book.renew(task, agent, atMs)));
      case 'finish': {
        const { tasks, claim: count } = request.with;
        const reports = tasks.map((task) => book.finish(task, agent, atMs));
        return count === undefined ? all(reports) : void waiting.claim(call, { count }, atMs, reports);
      }
      case 'release':
        return all(request.with.tasks.map((task) => book.release(task, agent, atMs)));
      case 'checkpoint':
        return all(request.with.tasks.map((task) => book.checkpoint(task, agent, atMs)));
      case 'fail':
        return all(request.with.tasks.map((task) => book.fail(task, agent, atMs)));
      case 'show':
      case 'cancel':
      case 'retry':
      case 'rollback':
      case 'tell':
        return answerAboutTask(book, call, request.with.id, atMs);
      case 'list':
        return accept(listTasks(book, call, request.with));
      case 'clear':
        if (isMeshQueue(book.name))
          return refuse('AMP-1212', 'Jobs and workflow runs are cancelled one at a time.');
        if (this.#clearing.has(call.id)) return undefined;
        this.#clearing.add(call.id);
        this.#parts.rows.whenCommitted(() => this.#clearing.delete(call.id));
        return accept(clearTasks(book, call, request.with, atMs));
      case 'delete':
        return deleteQueue(queue);
      case 'configure':
        book.configure(request.with);
        return all([book.settings]);
      case 'schedule': {
        const set = schedules.set(request.with, call.owner, atMs);
        return set.ok ? all([set.value]) : set;
      }
      case 'unschedule':
        return all([schedules.remove(request.with.name)]);
      case 'stats':
        return all([describeQueue(queue, atMs)]);
      case 'keepers':
      case 'recover':
        return accept(this.#describeAll(call, atMs));
    }
  }

  #add(
    book: QueueStateMachine,
    call: QueueCall,
    { tasks }: QueueWith<'add'>,
    atMs: number,
  ): Checked<QueueAnswer> {
    const { openMax, openOfGuestMax } = queueLimits;
    const named = tasks.map((task, at) => ({ ...task, id: task.id ?? `${call.ticket}.${at}` }));
    const count = named.filter(({ id }) => !book.line.open.has(id)).length;
    if (this.#countOpen() + count > openMax)
      return refuse('AMP-2005', `The queues of a mesh hold at most ${openMax} tasks that have not ended.`);
    if (call.role === 'guest' && book.line.countOf(call.owner) + count > openOfGuestMax)
      return refuse(
        'AMP-2005',
        `A client without the permission "join" can have at most ${openOfGuestMax} open tasks in a queue.`,
      );
    const unknown = findUnknownPredecessor(book, call, named);
    if (unknown !== undefined)
      return refuse(
        'AMP-2002',
        `There is no task ${unknown} in the queue ${book.name}. Add it before the tasks that depend on it.`,
        'with.after',
      );
    this.#parts.rows.expectGrowth((this.#countOpen() + count) * taskGrowthBytes);
    return accept({ items: named.map((task) => ({ id: task.id, isNew: book.add(task, call.owner, atMs) })) });
  }

  #describeAll({ request }: QueueCall, atMs: number): QueueAnswer {
    if (request.do !== 'stats')
      return {
        items: this.#parts
          .keepers()
          .map((node) => ({ node, name: this.#parts.nameOf(node), isHeard: this.#parts.isHeard(node) })),
      };
    const page = new AnswerPage();
    for (const stats of this.listStats(atMs)) {
      if (stats.queue > (request.with.after ?? '') && !isMeshQueue(stats.queue)) page.add(stats);
      if (page.isFull) return { items: page.items, next: stats.queue };
    }
    return { items: page.items };
  }

  #countOpen(): number {
    return [...this.#queues.values()].reduce((sum, { book }) => sum + book.line.open.size, 0);
  }

  #open(name: string): OpenQueue {
    const known = this.#queues.get(name);
    if (known !== undefined) return known;
    const { rows } = this.#parts;
    const book = new QueueStateMachine(name, new QueueRows(rows, name));
    const waiting = new WaitingCalls(book, (call, items) =>
      this.#answer(call, accept({ items, finishMayClaim: true })),
    );
    const queue = { book, waiting, schedules: new Schedules(book, rows), samples: [] };
    this.#queues.set(name, queue);
    return queue;
  }

  #forget(isGone: (call: QueueCall) => boolean): void {
    for (const { waiting } of this.#queues.values()) waiting.forget(isGone);
  }

  #answer(
    { node, id }: Pick<QueueCall, 'node' | 'id'>,
    answer: Checked<QueueAnswer>,
    { isCommitted = false } = {},
  ): void {
    const line = JSON.stringify({ id, ...(answer.ok ? answer.value : { refusal: answer.refusal }) });
    const send = (): void => {
      if (this.#answers.get(node)?.push(line) === undefined) this.#answers.set(node, [line]);
    };
    if (isCommitted) send();
    else this.#parts.rows.whenCommitted(send);
  }
}

const stillCopying = refuse('AMP-2007', 'The nodes that store the queues are still copying the files.');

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
    const unknown = after?.find((one) => !isKnown(one));
    if (unknown !== undefined && book.find(id) === undefined) return unknown;
    earlier.add(id);
  }
  return undefined;
}

/** The next tick removes the queue's last row, unless a worker still serves it. */
function deleteQueue({ book, schedules }: OpenQueue): Checked<QueueAnswer> {
  const { kept } = book.rows.head;
  const count = book.line.open.size + kept.done + kept.dead + kept.cancelled;
  for (const name of [...schedules.byName.keys()]) schedules.remove(name);
  if (count > 0)
    return refuse('AMP-2004', `The queue ${book.name} still has ${count} tasks. Its schedules are removed.`);
  book.resetSettings();
  return accept({ items: [true] });
}

function isUnused({ book, schedules, waiting }: OpenQueue): boolean {
  const { kept, settings } = book.rows.head;
  const count = book.line.open.size + kept.done + kept.dead + kept.cancelled + schedules.byName.size;
  return count === 0 && Object.keys(settings).length === 0 && waiting.idleWorkers.length === 0;
}

function describeQueue({ book, schedules, waiting, samples }: OpenQueue, atMs: number): QueueStats {
  const { kept, totals } = book.rows.head;
  let [delayed, oldestAt] = [0, atMs];
  for (const { state, dueAt } of book.line.open.values()) {
    if (state === 'waiting' && dueAt > atMs) delayed += 1;
    else if (state === 'waiting') oldestAt = Math.min(oldestAt, dueAt);
  }
  const [first = { atMs, done: totals.done }] = samples;
  return {
    queue: book.name,
    waiting: book.line.open.size - book.working.size,
    delayed,
    working: book.working.size,
    ...kept,
    oldestMs: atMs - oldestAt,
    donePerSecond:
      Math.round(((totals.done - first.done) * 10_000) / Math.max(1_000, atMs - first.atMs)) / 10,
    totals,
    workers: new Set([...waiting.idleWorkers, ...[...book.working].map((task) => task.lease!.worker)]).size,
    settings: book.settings,
    schedules: [...schedules.byName.values()],
  };
}
