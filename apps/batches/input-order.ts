/** The order in which one attempt at a batch takes its waiting inputs. */
import type { BatchTally } from './batch-tally.ts';
import { lostCounts } from './judge-failure.ts';
import type { InputRecord, StoredInput } from './stored-batch.ts';

export interface NextInput {
  readonly number: number;
  /** Set if the input has just been tried. */
  readonly input?: StoredInput | undefined;
}

/** An input that fails again and again for other reasons than its own must not hold up the rest. */
const promptTriesMax = 3;
/** Its multiples spread evenly, however many there are. */
const goldenRatio = 0.618_034;

export class InputOrder {
  readonly #prompt: NextInput[] = [];
  /** The next one is last. */
  readonly #main: number[];
  readonly #late: NextInput[] = [];
  readonly #suspects: NextInput[] = [];

  /** @param pauseCount the pauses for failures in a row. After each, it begins elsewhere in the file. */
  constructor(tally: BatchTally, pauseCount: number) {
    const interrupted: number[] = [];
    for (const [number, record] of tally.list('waiting').toSorted(([a], [b]) => a - b)) {
      if (record.tries === 0 || record.open !== undefined) continue;

      if (isSuspect(record)) this.#suspects.push({ number });
      else if (record.faultAt === undefined) this.#late.push({ number });
      else interrupted.push(number);
    }

    const untried = tally.listUntried((pauseCount * goldenRatio) % 1);
    // The first one may be a probe, which must not be an input that has failed before.
    this.#main = [...untried.slice(0, 1), ...interrupted, ...untried.slice(1)].reverse();
  }

  get isEmpty(): boolean {
    return this.#prompt.length + this.#main.length + this.#late.length + this.#suspects.length === 0;
  }

  /** A suspect is taken only if no other input runs. */
  take(isAlone: boolean): NextInput | undefined {
    const prompt = this.#prompt.pop();
    if (prompt !== undefined) return prompt;

    const number = this.#main.pop();
    if (number !== undefined) return { number };
    return this.#late.shift() ?? (isAlone ? this.#suspects.shift() : undefined);
  }

  putBack(next: NextInput, record: InputRecord): void {
    if (isSuspect(record)) this.#suspects.push(next);
    else if (record.tries < promptTriesMax) this.#prompt.push(next);
    else this.#late.push(next);
  }
}

const isSuspect = ({ lostCount = 0 }: InputRecord) => lostCount >= lostCounts.suspect;
