/** Reports unreachable Raft voters (keepers). The level is `fault` once the group cannot tolerate another failure. */
import { countSpareKeepers, describeRedundancy } from '../../protocol/raft/redundancy.ts';
import type { Problem } from '../adapters/peers/index.ts';
import type { ReplicationModule } from '../runtime/replication/index.ts';

export function findKeeperProblems(keeping: ReplicationModule): readonly Problem[] {
  const keepers = keeping.listKeepers();
  const silent = keepers.filter(({ isHeard }) => !isHeard).map(({ name }) => name);
  if (silent.length === 0) return [];
  const counts = { keeperCount: keepers.length, silentCount: silent.length };
  const spare = countSpareKeepers(counts);
  const otherwise =
    spare < 0 ? 'run "ampmesh queue keepers --recover"' : 'join another node: it takes the place in a minute';
  return [
    {
      kind: 'keepers',
      level: spare > 0 ? 'note' : 'fault',
      what: `${describeRedundancy(counts)} Silent: ${silent.join(', ')}.`,
      todo: `Start what is down. If it is gone for good, ${otherwise}.`,
    },
  ];
}
