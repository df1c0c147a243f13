import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';

/** Ask it before a look at the work store. A request to a mesh that has no keepers would make its nodes choose some. */
export async function hasKeepers(nodes: readonly NodeAccess[]): Promise<boolean> {
  const answers = await Promise.allSettled(
    nodes.map((node) => readView<{ hasQueues: boolean }>(node, '/access')),
  );
  return answers.some((answer) => answer.status === 'rejected' || answer.value.hasQueues);
}
