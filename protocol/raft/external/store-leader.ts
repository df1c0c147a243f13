/**
 * The leader of a log in an external work store. Each append names its index, so a leader that has been replaced cannot
 * append. It also compacts the log, and keeps it within the store's quota.
 */
import type { NodeId } from '../../brand.ts';
import { utf8Length } from '../../bytes.ts';
import { type ReplicatedRow, rowsOfEntry, writeEntry } from '../entry.ts';
import { erasureKey, fileRowPrefix, type KeeperDisk, keyBeyond } from '../keeper-disk.ts';
import { keeperTicks } from '../leadership.ts';
import type { KeeperParts, LogLeader } from '../log-port.ts';
import { LogCompaction } from './log-compaction.ts';
import { bytesOfRow, StorageQuota } from './storage-quota.ts';
import { countPadding, type LogHead, type StoreCaller, type StoredEntry } from './work-store.ts';

export interface StoreParts extends KeeperParts {
  readonly caller: StoreCaller;
  /** Whether an idle leader appends empty entries, by which its followers know that it is alive. */
  readonly hasHeartbeat: boolean;
}

interface Unsent {
  readonly stored: StoredEntry;
  readonly paddingCount: number;
  readonly bytes: number;
}

/** A compaction starts when outdated entries are this many times the size of the rows, so it costs a constant share. */
const outdatedFactor = 2;
/** An upper bound for what the store adds to each message, with the head. */
const messageBytes = 512;
/** Near the quota, a compaction that no request waits for starts after this much was written. */
const writtenBytesMin = 64 * 1024;
const statusTicks = 5 * keeperTicks.heartbeat;
/** An hour, and five minutes under a quota. */
const dropFilesTicks = { usual: 18_000, limited: 1_500 } as const;

export class StoreLeader implements LogLeader {
  readonly isSettled = true;
  readonly isChanging = false;
  readonly released: readonly NodeId[] = [];
  readonly quota = new StorageQuota();
  readonly #parts: StoreParts;
  /** Writes are sent one at a time, or a later one could succeed after a failed one. */
  readonly #unsent: Unsent[] = [];
  #isSending = false;
  #tick = 0;
  #committedAtTick = 0;
  #idleAtTick = 0;
  #failedAtTick = -1;
  #committedBytes = 0;
  #compaction: LogCompaction | undefined;
  #compactedAtTick = Number.NEGATIVE_INFINITY;
  /** What was written since the last compaction began. The previous leader may have left outdated entries. */
  #writtenBytes = writtenBytesMin;
  #trimmedTo = 0;
  /** The latest erasure, and the one that preceded the last complete compaction of this term. */
  #erasure: string | undefined;
  #compactedErasure: string | undefined;
  #checkedAtTick = Number.NEGATIVE_INFINITY;
  #isChecking = false;
  /** The head of the last committed entry. */
  head: LogHead;
  committed: number;
  /** Set when another node has taken over, when the store stays unreachable, or when the log has been closed. */
  hasEnded = false;

  /** `claim` is the committed entry with which this node took over. */
  constructor(parts: StoreParts, claim: StoredEntry) {
    this.#parts = parts;
    this.head = claim.head;
    this.committed = claim.index;
    this.quota.rowBytes = claim.head.rowBytes ?? measureRows(parts.disk);
    this.quota.logBytes = (parts.caller.status?.bytes ?? claim.head.length) + messageBytes;
    this.quota.grant(parts.caller.status?.bytesMax);
  }

