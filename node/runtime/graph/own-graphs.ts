/** An environment's own graph is a space that its agents know as `commons`. */
import { frameBucket, spaceRange } from '../../../crdt/replica/index.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { isCommons, ownGraphPrefix } from '../../../protocol/identity/environment.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent } from '../presence/index.ts';

const idLength = 36;

/** The space that an agent means. */
export const resolveSpace = ({ link }: LocalAgent, named: string) =>
  (named === 'commons' ? (link?.ownGraph ?? named) : named) as SpaceId;

/** The name under which its agents know a space. */
export const nameSpace = (id: SpaceId) => (isCommons(id) ? 'commons' : id);

export function listStoredOwnGraphs({ store }: PeerCore): readonly SpaceId[] {
  const ids: SpaceId[] = [];
  for (let from = ownGraphPrefix; ; from = spaceRange(ids.at(-1)!)[1]) {
    const [row] = store.scan(frameBucket, from, `${ownGraphPrefix}g`, 1);
    if (row === undefined) return ids;
    ids.push(row.key.slice(0, idLength) as SpaceId);
  }
}
