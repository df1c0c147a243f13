/** The stored frames of epochs that a checkpoint has replaced. Only history queries and repairs read them. */
import type { Checkpoint } from '../../../../crdt/index.ts';
import { frameBucket, readEpoch, spaceRange } from '../../../../crdt/replica/index.ts';
import { entityOfEntry, textBucket } from '../../../../crdt/texts/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { PeerCore } from '../../core/index.ts';
import type { MemorySpace } from '../memory-space.ts';

export interface ReplacedEpoch {
  readonly author: Did;
  readonly epoch: string;
  /** `<space>/<author>/<epoch>`, with which the keys of its rows begin. */
  readonly name: string;
  readonly checkpoint: Checkpoint;
}

/** Reads one row of each stored epoch of an author. */
export function listReplacedEpochs({ store }: PeerCore, space: MemorySpace, author: Did): ReplacedEpoch[] {
  const [first, end] = spaceRange(`${space.id}/${author}`);
  const found: ReplacedEpoch[] = [];

  for (let from = first; ;) {
    const epoch = store.scan(frameBucket, from, end, 1)[0]?.key.split('/')[2];
    if (epoch === undefined) return found;

    const name = first + epoch;
    const checkpoint = space.replica.checkpointOf(author, epoch);
    if (checkpoint !== undefined) found.push({ author, epoch, name, checkpoint });
    from = spaceRange(name)[1];
  }
}

/** Every stored write of an epoch, in order. */
export function readWrites({ store, mesh, keys }: PeerCore, space: MemorySpace, author: Did, epoch: string) {
  return readEpoch(store, { mesh, space: space.id, hash: keys.hash, author, epoch });
}

/** Deletes an epoch's frames, and the texts that no other frame names, in one commit. Returns the number of frames. */
export function deleteEpoch(core: PeerCore, space: MemorySpace, replaced: ReplacedEpoch): number {
  const { store, turn } = core;
  // The history of a small space is read from the committed log.
  turn.flush();

  for (const seal of listOwnSeals(core, space, replaced)) {
    turn.persist(textBucket, `${space.id}/${seal}`, null);
  }
  const rows = store.scan(frameBucket, ...spaceRange(replaced.name), Number.MAX_SAFE_INTEGER);
  for (const { key } of rows) turn.persist(frameBucket, key, null);

  // After a crash in between, the frames are still there, and the next upkeep repeats the work.
  space.file?.view.dropSuperseded(replaced.author, replaced.epoch);
  space.file?.view.commit();
  turn.flush();
  return rows.length;
}

function listOwnSeals(core: PeerCore, space: MemorySpace, { author, epoch }: ReplacedEpoch): Set<string> {
  const { texts, replica } = space;
  const seals = new Set<string>();
  const entities = new Set<string>();

  for (const write of readWrites(core, space, author, epoch)) {
    const seal = texts.sealOf(write);
    if (seal === undefined) continue;
    seals.add(seal.name);
    entities.add(entityOfEntry(write)!);
  }
  if (seals.size === 0) return seals;

  const history = space.history();
  for (const place of [...entities].flatMap((entity) => texts.placesOf(entity))) {
    const others = history.versions(place).filter(({ mark }) => mark.epoch !== epoch);
    for (const version of [...others, replica.entry(place.author, place.key)]) {
      const seal = version && texts.sealOf(version);
      if (seal !== undefined) seals.delete(seal.name);
    }
  }
  return seals;
}
