/** What a step stores while it is under way, so that a later attempt continues it. `inner_records.py` does the same. */
import { startOfInnerIds } from '../../../protocol/calls/index.ts';
import type { RunningStep } from '../handlers/handler-scope.ts';
import { deriveId, toText } from '../keyed/texts.ts';

type Name = readonly (string | number)[];

/** The id of a record has at most 36 characters. */
const hashLength = 22;

export class InnerRecords {
  readonly #within: RunningStep;
  /** The number of the `queue retry` that repeats the step, or 0. */
  readonly retry: number;

  constructor(within: RunningStep) {
    this.#within = within;
    this.retry = within.journal.init.recorded.retried.get(within.step.id) ?? 0;
  }

  /** Returns what an earlier attempt has written under this name. */
  async read<Value>(...name: Name): Promise<Value | undefined> {
    const { journal } = this.#within;
    const text = journal.init.recorded.texts.get(this.#idOf(name));
    return text === undefined ? undefined : journal.read<Value>(text);
  }

  /** Resolves when the keepers have the value. A name keeps its first value. */
  async write(value: unknown, ...name: Name): Promise<void> {
    const { writer } = this.#within.journal;
    writer.addInner(this.#idOf(name), await toText('A record', value));
    await writer.flush();
  }

  #idOf(name: Name): string {
    const { id } = this.#within.step;
    const hash = deriveId(id, ...name).replaceAll('-', '');
    return startOfInnerIds(id) + hash.slice(-hashLength);
  }
}
