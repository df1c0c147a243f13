/** Durable task state, saved explicitly by `checkpoint` and automatically at intervals when it has changed. */
import type { FileReference } from '../../protocol/messages.ts';

export interface CheckpointInit {
  readonly label?: string | undefined;
  readonly files?: readonly FileReference[] | undefined;
}

export interface KeptState<State> {
  /** Initially the last checkpoint of any attempt. Changes are saved every 60 s. */
  state: State | undefined;
  /** Set the state, any JSON value, and save it now. */
  checkpoint(state: State, init?: CheckpointInit): Promise<void>;
}

export interface KeepStateInit<State> {
  readonly first: State | undefined;
  /** Called for one checkpoint at a time, in order. */
  readonly save: (state: State, init: CheckpointInit) => Promise<unknown>;
  readonly everyMs?: number | undefined;
  readonly onProblem: (problem: unknown) => void;
}

export async function whileKeepingState<State, Result>(
  { first, save, everyMs = 60_000, onProblem }: KeepStateInit<State>,
  work: (kept: KeptState<State>) => Result | Promise<Result>,
): Promise<Result> {
  let savedText = JSON.stringify(first);
  let saving: Promise<unknown> = Promise.resolve();
  const kept: KeptState<State> = {
    state: first,
    async checkpoint(state, init = {}) {
      kept.state = state;
      // Snapshot now, because the work may change the state while earlier checkpoints are being saved.
      const text = JSON.stringify(state ?? null);
      const saveThis = () => save(JSON.parse(text), init);
      saving = saving.then(saveThis, saveThis);
      savedText = text;
      await saving.catch((error: unknown) => {
        savedText = '';
        throw error;
      });
    },
  };
  async function saveIfChanged(): Promise<void> {
    if (kept.state !== undefined && JSON.stringify(kept.state) !== savedText) {
      await kept.checkpoint(kept.state);
    }
  }
  const timer = setInterval(() => void saveIfChanged().catch(onProblem), everyMs);
  try {
    return await work(kept);
  } finally {
    clearInterval(timer);
  }
}
