/**
 * A node that follows a log in an external work store, and takes over when the leader is gone. There is no election:
 * the node whose claim is appended first leads. The node's own rows are only a cache, which it can rebuild from the store.
 */
import type { NodeId } from '../../brand.ts';
import { termOfEntry, writeEntry } from '../entry.ts';
import { electionChance, keeperTicks } from '../leadership.ts';
import type { LogMember } from '../log-port.ts';
import { StoreLeader, type StoreParts } from './store-leader.ts';
import type { LogHead, StoredEntry, WorkStore } from './work-store.ts';

export class StoreMember implements LogMember {
  readonly #parts: StoreParts;
  readonly #mayLead: () => boolean;
  /** The head of the last entry read. It is unset until the store's log has been compared with the local rows. */
  #head: LogHead | undefined;
  /** A decision to rebuild the rows, which has to wait for the end of the turn. */
  #rebuild: { readonly head: LogHead; readonly hasDiverged: boolean } | undefined;
  #isBusy = false;
  #isCurrent = false;
  #isStopped = false;
  #silentTicks = 0;
  /**
   * While this count is positive, entries of the current term do not show that its leader is alive. The leader may
   * have sent them earlier.
   */
  #suspicionTicks = 0;
  #leader: NodeId | undefined;
  leadership: StoreLeader | undefined;
  /** Why this node cannot use the log, although the store answers. */
  problem: string | undefined;

  constructor(parts: StoreParts, mayLead: () => boolean) {
    this.#parts = parts;
    this.#mayLead = mayLead;
  }

  get leader(): NodeId | undefined {
    return this.#leader;
  }

  set leader(node: NodeId | undefined) {
    if (node === undefined) this.#suspicionTicks = 2 * keeperTicks.heartbeat;
    this.#leader = node;
  }

  get committed(): number {
    return this.leadership?.committed ?? this.#parts.disk.lastIndex;
  }

  /** Whether the latest read reached the end of the log. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** Whether the end of this turn will delete the local rows. */
  get isRebuilding(): boolean {
    return this.#rebuild !== undefined;
  }

  get hasPartitions(): boolean {
    return (this.leadership?.head ?? this.#head)?.hasPartitions === true;
  }

  /** Whether this node was the last leader of a log that is now closed. It must then continue the work in Raft. */
  get isSuccessor(): boolean {
    const { disk, self } = this.#parts;
    const isComplete = this.#isCurrent && disk.hasCopy && disk.restored === undefined;
    return this.#head?.state === 'closed' && isComplete && disk.keepers[0] === self;
  }

  /** Ignores the answers that are still to come, because the node has left the group. */
  stop(): void {
    this.#isStopped = true;
    if (this.leadership !== undefined) this.leadership.hasEnded = true;
  }

  /** Followers poll once per tick. Followers apply entries only that often, and polling lets them read in batches. */
  tick(chance: number, atMs: number): void {
    if (this.leadership !== undefined) return this.leadership.tick();
    if (++this.#silentTicks >= keeperTicks.silence) this.#leader = undefined;
    this.#suspicionTicks -= 1;
    if (this.#isBusy || this.#rebuild !== undefined) return;
    const isFree = this.leader === undefined && this.#isCurrent && this.#head?.state === 'open';
    if (this.#head === undefined) this.#compare();
    else if (isFree && chance < 2 * electionChance && this.#mayLead()) this.#claim(this.#head, atMs);
    else this.#read();
  }

  endTurn(): void {
    const { disk, group } = this.#parts;
    if (this.leadership?.hasEnded === true) {
      disk.cutAfter(this.leadership.committed);
      this.#head = this.leadership.head;
      this.#isCurrent = this.#head.state === 'closed';
      this.leadership = undefined;
      this.#leader = undefined;
    }
    if (this.#rebuild === undefined) return;
    const { head, hasDiverged } = this.#rebuild;
    if (hasDiverged) disk.archive(group);
    disk.clear({ index: head.start - 1, term: 0 });
    this.#rebuild = undefined;
    this.#head = head;
    this.#read();
  }

  #call<Result>(run: (store: WorkStore) => Promise<Result>, done: (result: Result) => void): void {
    this.#isBusy = true;
    this.#parts.caller.call(run, (result) => {
      this.#isCurrent = false;
      this.#isBusy = false;
      if (result !== undefined && !this.#isStopped) done(result);
    });
  }

  /** Decides whether the local rows can be continued from the store's log. */
  #compare(hasDiverged = false): void {
    const { disk, group } = this.#parts;
    this.#head = undefined;
    this.#call(
      (store) => store.peek(),
      ({ last, firstIndex }) => {
        this.problem = undefined;
        if (last?.head.group !== group) {
          this.problem = 'It does not hold the log that this mesh uses.';
        } else if (firstIndex > last.head.start) {
          this.problem = `It has lost entries: its log begins at ${firstIndex} instead of ${last.head.start}.`;
        } else if (disk.hasCopy && last.index < disk.lastIndex) {
          this.problem = `It has lost entries: its log ends at ${last.index}, and this node has read ${disk.lastIndex}.`;
        } else {
          hasDiverged ||= last.index === disk.lastIndex && termOfEntry(last.entry) !== disk.last.term;
          if (!disk.hasCopy || hasDiverged || disk.lastIndex + 1 < last.head.start) {
            this.#rebuild = { head: last.head, hasDiverged: hasDiverged && disk.hasCopy };
          } else {
            this.#head = last.head;
          }
        }
      },
    );
  }

  #read(): void {
    const { disk, caller, group } = this.#parts;
    const from = disk.lastIndex + 1;
    this.#call(
      (store) => store.read(from),
      ({ entries, ...status }) => {
        caller.status = status;
        for (const stored of entries) {
          const { index, head } = stored;
          if (index !== disk.lastIndex + 1 || head.group !== group) return this.#compare();
          // The term before the first entry of a rebuild is unknown.
          if (disk.last.term !== 0 && head.previousTerm !== disk.last.term) return this.#compare(true);
          this.#accept(stored);
        }
        if (status.lastIndex < disk.lastIndex) this.#head = undefined;
        else if (status.lastIndex > disk.lastIndex) {
          if (entries.length > 0) this.#read();
        } else if (status.firstIndex > this.#head!.start) this.#head = undefined;
        else {
          this.#isCurrent = true;
          disk.markComplete();
        }
      },
    );
  }

  #accept({ head, entry }: StoredEntry): void {
    const { disk, self } = this.#parts;
    disk.append(entry);
    if (termOfEntry(entry) !== disk.state.term) {
      disk.saveVote(termOfEntry(entry), undefined);
      this.#suspicionTicks = 0;
    }
    const [leader] = disk.keepers;
    const isLive = leader !== self && head.state === 'open' && this.#suspicionTicks <= 0;
    this.#leader = isLive ? leader : undefined;
    this.#silentTicks = 0;
    this.#head = head;
  }

  #claim(head: LogHead, atMs: number): void {
    const { disk, self } = this.#parts;
    const previousTerm = disk.last.term;
    // A term is a time, so it is not used twice even if the store has lost entries.
    const entry = writeEntry(Math.max(previousTerm + 1, atMs), [], [self]);
    const claim = { index: disk.lastIndex + 1, head: { ...head, previousTerm }, entry };
    this.#call(
      (store) => store.append(claim),
      (isStored) => {
        if (!isStored) return this.#read();
        this.#accept(claim);
        disk.restored = undefined;
        this.leader = self;
        this.leadership = new StoreLeader(this.#parts, claim);
      },
    );
  }
}
