/**
 * Stores what each replaced epoch has lost, and gives it back. An epoch is examined only once, because later on a lost
 * entry looks like one that the retention has deleted.
 */
import { type Copy, copyBytesMax, measureEntry } from '../../../../crdt/replica/index.ts';
import type { PeerCore } from '../../core/index.ts';
import type { MemorySpace } from '../memory-space.ts';
import {
  findLosses,
  hasNewerValue,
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
}

export class LossRegister {
  readonly #core: PeerCore;

  constructor(core: PeerCore) {
    this.#core = core;
  }

  list(): LostEntry[] {
    return this.#core.store.scan(lossBucket, '', '', Number.MAX_SAFE_INTEGER).flatMap(({ key, value }) => {
      const [space, author] = key.split('/') as [string, string];
      return (JSON.parse(value as string) as Loss[]).map((loss) => ({ ...loss, space, author }));
    });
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

  /** Call it after deleting the epoch's frames. */
  forget({ name }: ReplacedEpoch): void {
    this.#core.turn.persist(lossBucket, name, null);
  }

  #save({ name }: ReplacedEpoch, losses: readonly Loss[]): void {
    this.#core.turn.persist(lossBucket, name, JSON.stringify(losses));
    this.#core.turn.flush();
  }
}
