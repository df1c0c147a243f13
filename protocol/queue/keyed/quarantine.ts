/**
 * Finds the call that crashes its workers. A lost worker takes all its calls with it, so a call that has lost two in a
 * row is only a suspect. Suspects begin one at a time, each when the one before has outlived its previous attempt.
 */
import type { TaskRecord } from '../task-record.ts';

/** One loss is usually a failed host, after which all calls should continue at once. */
const suspectAtLosses = 2;
/** A suspect can lose one worker to another call that has just arrived. */
const strikesMax = 2;
const probationMsMin = 1_000;
/** Each further loss allows a probation this many times as long, to find a call that crashes late. */
const probationGrowth = 8;

export class Quarantine {
  readonly #suspects = new Set<TaskRecord>();

  enter(task: TaskRecord): void {
    if (task.probationMs !== undefined) this.#suspects.add(task);
  }

  /** Counts a lost worker that had held the call for at least `livedMs`. Returns whether the call must be set aside. */
  countLoss(task: TaskRecord, livedMs: number, lossesMax: number): boolean {
    task.lossCount = (task.lossCount ?? 0) + 1;
    if (task.probationMs !== undefined) task.strikeCount = (task.strikeCount ?? 0) + 1;

    const probationMsMax = probationMsMin * probationGrowth ** (task.lossCount - suspectAtLosses);
    if (task.lossCount >= suspectAtLosses) {
      task.probationMs = Math.min(2 * livedMs + probationMsMin, probationMsMax);
    }

    this.enter(task);
    return (task.strikeCount ?? 0) >= strikesMax || task.lossCount >= lossesMax;
  }

  endProbation(task: TaskRecord): void {
    if (this.#suspects.delete(task)) task.probationMs = undefined;
  }

  /** A call that has made progress starts with a clean record. */
  acquit(task: TaskRecord): void {
    this.endProbation(task);
    task.lossCount = undefined;
    task.strikeCount = undefined;
  }

  /** Once the cause is found, the other suspects continue together. Returns them. */
  acquitAll(): readonly TaskRecord[] {
    const all = [...this.#suspects];
    for (const task of all) this.acquit(task);
    return all;
  }

  /** The suspect that may begin. The likeliest goes first: the most strikes, then the latest arrival. */
  findNext(atMs: number): TaskRecord | undefined {
    if (this.#suspects.size === 0 || this.#suspects.values().some(({ lease }) => lease !== undefined)) {
      return undefined;
    }

    const due = [...this.#suspects].filter(({ state, dueAt }) => state === 'waiting' && dueAt <= atMs);
    return due.sort((a, b) => (b.strikeCount ?? 0) - (a.strikeCount ?? 0) || b.seq - a.seq)[0];
  }
}
