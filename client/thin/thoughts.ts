/** `self.think` around an LLM call that a thin agent makes itself: one frame begins the thought, and a later one ends it. */
import { fail, type Self } from '../define/index.ts';
import type { Spent } from './frames.ts';

export interface ThoughtEnd {
  readonly spent?: Spent | undefined;
  /** A thought that fails without `spent` is not billed, unless it was cancelled. */
  readonly error?: unknown;
}

/** The thoughts of one handler, or of the agent outside its handlers. They follow one another. */
export class Thoughts {
  #end: ((end: ThoughtEnd) => Promise<unknown>) | undefined;
  #isClosed = false;

  /**
   * Ends the running thought, and resolves once the budgets admit the next one.
   * @param cancel aborts the wait for that
   */
  begin(self: Self, spent: Spent | undefined, cancel: () => void): Promise<void> {
    if (this.#isClosed) fail('`think` has come after the reply of its handler.');

    const admitted = Promise.withResolvers<void>();
    const ended = Promise.withResolvers<ThoughtEnd>();
    let isAdmitted = false;

    const think = () =>
      self.think(async ({ spend }) => {
        isAdmitted = true;
        admitted.resolve();

        const end = await ended.promise;
        if (end.spent !== undefined) spend(end.spent);
        if (end.error !== undefined) throw end.error;
      });
    // After the admission, only the agent's own error can end up here.
    const settled = Promise.resolve(this.end({ spent })).then(think).catch(admitted.reject);

    this.#end = (end) => {
      if (!isAdmitted) cancel();
      ended.resolve(end);
      return settled;
    };
    return admitted.promise;
  }

  /** Resolves once the thought is billed. */
  end(end: ThoughtEnd): Promise<unknown> | undefined {
    const running = this.#end;
    this.#end = undefined;
    return running?.(end);
  }

  /** Like `end`, when the handler has ended. */
  close(end: ThoughtEnd): Promise<unknown> | undefined {
    this.#isClosed = true;
    return this.end(end);
  }

  get isRunning(): boolean {
    return this.#end !== undefined;
  }
}
