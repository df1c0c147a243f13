/** Metrics that user-defined agents count and measure: per run, per agent and over time. */
import type { Heard } from '../../protocol/behaviour.ts';
import type { ObserverContext } from '../../protocol/study.ts';
import type { AgentFigure, RunResult, SeriesPoint } from '../scenario/model.ts';

interface Figure {
  readonly kind: AgentFigure['kind'];
  /** By number of the agent, or under {@link observer}. */
  readonly values: Map<number, number>;
}

/** In place of an agent's number. */
const observer = -1;

export class AgentFigures {
  readonly #figures = new Map<string, Figure>();
  readonly #series: SeriesPoint[] = [];
  #refused: RunResult['refused'];
  readonly #agentCount: number;
  /** Conditions that the observer times, by name: when each became true, or when it was last seen false. */
  readonly #times = new Map<string, { readonly atMs: number; readonly holds: boolean }>();

  constructor(agentCount: number) {
    this.#agentCount = agentCount;
  }

  count(agent: number, name: string, amount: number): void {
    const { values } = this.#find('count', name);
    values.set(agent, (values.get(agent) ?? 0) + amount);
  }

  /** @throws RangeError if the value is not finite */
  measure(agent: number, name: string, value: number): void {
    if (!Number.isFinite(value)) throw new RangeError(`"${name}" was given ${value}`);
    const { values } = this.#find('measure', name);
    if (values.size > 0 && values.has(observer) !== (agent === observer))
      throw new TypeError(`"${name}" is measured by agents and by the observer; give one another name`);
    values.set(agent, value);
  }

  /** Of the first `count` agents; `null` for those that have not counted or measured it. */
  valuesOf(name: string, count = this.#agentCount): (number | null)[] {
    const values = this.#figures.get(name)?.values;
    return Array.from({ length: count }, (_, agent) => values?.get(agent) ?? null);
  }

  forObserver(atMs: number): Omit<ObserverContext, 'environment'> {
    return {
      atMs,
      valuesOf: (name) => this.valuesOf(name),
      measure: (name, value) => this.measure(observer, name, value),
      timeUntil: (name, holds) => {
        if (this.#figures.has(name))
          throw new TypeError(`"${name}" is counted or measured; give the time another name`);
        if (!this.#times.get(name)?.holds) this.#times.set(name, { atMs, holds });
      },
    };
  }

  /** Each figure over all agents, as it is now. */
  totals(): Record<string, number> {
    return Object.fromEntries([...this.#figures].map(([name, figure]) => [name, reduce(figure)]));
  }

  /** Note where all figures are. */
  sample(atMs: number): void {
    for (const [metric, figure] of this.#figures)
      this.#series.push({ metric, at: atMs, value: reduce(figure) });
  }

  /** Records an error that a node returned to an agent. Otherwise, errors that an agent ignores would go unnoticed. */
  refuse(agent: string, { code, message, path }: Heard): void {
    const first = `${agent} heard ${code} ${message}${path ? ` (${path})` : ''}`;
    this.#refused = { first, ...this.#refused, count: (this.#refused?.count ?? 0) + 1 };
  }

  result(): Pick<RunResult, 'metrics' | 'series' | 'agentFigures' | 'refused' | 'censored'> {
    const times = [...this.#times].map(([name, { atMs }]): [string, Figure] => [
      name,
      { kind: 'measure', values: new Map([[observer, atMs]]) },
    ]);
    const censored = [...this.#times].filter(([, { holds }]) => !holds).map(([name]) => name);
    const figures = [...this.#figures, ...times].sort(([a], [b]) => (a < b ? -1 : 1));
    const valuesOf = (name: string, { kind, values }: Figure) =>
      values.has(observer) ? [] : this.valuesOf(name).map((value) => value ?? (kind === 'count' ? 0 : null));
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

  #find(kind: Figure['kind'], name: string): Figure {
    const known = this.#figures.get(name);
    if (known?.kind === kind) return known;
    if (known !== undefined) throw new TypeError(`"${name}" is counted and measured; give one another name`);
    const figure = { kind, values: new Map<number, number>() };
    this.#figures.set(name, figure);
    return figure;
  }
}

/** Aggregates over agents: the sum for a count, and the mean for a measurement. */
function reduce({ kind, values }: Figure): number {
  const sum = [...values.values()].reduce((total, value) => total + value, 0);
  return kind === 'count' ? sum : sum / values.size;
}
