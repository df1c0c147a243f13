/** Health checks for the replicated log that stores jobs, queues and workflow runs. */
import { countOf } from '../../protocol/formatting/count-of.ts';
import { countSpareKeepers, describeRedundancy } from '../../protocol/raft/redundancy.ts';
import type { Problem } from '../adapters/peers/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { missingWorkStore, type ReplicationModule } from '../runtime/replication/index.ts';

/** Returns how many more keepers may fail, or `null` if this node knows no group with a leader. */
export function countToleratedKeeperLosses(keeping: ReplicationModule): number | null {
  if (keeping.made?.machine.isStale === true) return keeping.isSeekingLeader ? null : -1;
  const keepers = keeping.listKeepers();
  const silentCount = keepers.filter(({ isHeard }) => !isHeard).length;
  const { external } = keeping.made?.machine.group ?? {};
  if (external !== undefined && keeping.made?.machine.external?.isFailing === true) return -1;
  if (keepers.length === 0) return null;
  const spareCount = countSpareKeepers({ keeperCount: keepers.length, silentCount, external });
  const { replicaCount = 1, offlineCount = 0 } = external ?? {};
  // While a NATS server is down, the remaining servers may be the weaker part.
  return offlineCount === 0
    ? spareCount
    : Math.min(spareCount, countSpareKeepers({ keeperCount: replicaCount, silentCount: offlineCount }));
}

export function findKeeperProblems(keeping: ReplicationModule): readonly Problem[] {
  const keeperProblems = [
    findSilentKeepers,
    findPendingRestore,
    findSecondGroups,
    findStoreProblems,
    findOldServer,
    findPartitionProblems,
  ].flatMap((find) => find(keeping));
  const machine = keeping.made?.machine;
  if (machine?.isStale !== true || keeping.isSeekingLeader) return keeperProblems;
  if (machine.group?.external !== undefined && machine.external === undefined) {
    return [{ kind: 'keepers', level: 'fault', ...missingWorkStore }, ...findSecondGroups(keeping)];
  }
  if (keeperProblems.some(({ level }) => level === 'fault')) return keeperProblems;
  const what = 'Jobs and queues are stopped: no leader has been heard since the last restart.';
  const todo = `Start the nodes that store them: ${machine.group?.names?.join(', ') ?? 'the keepers'}. If they are lost, follow "Lost quorum" in docs/runbooks.md.`;
  return [{ kind: 'keepers', level: 'fault', what, todo }, ...keeperProblems];
}

/** A node becomes the only keeper when it creates the first queue alone, or when it is the last of its mesh to stop. */
export function findLoneKeeper(
  { keeping, self }: MeshPeer,
  isolation: string | undefined,
): readonly Problem[] {
  const [keeper, ...others] = keeping.listKeepers();
  if (isolation === undefined || keeper?.node !== self || others.length > 0) return [];
  if (keeping.made?.machine.group?.external !== undefined) return [];
  const what =
    'This machine is cut off from its mesh, and holds the only copy of the jobs and queues that it knows.';
  const todo = 'Connect it again. To keep them off a laptop, run there: ampmesh up --set neverKeeper=true';
  return [{ kind: 'keepers', level: 'note', what, todo }];
}

function findStoreProblems(keeping: ReplicationModule): readonly Problem[] {
  const { group, external: store } = keeping.made?.machine ?? {};
  const report = (level: Problem['level'], what: string, todo: string): readonly Problem[] => [
    { kind: 'keepers', level, what, todo },
  ];
  const isInRaft = group !== undefined && group.external === undefined;
  if (group?.isMigrating) {
    return report(
      'fault',
      `Jobs and queues are stopped for a migration. ${store?.problem ?? ''}`.trim(),
      'Wait for it to finish, or run: ampmesh queue migrate raft',
    );
  }
  if (store?.problem !== undefined) {
    return report(
      isInRaft ? 'note' : 'fault',
      `The work store cannot be used. ${store.problem}`,
      'Check the NATS servers and the setting `workStore`. If the data is gone, follow "Lost work store" in docs/runbooks.md.',
    );
  }
  if (store !== undefined && isInRaft) {
    return report(
      'note',
      'This node has the setting `workStore`, but the mesh stores jobs and queues in Raft.',
      'Run `ampmesh queue migrate nats`, or remove the setting.',
    );
  }
  const { replicaCount = 1, offlineCount = 0 } = group?.external ?? {};
  if (offlineCount === 0) return [];
  return report(
    countSpareKeepers({ keeperCount: replicaCount, silentCount: offlineCount }) > 0 ? 'note' : 'fault',
    `${offlineCount} of the ${replicaCount} NATS servers that store jobs and queues ${offlineCount === 1 ? 'is' : 'are'} offline.`,
    'Start or replace the missing servers.',
  );
}

