/**
 * What the lifecycle of a call with a key adds to that of a task: recorded steps, waits without a worker, delays that
 * do not hold the key, and the quarantine. Only the leader runs it. Its rows remain valid for a leader of release 0.6.0.
 */

import { MinHeap } from '../min-heap.ts';
import type { EndedState, QueueRows } from '../queue-rows.ts';
import { type Claimer, type ClaimTerms, type Part, QueueStateMachine } from '../queue-state.ts';
import { queueLimits } from '../requests.ts';
import { indefiniteAt } from '../task-order.ts';
import { hasSteps, type ReportAnswer, type TaskClaimed, type TaskRecord } from '../task-record.ts';
import { Quarantine } from './quarantine.ts';
import { StepRows } from './step-rows.ts';

export interface KeyedQueueInit {
  /** Whether a call of any state queue has not ended. */
  isOpen(call: { readonly queue: string; readonly id: string }): boolean;
  /** Called when a call begins to wait, continues or ends. */
  onChange(task: TaskRecord): void;
}

export class KeyedQueue extends QueueStateMachine {
  readonly steps: StepRows;
  /** The calls that wait for a person or for another call. */
  readonly blocked = new Set<TaskRecord>();
  readonly #quarantine = new Quarantine();
  readonly #delayed = new MinHeap<string>();
  readonly #init: KeyedQueueInit;

  constructor(name: string, rows: QueueRows, init: KeyedQueueInit) {
    super(name, rows);
    this.steps = new StepRows(rows);
    this.#init = init;
  }

  /** A delayed call is stored as its own predecessor, so that no leader gives it the key before its time. */
  override add(said: Part<'add'> & { readonly id: string }, owner: string, atMs: number): boolean {
    return super.add(said.delayMs ? { ...said, after: [said.id] } : said, owner, atMs);
  }

  override enter(task: TaskRecord, atMs: number): void {
    super.enter(task, atMs);
    this.#quarantine.enter(task);
    if (task.blockedBy !== undefined) this.#delayed.push(task.dueAt, task.id);
    if (task.wait !== undefined) this.#trackWait(task);
  }

  override claim(claimer: Claimer, atMs: number, terms: ClaimTerms = {}): TaskClaimed | undefined {
    const suspect = this.#quarantine.findNext(atMs);
    const claimed = suspect && super.claim(claimer, atMs, { id: suspect.id, ...terms });
    return claimed ?? super.claim(claimer, atMs, terms);
  }

  protected override onClaimed(task: TaskRecord, atMs: number): void {
    this.#resumeDeadline(task, atMs);
    if (task.wait !== undefined) this.#init.onChange(task);
    if (task.isRead !== true) return;

    // Another call may replace the state before the worker has fetched its file.
    this.rows.removePayload(task.id, 'state');
    this.rows.savePayload(task.id, 'state', { long: this.rows.readState(task.key!).long });
  }

  override renew(said: Part<'renew'>, worker: string, atMs: number): ReportAnswer {
    const task = this.findHeld(said, worker);
    if (task?.probationMs !== undefined && atMs - task.lease!.startedAt >= task.probationMs)
      this.#quarantine.endProbation(task);
    return super.renew(said, worker, atMs);
  }

  record(said: Part<'record'>, worker: string): ReportAnswer {
    const task = this.findHeld(said, worker);
    if (task === undefined) return this.answerLate(said, worker);
    // Workers stop at the limit. The margin is for repeated requests.
    if (++task.lease!.step > 2 * queueLimits.stepsMax) return { id: task.id, refused: 'outdated' };

    this.steps.save(task, said.step, said);
    if (hasSteps(task) && task.lossCount === undefined) this.rows.sealIfFull();
    else this.#saveProgress(task);
    return { id: task.id };
  }

  /** Ends the attempt of a call that waits, unless it keeps its worker. The call keeps its key. */
  suspend(
    said: Part<'suspend'>,
    {
      agent,
      node,
      isPersonal,
    }: { readonly agent: string; readonly node: string; readonly isPersonal: boolean },
    atMs: number,
  ): ReportAnswer {
    const task = this.findHeld(said, agent);
    if (task === undefined) return this.answerLate(said, agent, 'released');

    const { approvals: wanted = [], calls = [], delayMs } = said;
    const known = new Map(task.wait?.approvals.map((one) => [one.id, one]));
    const approvals = wanted
      .filter(({ id }) => !this.steps.has(task, id))
      .map((one) => known.get(one.id) ?? { ...one, at: atMs });
    const heldBy = said.keepsWorker && approvals.length + calls.length > 0 ? task.fencing : undefined;
    const serial = Math.max(task.fencing, (task.wait?.serial ?? 0) + 1);
    task.wait = { approvals, calls, worker: agent, name: task.lease!.name, node, isPersonal, heldBy, serial };
    if (said.pausesDeadline === true) task.deadlineAt = undefined;
    else this.#resumeDeadline(task, atMs);

    // A person may have answered during this attempt.
    const isAnswered = approvals.length < wanted.length;
    const dueAt = delayMs === undefined ? indefiniteAt : atMs + delayMs;
    this.#quarantine.acquit(task);
    if (said.keepsWorker) this.rows.saveOpen(task);
    else {
      this.endAttempt(task, { end: 'released' }, atMs);
      this.waitAgain(task, isAnswered ? atMs : dueAt);
    }

    this.#trackWait(task);
    this.#init.onChange(task);
    return { id: task.id, asked: approvals.map(({ id }) => id).filter((id) => !known.has(id)) };
  }

