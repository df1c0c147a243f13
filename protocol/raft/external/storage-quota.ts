/**
 * Decides which requests fit into a work store that has a storage quota. Adding stops first and deleting last, and a
 * margin always remains for compaction.
 */
import { utf8Length } from '../../bytes.ts';

/** `add` stores new tasks, `work` lets stored ones grow, and `other` reads, cancels or deletes. */
export type StorageNeed = 'add' | 'work' | 'other';
/** `later`: a compaction or a larger reservation may help. */
export type QuotaVerdict = 'fits' | 'later' | 'full';

/** The share of the usable storage that rows may fill. Compaction gets slower as the share approaches 1. */
const shares = { add: 0.75, work: 0.9 } as const;
/** A few entries of the largest size. */
const marginBytesMax = 2 * 1024 * 1024;
/** A request that has been deferred for 10 s is refused. */
const deferTicks = 50;
const retryTicks = 10;

/** The size of a row in a log entry. A deleted row has none. */
export function bytesOfRow(key: string, value: string | undefined): number {
  return value ? key.length + utf8Length(value) + 2 : 0;
}

export class StorageQuota {
  /** The quota, which is infinite if the store has none. */
  bytesMax = Number.POSITIVE_INFINITY;
  /** The size of the log, with the entries that have not been sent yet. */
  logBytes = 0;
  /** The size of the live rows. */
  rowBytes = 0;
  /** How much the rows will grow when all open tasks end. */
  owedBytes = 0;
  /** Set when a request was deferred: the store should be asked for more storage, or the log should be compacted. */
  wantsQuota = false;
  wantsCompaction = false;
  #tick = 0;
  #askedAtTick = Number.NEGATIVE_INFINITY;
  readonly #deferred = new Map<StorageNeed, { readonly sinceTick: number; readonly lastTick: number }>();

  get #marginBytes(): number {
    return Math.min(this.bytesMax / 4, marginBytesMax);
  }

  /** The quota below which adding would be refused, without the margin. */
  get neededBytes(): number {
    return (this.rowBytes + this.owedBytes) / shares.add;
  }

  /** Whether the log is so close to the quota that compaction must free each part before it copies the next. */
  get isTight(): boolean {
    return this.bytesMax - this.logBytes < 2 * this.#marginBytes;
  }

  /** The size of outdated entries at which they take half of the storage that the rows leave. */
  get outdatedBytesMax(): number {
    return (this.bytesMax - this.#marginBytes - this.rowBytes) / 2;
  }

  tick(): void {
    this.#tick += 1;
  }

  /** Records the quota that the store has granted. After a refusal to raise it, requests fail without asking again. */
  grant(bytesMax = Number.POSITIVE_INFINITY): void {
    if (this.wantsQuota && bytesMax <= this.bytesMax) this.#askedAtTick = this.#tick;
    this.wantsQuota = false;
    this.bytesMax = bytesMax;
  }

  /** Whether the log can take `logBytes` more, while the rows grow by `rowBytes`. */
  judge(need: StorageNeed, rowBytes: number, logBytes: number): QuotaVerdict {
    if (this.bytesMax === Number.POSITIVE_INFINITY) return 'fits';
    const marginBytes = this.#marginBytes;
    // Cancelling a task takes about a third of the storage that finishing it takes.
    const dueBytes = this.owedBytes / (need === 'add' ? 1 : 3);
    const liveBytes = this.rowBytes + rowBytes + dueBytes;
    if (need !== 'other' && liveBytes > shares[need] * (this.bytesMax - marginBytes)) {
      if (this.#tick - this.#askedAtTick < retryTicks) return 'full';
      this.wantsQuota = true;
    } else if (this.bytesMax - this.logBytes - logBytes >= marginBytes / (need === 'other' ? 2 : 1)) {
      return 'fits';
    } else {
      this.wantsCompaction = true;
    }
    const known = this.#deferred.get(need);
    const isRepeated = known !== undefined && this.#tick - known.lastTick < retryTicks;
    const sinceTick = isRepeated ? known.sinceTick : this.#tick;
    this.#deferred.set(need, { sinceTick, lastTick: this.#tick });
    return this.#tick - sinceTick > deferTicks ? 'full' : 'later';
  }

  /** Records that compaction has made progress, so that deferred requests keep waiting. */
  noteFreed(): void {
    this.#deferred.clear();
  }
}
