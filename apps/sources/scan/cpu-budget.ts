/** Limits the CPU time that scans and queries take from their machine. It is a token bucket. */
import { getPriority, setPriority } from 'node:os';

/** Unused time is saved for this long, so that a few questions in a row run at full speed. */
const windowMs = 300_000;
/** Long work leaves this share of the budget to short work, so that a large source does not silence the small ones. */
const reservedShare = 0.25;
/** Beside one busy process, this still gets a quarter of a core. An overloaded host is the one that must answer. */
const niceness = 5;

export class CpuBudget {
  /** Of one core, on average. */
  percent = Infinity;
  readonly #now: () => number;
  #usedMs = 0;
  #updatedAtMs = 0;

  constructor(now = () => performance.now()) {
    this.#now = now;
  }

  charge(cpuMs: number): void {
    if (this.percent === Infinity) return;
    const nowMs = this.#now();
    const earnedMs = ((nowMs - this.#updatedAtMs) * this.percent) / 100;
    this.#usedMs = Math.max(0, this.#usedMs - earnedMs) + cpuMs;
    this.#updatedAtMs = nowMs;
  }

  /** Why such work may not run now, in words for the asker. */
  findRefusal(work: 'short' | 'long'): string | undefined {
    this.charge(0);
    const budgetMs = (windowMs * this.percent) / 100;
    const usableShare = work === 'long' ? 1 - reservedShare : 1;
    const allowedMs = budgetMs * usableShare;
    if (this.#usedMs < allowedMs) return undefined;
    return `its machine has used up its CPU budget (cpuPercent: ${this.percent}). Ask again later, or with a shorter time window`;
  }
}

/** The budget of this process. The service sets its size. */
export const cpuBudget = new CpuBudget();

/** Applies to the calling thread and its later children on Linux, and to the whole process elsewhere. */
export function lowerPriority(): void {
  // Only root may raise a priority, and the parent's may be lower already.
  setPriority(Math.max(getPriority(), niceness));
}
