/** Tracks when the files of state queues and of `@flows` are needed, so that the shell can delete the others. */
import type { Clock, Write } from '../../../protocol/ports.ts';
import { rowPrefixes } from '../../../protocol/queue/index.ts';
import { flowsQueue, stateQueuePrefix } from '../../../protocol/queue/requests.ts';
import { fileRowPrefix, keeperBuckets } from '../../../protocol/raft/index.ts';

/** A request that names a file is answered, or sent again, within 15 s. */
export const fileGraceMs = 60_000;

export class StateFiles {
  readonly #clock: Clock;
  /** When a request last named each file, the oldest first. */
  readonly #namedAtMs = new Map<string, number>();
  /** Whether a local agent has used a state queue since the node started. */
  isInUse = false;
  /** Set by the shell. Called after a row of a state queue that named the file has been deleted. */
  onReleased: ((sha256: string) => void) | undefined;
  /** The same for a row of a batch or a workflow run. */
  onRunReleased: ((sha256: string) => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  noteNamed(files: readonly string[]): void {
    for (const file of files) {
      this.#namedAtMs.delete(file);
      this.#namedAtMs.set(file, this.#clock.nowMs());
    }

    for (const file of this.#namedAtMs.keys()) {
      if (this.isPending(file)) break;
      this.#namedAtMs.delete(file);
    }
  }

  /** Whether a row may be about to name the file. */
  isPending(sha256: string): boolean {
    return this.#clock.nowMs() - (this.#namedAtMs.get(sha256) ?? -Infinity) < fileGraceMs;
  }
}

/** Returns the file that a state queue or a run gives up with this write, if any. */
export function findReleasedFile({ bucket, key, value }: Write) {
  if (value !== null || bucket !== keeperBuckets.rows || !key.startsWith(fileRowPrefix)) return undefined;

  const file = key.split('/')[1]!;
  const isOf = (queue: string) => key.startsWith(`${fileRowPrefix}${file}/${rowPrefixes.payload}${queue}`);
  if (isOf(stateQueuePrefix)) return { file, listener: 'onReleased' } as const;
  return isOf(`${flowsQueue}/`) ? ({ file, listener: 'onRunReleased' } as const) : undefined;
}
