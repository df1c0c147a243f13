/** Metrics that user-defined agents count and measure: per run, per agent and over time. */
import type { Heard } from '../../protocol/behaviour.ts';
import type { ObserverContext } from '../../protocol/study.ts';
import type { AgentFigure, RunResult, SeriesPoint } from '../scenario/model.ts';
import { findTrends } from './trends.ts';

interface Figure {
  readonly kind: AgentFigure['kind'];
  /** By agent index, with NaN for an agent that has no value. An observer's metric has a single value. */
  readonly values: Float64Array;
  readonly isObserved: boolean;
}

export class AgentFigures {
  readonly #figures = new Map<string, Figure>();
  readonly #series: SeriesPoint[] = [];
  /** The samples after the end of the time series. */
  readonly #later: SeriesPoint[] = [];
  /** The metric that was used last. Agents mostly repeat one, and comparing names is faster than a lookup. */
  #lastName = '';
  #last: Figure | undefined;
  #refused: RunResult['refused'];
  readonly #agentCount: number;
  /** The names that the observer has read. */
  readonly #read = new Set<string>();
  /** Conditions that the observer times, by name: when each became true, or when it was last seen false. */
  readonly #times = new Map<string, { readonly atMs: number; readonly holds: boolean }>();

  constructor(agentCount: number) {
    this.#agentCount = agentCount;
  }

  /** @throws RangeError if the amount is not finite */
  count(agent: number, name: string, amount: number): void {
    if (!Number.isFinite(amount)) throw new RangeError(`"${name}" needs a finite number, not ${amount}`);
    const { values } = this.#find('count', name, false);
    values[agent] = (values[agent] || 0) + amount;
  }

  /** @throws RangeError if the value is not finite */
  measure(agent: number, name: string, value: number, isObserved = false): void {
    if (!Number.isFinite(value)) throw new RangeError(`"${name}" needs a finite number, not ${value}`);
    const figure = this.#find('measure', name, isObserved);
    if (figure.isObserved !== isObserved)
      throw new TypeError(`"${name}" is measured by both the agents and the observer. Rename one of them`);
    figure.values[agent] = value;
  }

  /** The values of the first `count` agents, with `null` for those that have none. */
  valuesOf(name: string, count = this.#agentCount): (number | null)[] {
    const found = new Array<number | null>(count).fill(null);
    const figure = this.#figures.get(name);
    if (figure?.isObserved === false)
      for (let agent = 0; agent < count; agent++)
        if (!Number.isNaN(figure.values[agent])) found[agent] = figure.values[agent]!;
    return found;
  }

  /** A metric's current value for the whole run, or `null` if nobody has counted or measured it. */
  totalOf(name: string): number | null {
    const figure = this.#figures.get(name);
    return figure === undefined ? null : reduce(figure);
  }

  /** Whether the condition that the observer times under this name has become true. */
  hasHappened(name: string): boolean {
    return this.#times.get(name)?.holds === true;
  }

  forObserver(atMs: number): Omit<ObserverContext, 'environment'> {
    return {
      atMs,
      valuesOf: (name) => this.valuesOf(this.#noteRead(name)),
      totalOf: (name) => this.totalOf(this.#noteRead(name)),
      measure: (name, value) => this.measure(0, name, value, true),
      timeUntil: (name, holds, sinceMs = 0) => {
        if (!Number.isFinite(sinceMs)) throw new RangeError(`"${name}" was given the start time ${sinceMs}`);
        if (this.#figures.has(name))
          throw new TypeError(`"${name}" is already counted or measured. Pass another name to \`timeUntil\``);
        if (!this.#times.get(name)?.holds)
          this.#times.set(name, { atMs: Math.max(0, atMs - sinceMs), holds });
      },
    };
  }

  /** The names that the observer has read, but that nobody has counted or measured. */
  listUnrecorded(): readonly string[] {
    return [...this.#read].filter((name) => !this.#figures.has(name));
  }

  #noteRead(name: string): string {
    this.#read.add(name);
    return name;
  }

  /** The current value of each metric. */
  totals(): Record<string, number> {
    return Object.fromEntries([...this.#figures].map(([name, figure]) => [name, reduce(figure)]));
  }

  /** Adds the current values to the time series. A sample that is not plotted only counts for {@link findTrends}. */
  sample(at: number, isPlotted = true): void {
    for (const [metric, figure] of this.#figures)
      (isPlotted ? this.#series : this.#later).push({ metric, at, value: reduce(figure) });
  }

  findTrends(): NonNullable<RunResult['trends']> {
    return findTrends([...this.#series, ...this.#later]);
  }

  /** Records an error that a node returned to an agent. Otherwise, errors that an agent ignores would go unnoticed. */
  refuse(agent: string, { code, message, path }: Heard): void {
    const first = `agent ${agent} got ${code}${path ? ` for \`${path}\`` : ''}: ${message}`;
    this.#refused = { first, ...this.#refused, count: (this.#refused?.count ?? 0) + 1 };
  }

  result(): Pick<RunResult, 'metrics' | 'series' | 'agentFigures' | 'refused' | 'censored'> {
    const times = [...this.#times].map(([name, { atMs }]): [string, Figure] => [
      name,
      { kind: 'measure', values: Float64Array.of(atMs), isObserved: true },
    ]);
    const censored = [...this.#times].filter(([, { holds }]) => !holds).map(([name]) => name);
    const figures = [...this.#figures, ...times].sort(([a], [b]) => (a < b ? -1 : 1));
    const valuesOf = (name: string, { kind, isObserved }: Figure) =>
      isObserved ? [] : this.valuesOf(name).map((value) => value ?? (kind === 'count' ? 0 : null));
    return {
      metrics: Object.fromEntries(figures.map(([name, figure]) => [name, reduce(figure)])),
      series: this.#series,
      ...(censored.length === 0 ? {} : { censored }),
      ...(this.#refused === undefined ? {} : { refused: this.#refused }),
      agentFigures: Object.fromEntries(
        figures.map(([name, figure]) => [name, { kind: figure.kind, values: valuesOf(name, figure) }]),
      ),
    };
  }

  #find(kind: Figure['kind'], name: string, isObserved: boolean): Figure {
    if (name !== this.#lastName || this.#last === undefined) {
      this.#lastName = name;
      this.#last = this.#figures.get(name);
    }
    const known = this.#last;
    if (known?.kind === kind) return known;
    if (known !== undefined)
      throw new TypeError(`"${name}" is both counted and measured. Rename one of them`);
    const figure = {
      kind,
      isObserved,
      values: new Float64Array(isObserved ? 1 : this.#agentCount).fill(Number.NaN),
    };
    this.#figures.set(name, figure);
    return figure;
  }
}

/** Aggregates over agents: the sum for a count, and the mean for a measurement. */
function reduce({ kind, values }: Figure): number {
  let [sum, count] = [0, 0];
  for (let agent = 0; agent < values.length; agent++) {
    if (Number.isNaN(values[agent])) continue;
    sum += values[agent]!;
    count++;
  }
  return kind === 'count' ? sum : sum / count;
}
