/** Copies the usage rows of a temporary machine to the keepers. */
import { dayOf, type LevelRow, noUsage, type UsageLevel } from '../../protocol/models/usage-report.ts';
import type { AskKeepers } from './ask-keepers.ts';
import type { UsageRows } from './usage-rows.ts';

const levels: readonly UsageLevel[] = ['agents', 'runs'];
/** The rows in one upload. This many fit into a request even with the longest labels. */
const rowsAtOnce = 50;
const retryMs = 1_000;

export class UsageUpload {
  readonly #askKeepers: AskKeepers;
  readonly #machine: string;
  /** The rows that the keepers lack, by their labels. */
  readonly #changed = new Map<string, LevelRow>();
  #sending: Promise<void> | undefined;
  #isStopped = false;

  constructor(askKeepers: AskKeepers, machine: string) {
    this.#askKeepers = askKeepers;
    this.#machine = machine;
  }

  /** Tells the keepers that they have this machine's usage, and repeats the rows that a restart may have kept from them. */
  async begin(rows: UsageRows, nowMs: number): Promise<void> {
    for (const level of levels) {
      const labels = { level, day: dayOf(nowMs), server: '', payer: '', agent: '', model: '', run: '' };
      const recent = await Array.fromAsync(rows.readDetails(level, dayOf(nowMs - 86_400_000)));
      this.add([{ ...labels, ...noUsage }, ...recent]);
    }
  }

  add(rows: readonly LevelRow[]): void {
    for (const row of rows) {
      const key = keyOf(row);
      if (row.calls >= (this.#changed.get(key)?.calls ?? 0)) this.#changed.set(key, row);
    }
    if (this.#changed.size > 0) this.#sending ??= this.#sendAll();
  }

  /** Resolves when the keepers have all rows, or have failed to take one. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#sending;
  }

  async #sendAll(): Promise<void> {
    while (this.#changed.size > 0) {
      const rows = this.#changed.values().take(rowsAtOnce).toArray();
      const [sent] = await Promise.allSettled([this.#askKeepers('book', { machine: this.#machine, rows })]);

      if (sent.status === 'fulfilled') {
        for (const row of rows) if (this.#changed.get(keyOf(row)) === row) this.#changed.delete(keyOf(row));
      } else if (this.#isStopped) {
        break;
      } else {
        await new Promise((resolve) => setTimeout(resolve, retryMs).unref());
      }
    }
    this.#sending = undefined;
  }
}

const keyOf = ({ level, day, server, payer, agent, model, run }: LevelRow) =>
  [level, day, server, payer, agent, model, run].join('\n');
