/** Words why jobs and queues cannot be used, or are at risk, as far as one node can tell. */
import type { NodeId } from '../../../protocol/brand.ts';
import type { Refusal } from '../../../protocol/errors.ts';
import { type KeeperGroup, nameOfKeeper } from '../../../protocol/raft/index.ts';

export const missingWorkStore = {
  what: 'Jobs and queues are stored in NATS, but no running node has the setting `workStore` and can reach NATS.',
  todo: 'Restart the nodes with --work-store, and save that setting as docs/queues.md describes.',
} as const;

export const turnedAway: Refusal = {
  code: 'AMP-2013',
  message:
    'This node has not been admitted to its mesh: the other nodes end its connections. Nothing was stored.',
  path: '',
};
const notConnected = 'This node is not connected to its mesh';

/** Why a node that has bootstrap addresses is not connected to any other node. */
export type Isolation = 'turned-away' | 'unreachable';

export const onlyCopyWarning = `${notConnected}, so only this node holds these jobs and tasks until it connects. Run "ampmesh doctor".`;

export interface OutageFacts {
  readonly group: KeeperGroup | undefined;
  readonly storeProblem: string | undefined;
  readonly isolation: Isolation | undefined;
  readonly hasWorkStore: boolean;
  /** This node and the nodes that it is connected to. */
  readonly near: readonly NodeId[];
}

export function explainOutage({
  group,
  storeProblem: problem,
  isolation,
  hasWorkStore,
  near,
}: OutageFacts): string {
  if (problem !== undefined && (group === undefined || group.external !== undefined)) {
    return `The work store cannot be used. ${problem}`;
  }
  if (group === undefined) {
    return isolation === undefined
      ? 'No node that may store jobs and queues answers. The settings `keepers` and `neverKeeper` choose those nodes.'
      : `${notConnected}, so it cannot reach the jobs and queues.`;
  }
  if (group.isMigrating) return 'Jobs and queues are stopped for a migration (ampmesh queue migrate).';
  if (group.external !== undefined) {
    return hasWorkStore
      ? 'No node that can reach the work store answers.'
      : `${missingWorkStore.what} ${missingWorkStore.todo}`;
  }
  const missed = group.keepers
    .filter((node) => !near.includes(node))
    .map((node) => nameOfKeeper(group, node));
  const named = missed.length === 0 ? '' : `; out of reach: ${missed.join(', ')}`;
  return `Jobs and queues need a majority of the ${group.keepers.length} nodes that store them, but too few answer${named}. Start the missing nodes, or follow "Lost quorum" in docs/runbooks.md.`;
}
