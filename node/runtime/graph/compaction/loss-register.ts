/**
 * Stores what each replaced epoch has lost, and gives it back. An epoch is examined only once, because later on a lost
 * entry looks like one that the retention has deleted.
 */
import type { EntryChange } from '../../../../crdt/index.ts';
import { type Copy, copyBytesMax, measureEntry, readEpoch } from '../../../../crdt/replica/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { PeerCore } from '../../core/index.ts';
import type { MemorySpace } from '../memory-space.ts';
import {
  findLosses,
  hasNewerValue,
  isCumulative,
  type Loss,
  mayHaveLosses,
  readEntries,
  reviewLoss,
} from './find-losses.ts';
import type { ReplacedEpoch } from './replaced-epochs.ts';

/** A JSON list of losses, by `<space>/<author>/<epoch>`. */
export const lossBucket = 'graph-losses-1';

export interface LostEntry extends Loss {
  readonly space: string;
  readonly author: string;
  /** For a counter or a set: the author's part that was dropped. */
  readonly value?: EntryChange['value'];
}

export class LossRegister {
  readonly #core: PeerCore;

  constructor(core: PeerCore) {
    this.#core = core;
  }

  list(): LostEntry[] {
    return this.#core.store.scan(lossBucket, '', '', Number.MAX_SAFE_INTEGER).flatMap(({ key, value }) => {
      const [space, author, epoch] = key.split('/') as [string, Did, string];
      const losses = JSON.parse(value as string) as Loss[];
      const parts = losses.some((loss) => isCumulative(loss.key))
        ? this.#readParts(space, author, epoch)
        : undefined;
      return losses.map((loss) => ({ ...loss, space, author, ...parts?.get(loss.key) }));
    });
  }

  #readParts(space: string, author: Did, epoch: string) {
    const { store, mesh, keys } = this.#core;
    const writes = readEpoch(store, { mesh, space, author, epoch, hash: keys.hash });
    return new Map(writes.filter(({ key }) => isCumulative(key)).map(({ key, value }) => [key, { value }]));
  }

  /** Returns what is still lost of an epoch. */
  review(space: MemorySpace, replaced: ReplacedEpoch): readonly Loss[] {
    const core = this.#core;
    if (!mayHaveLosses(core, replaced)) return [];

    const stored = core.store.get(lossBucket, replaced.name) as string | undefined;
    const known: Loss[] = stored === undefined ? findLosses(core, space, replaced) : JSON.parse(stored);
    const left = known.flatMap((loss) => reviewLoss(space, replaced.author, loss) ?? []);
    if (JSON.stringify(left) !== stored) this.#save(replaced, left);
    return left;
  }

  /** Reads the entries that a frame of that time can give back. */
  prepareCopies(space: MemorySpace, replaced: ReplacedEpoch, untilMs: number): readonly Copy[] {
    const isDue = ({ state, at }: Loss) => state === 'restorable' && at <= untilMs;
    const losses = this.review(space, replaced);
    if (!losses.some(isDue)) return [];

    const entries = readEntries(this.#core, space, replaced);
    const checked = losses.map((loss): Loss => {
      const entry = entries.get(loss.key);
      if (!isDue(loss)) return loss;
      if (entry === undefined || measureEntry(entry) > copyBytesMax) return { ...loss, state: 'uncertain' };
      return hasNewerValue(space, entry) ? { ...loss, state: 'diverged' } : loss;
    });

    this.#save(replaced, checked);
    return checked.filter(isDue).map(({ key, at }) => ({ key, at, value: entries.get(key)!.value }));
  }

  /** Deletes the entry of a replaced epoch. Call this after deleting the epoch's frames. */
  forget({ name }: ReplacedEpoch): void {
    this.#core.turn.persist(lossBucket, name, null);
  }

  #save({ name }: ReplacedEpoch, losses: readonly Loss[]): void {
    this.#core.turn.persist(lossBucket, name, JSON.stringify(losses));
    this.#core.turn.flush();
  }
}