  /** Stores a person's answer as the step that the approval names, and lets the call continue. */
  answer(task: TaskRecord, approval: string, answer: object, atMs: number): void {
    this.steps.save(task, approval, { value: JSON.stringify({ value: answer }) });
    task.wait = { ...task.wait!, approvals: task.wait!.approvals.filter(({ id }) => id !== approval) };
    task.progress = { hasSteps: true };
    this.#wake(task, atMs);
  }

  override finish(said: Part<'finish'>, worker: string, atMs: number): ReportAnswer {
    const task = said.keyState && this.findHeld(said, worker);
    if (task === undefined) return super.finish(said, worker, atMs);

    if (task.isRead === true) {
      const error = 'the caller declared it read-only, but it changed its state';
      return this.fail({ id: said.id, fencing: said.fencing, error, isFinal: true }, worker, atMs);
    }

    const replaced = said.keyState?.long && this.rows.readState(task.key!).long?.sha256;
    return { ...super.finish(said, worker, atMs), replaced };
  }

  override tick(atMs: number): void {
    while (this.#delayed.leastRank <= atMs && this.rows.hasStorage('other')) {
      const task = this.line.open.get(this.#delayed.pop()!);
      if (task?.blockedBy !== undefined && task.dueAt <= atMs) this.#lineUp(task);
    }

    for (const task of this.blocked) {
      if (task.wait!.calls.every(this.#init.isOpen) || !this.rows.hasStorage('other')) continue;
      task.wait = { ...task.wait!, calls: [] };
      this.#wake(task, atMs);
    }

    super.tick(atMs);
  }

  protected override onWorkerLost(task: TaskRecord, error: string, atMs: number): void {
    const { startedAt, untilAt, leaseMs = this.settings.leaseMs } = task.lease!;
    const livedMs = Math.max(0, untilAt - leaseMs - startedAt);
    const isSetAside = this.#quarantine.countLoss(task, livedMs, this.settings.tries);
    this.endAttempt(task, { end: 'silent', error }, atMs);
    this.rows.head.totals.errors += 1;

    // A call that records a new step before each crash would otherwise never end.
    const isHopeless = task.attempts.filter(({ end }) => end === 'silent').length >= queueLimits.historyMax;
    if (!isSetAside && !isHopeless) return this.waitAgain(task, atMs);

    task.reason = 'it was set aside, because its worker was lost each time that it ran';
    this.end(task, 'dead', atMs);

    for (const other of this.#quarantine.acquitAll()) {
      this.line.offer(other);
      this.rows.saveOpen(other);
    }
  }

  protected override end(task: TaskRecord, state: EndedState, atMs: number): void {
    this.#quarantine.endProbation(task);
    this.blocked.delete(task);
    if (task.wait !== undefined) task.wait = undefined;
    if (task.isRead === true) this.rows.removePayload(task.id, 'state');

    super.end(task, state, atMs);
    if (hasSteps(task)) this.steps.removeOfCall(task);
    this.#init.onChange(task);
  }

  #resumeDeadline(task: TaskRecord, atMs: number): void {
    if (task.deadlineAt === undefined && task.deadlineMs !== undefined)
      this.setDeadline(task, atMs + task.deadlineMs);
  }

  #saveProgress(task: TaskRecord): void {
    task.progress = { hasSteps: true };
    this.#quarantine.acquit(task);
    this.rows.saveOpen(task);
  }

  /** A delayed call takes its place behind the calls that have arrived in the meantime. */
  #lineUp(task: TaskRecord): void {
    this.line.leave(task);
    task.blockedBy = undefined;
    task.seq = this.takeSeq();
    this.line.enter(task);
    this.rows.saveOpen(task);
  }

  #wake(task: TaskRecord, atMs: number): void {
    this.#trackWait(task);
    if (task.state === 'waiting') this.waitAgain(task, atMs);
    else this.rows.saveOpen(task);
  }

  #trackWait(task: TaskRecord): void {
    const { approvals, calls } = task.wait!;
    if (approvals.length + calls.length > 0) this.blocked.add(task);
    else this.blocked.delete(task);
  }
}
