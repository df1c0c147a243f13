/**
 * Runs the orders of all sources in one thread, in short turns. The order that has had the least time goes next. If a turn
 * does not end, as on a slow database, the other orders continue in a further thread.
 */
import type { Worker } from 'node:worker_threads';
import type { CpuBudget } from './cpu-budget.ts';
import type { Turn, TurnReport } from './turns.ts';

/** After this time in one turn, orders that have not begun get another thread. */
const slowMs = 1_000;
/** After this time, the thread's paused orders also begin again elsewhere. */
const stuckMs = 3_000;
/** A turn that has not ended this long after its order's deadline never will, as on a dead network drive. */
const graceMs = 5_000;
/** Threads end after this idle time, which frees their memory. */
const idleMs = 30_000;
/** Each takes about 20 MB. */
const threadsMax = 4;

interface Job extends PromiseWithResolvers<unknown> {
  readonly id: number;
  readonly order: { readonly deadlineAtMs: number };
  readonly signal: AbortSignal;
  usedMs: number;
  /** The thread in which the job has begun. */
  thread?: Thread | undefined;
}

interface Thread {
  readonly worker: Worker;
  isReady?: boolean;
  /** The thread holds abandoned orders, so it takes no new orders. */
  isRetired?: boolean;
  turn?: { readonly job: Job; readonly timers: NodeJS.Timeout[]; isSlow?: boolean } | undefined;
}

export class ScanScheduler {
  readonly #startWorker: () => Worker;
  readonly #budget: CpuBudget;
  readonly #jobs = new Set<Job>();
  readonly #threads = new Set<Thread>();
  #jobCount = 0;
  #idleTimer: NodeJS.Timeout | undefined;

  /** A worker sends `ready` once, and then one `TurnReport` for each `Turn`. */
  constructor(startWorker: () => Worker, budget: CpuBudget) {
    this.#startWorker = startWorker;
    this.#budget = budget;
  }

  run(order: Job['order'], signal: AbortSignal): Promise<unknown> {
    const job = { ...Promise.withResolvers(), id: ++this.#jobCount, order, signal, usedMs: 0 };
    this.#jobs.add(job);
    this.#dispatch();
    return job.promise;
  }

  endIdleThreads(): void {
    for (const thread of this.#threads) if (this.#listJobs(thread).length === 0) this.#endThread(thread);
  }

  #dispatch(): void {
    const threads = [...this.#threads];
    if (threads.some(({ turn }) => turn !== undefined && !turn.isSlow)) return;

    const free = threads.find(({ turn, isRetired }) => turn === undefined && !isRetired);
    const canBegin = free !== undefined || threads.length < threadsMax;
    const [next] = [...this.#jobs]
      .filter(({ thread }) => (thread === undefined ? canBegin : thread.turn === undefined))
      .sort((a, b) => a.usedMs - b.usedMs);

    clearTimeout(this.#idleTimer);
    if (next === undefined) this.#idleTimer = setTimeout(() => this.endIdleThreads(), idleMs).unref();
    else this.#beginTurn(next, next.thread ?? free ?? this.#startThread());
  }

  #startThread(): Thread {
    const thread: Thread = { worker: this.#startWorker() };
    thread.worker.on('error', (error) => this.#fail(thread, error));
    thread.worker.on('message', (report: TurnReport | 'ready') => {
      if (thread.turn === undefined) return;
      thread.isReady = true;
      if (report === 'ready') this.#watchTurn(thread);
      else this.#endTurn(thread, report);
    });
    // The timers of a turn keep the process alive.
    thread.worker.unref();
    this.#threads.add(thread);
    return thread;
  }

  #beginTurn(job: Job, thread: Thread): void {
    const { id, order, signal } = job;
    const isFirst = job.thread === undefined;
    const stopReason = signal.aborted
      ? 'its source has stopped'
      : this.#budget.findRefusal(isFirst ? 'short' : 'long');
    const giveUp = () => this.#fail(thread, new Error('reading its records took too long'));

    job.thread = thread;
    thread.turn = {
      job,
      timers: [setTimeout(giveUp, Math.max(0, order.deadlineAtMs - Date.now()) + graceMs)],
    };
    if (thread.isReady) this.#watchTurn(thread);
    try {
      thread.worker.postMessage({ id, stopReason, ...(isFirst && { order }) } satisfies Turn);
    } catch (error) {
      this.#fail(thread, error);
    }
  }

  #watchTurn(thread: Thread): void {
    const turn = thread.turn!;
    const onSlow = () => {
      turn.isSlow = true;
      this.#dispatch();
    };
    const onStuck = () => {
      for (const job of this.#listJobs(thread).filter((job) => job !== turn.job)) {
        job.thread = undefined;
        thread.isRetired = true;
      }
      this.#dispatch();
    };
    turn.timers.push(setTimeout(onSlow, slowMs), setTimeout(onStuck, stuckMs));
  }

  #endTurn(thread: Thread, report: TurnReport): void {
    const { job, timers } = thread.turn!;
    for (const timer of timers) clearTimeout(timer);
    thread.turn = undefined;
    job.usedMs += report.cpuMs;
    this.#budget.charge(report.cpuMs);

    if (!('isPaused' in report)) {
      this.#jobs.delete(job);
      if ('reply' in report) job.resolve(report.reply);
      else job.reject(report.error);
      if (thread.isRetired) this.#endThread(thread);
    }
    this.#dispatch();
  }

  /** Only the order that has the turn fails. */
  #fail(thread: Thread, error: unknown): void {
    this.#endThread(thread);
    if (thread.turn === undefined) this.#dispatch();
    else this.#endTurn(thread, { error, cpuMs: 0 });
  }

  #endThread(thread: Thread): void {
    for (const job of this.#listJobs(thread)) job.thread = undefined;
    if (this.#threads.delete(thread)) void thread.worker.terminate();
  }

  #listJobs(thread: Thread): Job[] {
    return [...this.#jobs].filter((job) => job.thread === thread);
  }
}