/** Before 2.12, NATS creates a stream only while a server is online for each of its replicas. */
function findOldServer(keeping: ReplicationModule): readonly Problem[] {
  const { group, external } = keeping.made?.machine ?? {};
  const version = external?.serverVersion;
  if (version === undefined || (group?.external?.replicaCount ?? 1) === 1) return [];
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > 2 || minor >= 12) return [];
  const what = `With NATS ${version}, one stopped server can block files and new partitions.`;
  return [{ kind: 'keepers', level: 'note', what, todo: 'Upgrade every NATS server to 2.12 or later.' }];
}

function findPartitionProblems(keeping: ReplicationModule): readonly Problem[] {
  const { routes = [], lost = [] } = keeping.made?.partitions.table ?? {};
  const unserved = routes.flatMap(({ queue, partitions }): Problem | [] => {
    const waiting = partitions.filter(({ term }) => term === undefined);
    if (waiting.length === 0) return [];
    const { problem } = waiting.find((waiter) => waiter.problem !== undefined) ?? {};
    const what = `${waiting.length} of the ${partitions.length} partitions of the queue ${queue} cannot be used`;
    if (problem === undefined && waiting.every(({ node }) => node !== undefined)) {
      return { kind: 'keepers', level: 'note', what: `${what} yet: nodes are loading them.`, todo: 'Wait.' };
    }
    const todo = 'Check the NATS servers. If the data is gone, follow "Lost work store" in docs/runbooks.md.';
    return {
      kind: 'keepers',
      level: 'fault',
      what: `${what}. ${problem ?? 'No node can serve them.'}`,
      todo,
    };
  });
  const missing = Map.groupBy(
    lost.filter(({ isMissing }) => isMissing),
    ({ queue }) => queue,
  );
  return [
    ...unserved,
    ...[...missing].map(
      ([queue, logs]): Problem => ({
        kind: 'keepers',
        level: 'fault',
        what: `Since the recovery, the queue ${queue} lacks the tasks of ${countOf(logs.length, 'partition')}.`,
        todo: `Start the nodes that served them. If they are lost, "ampmesh queue delete ${queue}" ends this message.`,
      }),
    ),
  ];
}

/** The level is `fault` once the group cannot tolerate another failure. */
function findSilentKeepers(keeping: ReplicationModule): readonly Problem[] {
  const keepers = keeping.listKeepers();
  const silent = keepers.filter(({ isHeard }) => !isHeard).map(({ name }) => name);
  if (silent.length === 0) return [];
  if (keeping.made?.machine.group?.external !== undefined) {
    const what = `The leader of jobs and queues, ${silent[0]}, is unreachable, and no node has taken over.`;
    return [
      { kind: 'keepers', level: 'fault', what, todo: 'Start a node that has the setting `workStore`.' },
    ];
  }
  const counts = { keeperCount: keepers.length, silentCount: silent.length };
  const spare = countSpareKeepers(counts);
  const otherwise =
    spare < 0
      ? 'follow "Lost quorum" in docs/runbooks.md'
      : 'join another node: it replaces the lost one after a minute';
  return [
    {
      kind: 'keepers',
      level: spare > 0 ? 'note' : 'fault',
      what: `${describeRedundancy(counts)} Not answering: ${silent.join(', ')}.`,
      todo: `Start the missing nodes. If one is gone for good, ${otherwise}.`,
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
    what: `${peer} stores jobs and queues in a separate Raft group, and the setting \`keepers\` does not name it.`,
    todo: 'If you trust that node, add it to `keepers` on every node until the two groups have merged.',
  }));
}
