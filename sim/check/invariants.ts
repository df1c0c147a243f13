/**
 * Invariant checkers inspect a simulation after every event and fail the run on a violation. Coverage counters record
 * situations that must sometimes occur: a run that never skipped a leader has not tested skipping.
 */
import { AmpError } from '../../protocol/errors.ts';

/** Checks one invariant. It tracks its own state and shares no code with the system under test. */
export interface Checker {
  /** The invariant in words, such as "no acknowledged message is lost". */
  readonly name: string;
  /** The minimum virtual ms between two checks. 0 checks after every event. */
  readonly everyMs: number;
  /** Returns the violation, or `undefined` if the invariant holds. Must not change the simulation. */
  check(nowMs: number): Breach | undefined;
  /** Called once at the end, for conditions that must hold after the system has settled. */
  finish?(nowMs: number): Breach | undefined;
}

export interface Breach {
  readonly what: string;
  readonly facts?: Readonly<Record<string, unknown>>;
}

export interface CheckInit {
  readonly seed: number;
  /** The command that replays this run. It is included in the error for a violation. */
  readonly command?: string;
  /** Events so far, for the report. */
  readonly eventCount: () => number;
}

export class InvariantChecks {
  readonly #checkers: readonly Checker[];
  readonly #nextMs: Float64Array;
  readonly #init: CheckInit;
  /** Number of checks per checker. A checker that never ran proves nothing. */
  readonly checkCounts: Float64Array;

  constructor(checkers: readonly Checker[], init: CheckInit) {
    this.#checkers = checkers;
    this.#init = init;
    this.#nextMs = new Float64Array(checkers.length);
    this.checkCounts = new Float64Array(checkers.length);
  }

  /**
   * Runs every checker that is due.
   * @throws AmpError AMP-1904 at the first violation, with seed and event number.
   */
  run(nowMs: number): void {
    for (let i = 0; i < this.#checkers.length; i++) {
      if (nowMs < this.#nextMs[i]!) continue;
      const checker = this.#checkers[i]!;
      this.#nextMs[i] = nowMs + checker.everyMs;
      this.checkCounts[i] = this.checkCounts[i]! + 1;
      this.#judge(checker, checker.check(nowMs), nowMs);
    }
  }

  /** Whether all invariants would hold if the run ended now. */
  isWell(nowMs: number): boolean {
    return this.#checkers.every((checker) => (checker.check(nowMs) ?? checker.finish?.(nowMs)) === undefined);
  }

  /** Runs the final checks at the end of a run. @throws AmpError AMP-1904 */
  finish(nowMs: number): void {
    for (const checker of this.#checkers) {
      this.#judge(checker, checker.check(nowMs), nowMs);
      this.#judge(checker, checker.finish?.(nowMs), nowMs);
    }
  }

  #judge(checker: Checker, breach: Breach | undefined, nowMs: number): void {
    if (breach === undefined) return;
    const { seed, command } = this.#init;
    const eventCount = this.#init.eventCount();
    const what = `The invariant "${checker.name}" was violated at ${nowMs} ms, event ${eventCount}: ${breach.what}.${command === undefined ? '' : ` Replay: ${command}.`}`;
    throw new AmpError('AMP-1904', what, { checker: checker.name, seed, nowMs, eventCount, ...breach.facts });
  }
}

/** Counts how often code paths were taken, so that a test can require each of them. */
export class Coverage {
  readonly #hits = new Map<string, number>();

  hit(path: string, count = 1): void {
    this.#hits.set(path, (this.#hits.get(path) ?? 0) + count);
  }

  count(path: string): number {
    return this.#hits.get(path) ?? 0;
  }

  /** Adds the counts of another run. */
  merge(other: Coverage): void {
    for (const [path, count] of other.#hits) this.hit(path, count);
  }

  /** Returns the paths in `required` that were never taken. */
  missing(required: readonly string[]): readonly string[] {
    return required.filter((path) => this.count(path) === 0);
  }

  /** Returns each path with its count, sorted by path. */
  entries(): readonly (readonly [string, number])[] {
    return [...this.#hits].sort(([a], [b]) => (a < b ? -1 : 1));
  }
}
