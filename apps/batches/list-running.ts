/** The running inputs that began first. Its runner names them, so a look costs the same for a batch of any size. */
import type { Agent } from '../../client/connection/index.ts';
import type { TaskShown } from '../../protocol/queue/task-record.ts';
import { type BatchProgress, openInputs, type StoredInput } from './stored-batch.ts';

export interface RunningInput extends StoredInput {
  readonly number: number;
  readonly startedAt: number;
}

/** The slowest comes first. */
export async function listRunning(agent: Agent, task: TaskShown): Promise<RunningInput[]> {
  const { slowest = [] } = (task.state === 'working' && (task.progress as BatchProgress | undefined)) || {};
  const readInput = openInputs(agent, task.input.files ?? []);
  const inputs: RunningInput[] = [];

  // In this order, each file is read once.
  for (const running of slowest.toSorted((a, b) => a.number - b.number)) {
    inputs.push({ ...(await readInput(running.number)), ...running });
  }
  return inputs.sort((a, b) => a.startedAt - b.startedAt);
}
