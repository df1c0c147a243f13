/** The running inputs that began first. Its runner names them, so a look costs the same for a batch of any size. */
import type { QueueLink } from '../../client/internal.ts';
import type { TaskShown } from '../../protocol/queue/task-record.ts';
import { lookAtShard, withHead } from './shards/show-shards.ts';
import { type BatchProgress, openInputs, type StoredInput, slowestMax } from './stored-batch.ts';

export interface RunningInput extends StoredInput {
  readonly number: number;
  readonly startedAt: number;
}

const bySlowest = (a: RunningInput, b: RunningInput) => a.startedAt - b.startedAt;

/** The slowest comes first. */
export async function listRunning({ agent }: QueueLink, task: TaskShown): Promise<RunningInput[]> {
  const { slowest = [] } = (task.state === 'working' && (task.progress as BatchProgress | undefined)) || {};
  const readInput = openInputs(agent, task.input.files ?? []);
  const inputs: RunningInput[] = [];

  // In this order, each file is read once.
  for (const running of slowest.toSorted((a, b) => a.number - b.number)) {
    inputs.push({ ...(await readInput(running.number)), ...running });
  }
  return inputs.sort(bySlowest);
}

/** The same for a run of shards, with the numbers that the inputs have in the run. */
export function listRunningInShards(link: QueueLink, head: TaskShown): Promise<RunningInput[]> {
  return withHead(link, head, async ({ state }) => {
    const lists = state.open.map(async (shard) => {
      const inputs = await listRunning(link, (await lookAtShard(link, shard)).task);
      return inputs.map((input) => ({
        ...input,
        number: input.origin?.number ?? shard.first + input.number - 1,
      }));
    });
    return (await Promise.all(lists)).flat().sort(bySlowest).slice(0, slowestMax);
  });
}