  get #lastHead(): LogHead {
    return this.#unsent.at(-1)?.stored.head ?? this.head;
  }

  append(rows: Iterable<ReplicatedRow>): number {
    const { logBytes } = this.quota;
    const index = this.#append(rows, {});
    this.#writtenBytes += this.quota.logBytes - logBytes;
    return index;
  }

  /** Appends the final entry, after which no node can lead this log. */
  close(): void {
    if (this.#lastHead.state !== 'closed') this.#append([], { state: 'closed' });
  }

  markPartitions(): void {
    if (this.#lastHead.hasPartitions !== true) this.#append([], { hasPartitions: true });
  }

  tick(): void {
    const { quota } = this;
    this.#tick += 1;
    quota.tick();
    if (this.#tick % statusTicks === 0 && this.#compaction === undefined) {
      this.#erasure = this.#parts.disk.getRow(erasureKey);
    }
    if (this.#unsent.length === 0) {
      this.#idleAtTick = this.#tick;
      if (this.#parts.hasHeartbeat && this.#tick - this.#committedAtTick >= keeperTicks.heartbeat) {
        this.append([]);
      }
    }
    // Another node may reach the store, and may have taken over.
    if (this.#tick - Math.max(this.#committedAtTick, this.#idleAtTick) > 2 * keeperTicks.silence) {
      this.hasEnded = true;
    }
    if (this.#tick % dropFilesTicks[Number.isFinite(quota.bytesMax) ? 'limited' : 'usual'] === 0) {
      this.#dropFiles();
    }
  }

  send(): void {
    if (this.hasEnded || this.#failedAtTick === this.#tick) return;
    this.#checkStore();
    if (this.#isSending) return;
    this.#compact();
    const [next] = this.#unsent;
    if (next === undefined) return;
    const padding = { count: next.paddingCount, head: { ...this.head, previousTerm: this.#term } };
    this.#isSending = true;
    this.#parts.caller.call(
      (store) => store.append(next.stored, padding),
      (isStored) => {
        this.#isSending = false;
        if (isStored === undefined) this.#failedAtTick = this.#tick;
        else if (isStored) this.#commit();
        else this.hasEnded = true;
      },
    );
  }

  isAvailable(node: NodeId): boolean {
    return node === this.#parts.self;
  }

  get #term(): number {
    return this.#parts.disk.state.term;
  }

  #append(rows: Iterable<ReplicatedRow>, change: Partial<LogHead>, leader?: readonly NodeId[]): number {
    const { disk, caller } = this.#parts;
    const entry = writeEntry(this.#term, rows, leader);
    const entryBytes = utf8Length(entry);
    const paddingCount = countPadding(entryBytes, caller.status);
    const bytes = entryBytes + (paddingCount + 1) * messageBytes;
    for (let at = 0; at < paddingCount; at++) disk.append(writeEntry(this.#term, []));
    disk.append(entry);
    this.quota.logBytes += bytes;
    const { rowBytes, logBytes } = this.quota;
    const sizes = { length: logBytes, liveLength: rowBytes, rowBytes };
    const head = { ...this.#lastHead, previousTerm: this.#term, ...sizes, ...change };
    this.#unsent.push({ stored: { index: disk.lastIndex, head, entry }, paddingCount, bytes });
    return disk.lastIndex;
  }

  #commit(): void {
    const { stored, bytes } = this.#unsent.shift()!;
    this.committed = stored.index;
    this.#committedAtTick = this.#tick;
    this.#committedBytes += bytes;
    this.head = stored.head;
    this.hasEnded ||= stored.head.state === 'closed';
  }

  /** Trims what has been compacted, renews the reservation of storage, and checks that the store still has this log. */
  #checkStore(): void {
    const { quota, committed } = this;
    const { caller, disk } = this.#parts;
    const { start } = this.head;
    const isTrimDue = this.#trimmedTo < start && (quota.isTight || this.#compaction === undefined);
    const isDue = isTrimDue || quota.wantsQuota || this.#tick - this.#checkedAtTick >= statusTicks;
    if (this.#isChecking || !isDue) return;
    const mustTrim = this.#trimmedTo < start;
    const neededBytes = quota.neededBytes;
    const committedBytes = this.#committedBytes;
    this.#isChecking = true;
    this.#checkedAtTick = this.#tick;
    caller.call(
      async (store) => {
        if (mustTrim) await store.trim(start);
        return store.reserve(neededBytes);
      },
      (status) => {
        this.#isChecking = false;
        if (status === undefined) {
          this.#failedAtTick = this.#tick;
          return;
        }
        caller.status = status;
        this.#trimmedTo = start;
        const laterBytes = this.#unsent.reduce((sum, { bytes }) => sum + bytes, this.#committedBytes);
        const logBytes = status.bytes + laterBytes - committedBytes;
        if (quota.logBytes - logBytes >= writtenBytesMin) quota.noteFreed();
        quota.logBytes = logBytes;
        quota.grant(status.bytesMax);
        const { firstIndex, lastIndex } = status;
        this.hasEnded ||= lastIndex < committed || lastIndex > disk.lastIndex || firstIndex > this.head.start;
      },
    );
  }

  #compact(): void {
    const { disk, caller } = this.#parts;
    const { quota } = this;
    const { start, state } = this.#lastHead;
    if (this.#compaction?.isComplete === true) this.#compactedErasure = this.#erasure;
    if (this.#compaction?.isDone === true) this.#compaction = undefined;
    if (this.#compaction === undefined && this.#isCompactionDue() && start <= disk.folded) {
      this.#compaction = new LogCompaction(disk, caller, start);
      this.#compactedAtTick = this.#tick;
      this.#writtenBytes = disk.unfolded.reduce((sum, entry) => sum + entry.length, 0);
      quota.wantsCompaction = false;
    }
    if (state === 'closed' || start > (quota.isTight ? this.#trimmedTo : this.head.start)) return;
    const next = this.#compaction?.step();
    // The entry with which this node took over is trimmed too, so each of these names the leader again.
    if (next !== undefined) this.#append(next.rows, { start: next.start }, disk.keepers);
  }

  #isCompactionDue(): boolean {
    const { quota } = this;
    const { foldedLengthMax } = this.#parts.disk;
    if (this.#tick === this.#compactedAtTick || this.#trimmedTo < this.#lastHead.start) return false;
    if (this.#erasure !== this.#compactedErasure) return true;
    if (quota.wantsCompaction) return this.#writtenBytes > 0;
    const bytesMax = Math.min(outdatedFactor * quota.rowBytes + foldedLengthMax, quota.outdatedBytesMax);
    return (
      quota.logBytes - quota.rowBytes > bytesMax &&
      this.#writtenBytes >= Math.min(writtenBytesMin, foldedLengthMax)
    );
  }

  #dropFiles(): void {
    const { disk, caller } = this.#parts;
    const isNeeded = (sha256: string) => {
      const prefix = `${fileRowPrefix}${sha256}/`;
      return this.hasEnded || disk.scanRows(prefix, keyBeyond(prefix), 1).length > 0;
    };
    // A leader that has been replaced does not know the latest rows.
    caller.call(
      async (store) => (await store.peek()).lastIndex <= disk.lastIndex && store.dropFiles(isNeeded),
      () => undefined,
    );
  }
}

/** A log that 0.3.0 has stored in NATS does not record the size of its rows. */
function measureRows(disk: KeeperDisk): number {
  let bytes = 0;
  for (const [key, value] of new Map(disk.unfolded.flatMap(rowsOfEntry))) {
    bytes += bytesOfRow(key, value) - bytesOfRow(key, disk.getRow(key));
  }
  let from = '';
  do {
    const { rows, to } = disk.readPage(from);
    for (const [key, value] of rows) bytes += bytesOfRow(key, value);
    from = to;
  } while (from !== '');
  return bytes;
}
