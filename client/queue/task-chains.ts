/** Lets the tasks of a defined agent's queues carry chains of events, although scopes lie above this module. */
import type { TaskClaimed } from '../../protocol/queue/task-record.ts';

export interface TaskChains {
  /**
   * Tells the running handler's account of a task whose LLM calls the account will not see. The promise never
   * rejects.
   */
  noteAdded?(): Promise<unknown> | undefined;
  /** The chain of a task that the running handler adds. */
  describeNext(delayMs: number | undefined): string | undefined;
  /** Runs the work on a task in that task's chain. */
  run<Value>(queue: string, task: Pick<TaskClaimed, 'id' | 'chain'>, work: () => Value): Promise<Value>;
}

const byAgent = new WeakMap<object, TaskChains>();

export function setTaskChains(agent: object, chains: TaskChains): void {
  byAgent.set(agent, chains);
}

export const findTaskChains = (agent: object): TaskChains | undefined => byAgent.get(agent);
