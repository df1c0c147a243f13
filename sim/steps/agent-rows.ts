/** The table with one row for each living agent and recorded step, as CSV. */

import { AmpError } from '../../protocol/errors.ts';
import { stringifyCsv } from '../../protocol/formatting/csv.ts';
import type { StepState } from './step-context.ts';
import type { StepScenario } from './step-keys.ts';

/** A run's table is one string, and V8 allows about 500 MB. */
const charsMax = 200_000_000;

export class AgentRows {
  csv: string;
  readonly #settings: NonNullable<StepScenario['rows']>;
  readonly #empty: Set<string>;

  constructor(settings: NonNullable<StepScenario['rows']>) {
    this.#settings = settings;
    this.#empty = new Set(settings.columns);
    this.csv = stringifyCsv([['step', 'agent', 'kind', 'x', 'y', ...(settings.columns ?? [])]], '\n');
  }

  get notes(): readonly string[] {
    return [...this.#empty].map(
      (name) => `No agent has a property or metric ${name}, so that column of agents.csv is empty.`,
    );
  }

  /** @throws AmpError AMP-1903 if the table gets too large */
  record({ step, roster, space, figures }: StepState, isLast: boolean): void {
    const { every, columns = [] } = this.#settings;
    if (roster.count === 0 || !(isLast || (every !== undefined && step % every === 0))) return;
    const metrics = columns.map((name) => figures.valuesOf(name));
    const rows = roster.living.map((index, place) => {
      const cells = columns.map((name, at) => {
        const value: unknown = Reflect.get(roster.agents[index]!, name) ?? metrics[at]![place];
        if (value === null) return '';
        this.#empty.delete(name);
        // A row stays on one line, so that the runs' tables can be joined without parsing them.
        return typeof value === 'object' ? JSON.stringify(value) : String(value).replaceAll('\n', '\\n');
      });
      const kind = roster.kindNames[roster.kinds[index]!] ?? '';
      return [step, index, kind, space?.xs[index] ?? '', space?.ys[index] ?? '', ...cells].map(String);
    });
    this.csv += stringifyCsv(rows, '\n');
    if (this.csv.length > charsMax) {
      throw new AmpError(
        'AMP-1903',
        `The agents’ rows exceed ${charsMax / 1e6} MB at step ${step}. Raise \`rows.every\`.`,
      );
    }
  }
}
