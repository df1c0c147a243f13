/** The tasks that one runner has open at each agent. Used to spread steps over equal agents, and to start timeouts. */
import type { Did } from '../../../protocol/brand.ts';

interface OpenTask {
  readonly ended: Promise<void>;
  readonly deadlineAt: number;
}

export interface Turn {
  /** Resolves when the agent has ended the tasks that it got earlier. The task's own timeout starts then. */
  readonly started: Promise<unknown>;
  /** The latest end: the task's timeout after the deadline of the tasks before it. */
  readonly deadlineMs: number;
  end(): void;
}

/** The platform's timers end at 24.8 days. */
const deadlineMsMax = 24 * 86_400_000;

export class WorkerLoad {
  /** The agents that were chosen for tasks which are not sent yet, by task. */
  readonly chosen = new Map<string, Did>();
  readonly #open = new Map<Did, Set<OpenTask>>();

  countAt(did: Did): number {
    return (
      (this.#open.get(did)?.size ?? 0) + [...this.chosen.values()].filter((chosen) => chosen === did).length
    );
  }

  enqueue(did: Did, timeoutMs: number): Turn {
    const open = this.#open.get(did) ?? new Set();
    const ahead = [...open];
    const waitMs = Math.max(0, ...ahead.map(({ deadlineAt }) => deadlineAt - Date.now()));
    const deadlineMs = Math.min(deadlineMsMax, waitMs + timeoutMs);
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const task = { ended, deadlineAt: Date.now() + deadlineMs };
    this.#open.set(did, open.add(task));
    return {
      started: Promise.all(ahead.map((openTask) => openTask.ended)),
      deadlineMs,
      end: () => {
        open.delete(task);
        if (open.size === 0) this.#open.delete(did);
        resolve();
      },
    };
  }
}
