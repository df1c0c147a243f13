/** Health checks for the Raft group that stores jobs, queues and workflow runs. */
import { countSpareKeepers, describeRedundancy } from '../../protocol/raft/redundancy.ts';
import type { Problem } from '../adapters/peers/index.ts';
import type { ReplicationModule } from '../runtime/replication/index.ts';

/** Returns how many more keepers may fail, or `null` if this node knows no group with a leader. */
export function countToleratedKeeperLosses(keeping: ReplicationModule): number | null {
  const keepers = keeping.listKeepers();
  const silentCount = keepers.filter(({ isHeard }) => !isHeard).length;
  return keepers.length === 0 ? null : countSpareKeepers({ keeperCount: keepers.length, silentCount });
}

export function findKeeperProblems(keeping: ReplicationModule): readonly Problem[] {
  return [...findSilentKeepers(keeping), ...findPendingRestore(keeping), ...findSecondGroups(keeping)];
}

/** The level is `fault` once the group cannot tolerate another failure. */
function findSilentKeepers(keeping: ReplicationModule): readonly Problem[] {
  const keepers = keeping.listKeepers();
  const silent = keepers.filter(({ isHeard }) => !isHeard).map(({ name }) => name);
  if (silent.length === 0) return [];
  const counts = { keeperCount: keepers.length, silentCount: silent.length };
  const spare = countSpareKeepers(counts);
  const otherwise =
    spare < 0
      ? 'follow "Lost quorum" in docs/runbooks.md'
      : 'join another node: it takes the place in a minute';
  return [
    {
      kind: 'keepers',
      level: spare > 0 ? 'note' : 'fault',
      what: `${describeRedundancy(counts)} Silent: ${silent.join(', ')}.`,
      todo: `Start what is down. If it is gone for good, ${otherwise}.`,
    },
  ];
}

function findPendingRestore(keeping: ReplicationModule): readonly Problem[] {
  if (!keeping.isAwaitingReadmission) return [];
  const what =
    'This node was restored from a backup. It does not vote until a leader has brought it up to date.';
  const todo =
    'Start a majority of the other keepers. If they are lost, follow "Lost quorum" in docs/runbooks.md.';
  return [{ kind: 'keepers', level: 'fault', what, todo }];
}

function findSecondGroups(keeping: ReplicationModule): readonly Problem[] {
  return [...(keeping.made?.machine.outsiders ?? [])].map((peer) => ({
    kind: 'keepers',
    level: 'fault',
    peer,
    what: `${peer} stores jobs and queues apart from this node, and the setting \`keepers\` does not name it.`,
    todo: 'If you trust that node, add it to `keepers` on every node until the two groups have merged.',
  }));
}
