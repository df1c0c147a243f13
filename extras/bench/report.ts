/** The report that every benchmark returns, with helpers for goals. */
import { readFileSync } from 'node:fs';
import { describeMachine, type Machine } from '../../analysis/machine.ts';
import { medianOf } from '../../analysis/statistics.ts';

export interface BenchGoal {
  readonly name: string;
  /** The measured value; `null` when the comparison could not run. */
  readonly value: number | null;
  /** The bound, in words a reader can check: ">= 0.6". */
  readonly goal: string;
  readonly ok: boolean;
  /** Why the comparison could not run; then `ok` is true and `value` null. */
  readonly skipped?: string;
}

export interface BenchReport {
  readonly bench: string;
  readonly machine: Machine;
  readonly figures: Readonly<Record<string, number>>;
  readonly goals: readonly BenchGoal[];
}

export { describeMachine };

/** A goal of the form `value >= bound`. */
export function atLeast(name: string, value: number, bound: number): BenchGoal {
  return { name, value, goal: `>= ${bound}`, ok: value >= bound };
}

/** A goal of the form `value <= bound`. */
export function atMost(name: string, value: number, bound: number): BenchGoal {
  return { name, value, goal: `<= ${bound}`, ok: value <= bound };
}

export function skippedGoal(name: string, goal: string, why: string): BenchGoal {
  return { name, value: null, goal, ok: true, skipped: why };
}

/** Half the distance between the quartiles, as a share of the median: how noisy a series was. */
export function spread(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const at = (share: number) => sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))]!;
  return (at(0.75) - at(0.25)) / 2 / medianOf(values);
}

/** One part of the benchmark: its figures and goals are added to the report's. */
export interface BenchPart {
  readonly figures: Readonly<Record<string, number>>;
  readonly goals: readonly BenchGoal[];
}

export function round(value: number): number {
  return Number(value.toPrecision(4));
}

/** Bound now, because a simulated run replaces `process.cpuUsage` with a function that throws. */
const readCpuUsage = process.cpuUsage.bind(process);

export function cpuSeconds(since: NodeJS.CpuUsage): number {
  const { user, system } = readCpuUsage(since);
  return (user + system) / 1e6;
}

/** The CPU time of the processes, which other load distorts less than latency. It is 0 except on Linux. */
export function readCpuMs(pids: readonly number[], { withChildren = false } = {}): number {
  if (process.platform !== 'linux') return 0;
  const tickMs = 10;
  return pids.reduce((sum, pid) => {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
    // Fields 14 and 15 of proc(5): user and system time. The next two are those of children that have ended.
    return fields
      .slice(11, withChildren ? 15 : 13)
      .reduce((total, ticks) => total + Number(ticks) * tickMs, sum);
  }, 0);
}

/** All that the processes have written to sockets and files. It is 0 except on Linux. */
export function readWrittenBytes(pids: readonly number[]): number {
  if (process.platform !== 'linux') return 0;
  const readOne = (pid: number) => Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]);
  return pids.reduce((sum, pid) => sum + readOne(pid), 0);
}
