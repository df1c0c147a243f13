/** Lists and shows calls with a key, in the form of workflow runs. The keepers decide what the viewer sees. */
import {
  describeCall,
  listRecentCalls,
  listStateQueues,
  readCallHistory,
} from '../../apps/workflows/index.ts';
import { describeTaskState, QueueLink } from '../../client/queue/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { PageViewer } from './person.ts';

export type ShownCall = Awaited<ReturnType<typeof showCall>>;

const init = { timeoutMs: 10_000 };

async function openStates({ peer }: Observability, { person }: PageViewer): Promise<readonly QueueLink[]> {
  // Asking in a mesh that has no keepers would make its nodes choose some.
  if (peer.keeping.made === undefined) return [];
  const agent = await person!.agent();
  return (await listStateQueues(agent, init)).map((name) => new QueueLink(agent, name, init));
}

export async function listCalls(observability: Observability, viewer: PageViewer) {
  const calls = await Promise.all((await openStates(observability, viewer)).map(listRecentCalls));
  const rows = calls.flat().map((call) => {
    const { id, addedAt } = call.task;
    return { id, addedAt, label: describeCall(call), state: describeTaskState(call.task) };
  });
  return rows.sort((a, b) => b.addedAt - a.addedAt);
}

export async function showCall(observability: Observability, viewer: PageViewer, id: string) {
  for (const link of await openStates(observability, viewer)) {
    const history = await readCallHistory(link, id);
    if (history === undefined) continue;

    const { task, label, state, caller, versions, steps, warnings, mayRetry } = history;
    return {
      queue: task.queue,
      addedAt: task.addedAt,
      label,
      state,
      caller,
      versions,
      steps,
      warnings,
      mayRetry,
    };
  }
  throw new AmpError('AMP-2502', 'There is no such call, or its history has expired.');
}
