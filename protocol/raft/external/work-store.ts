/** The port to an external work store: a durable, append-only log with a conditional append, and a store for files. */
import * as z from 'zod';

/** The state of the whole log as of one entry. It is stored with each entry, so the last one describes the log. */
export const logHeadSchema = z.object({
  /** The id of the group that uses this log. */
  group: z.string().regex(/^[\w-]{1,64}$/),
  /** The Raft groups whose rows were imported. */
  absorbed: z.array(z.string()).max(64),
  /** `importing`: a migration is filling the log. `closed`: the work has moved elsewhere. */
  state: z.enum(['importing', 'open', 'closed']),
  /** Replaying the entries from this index on gives all rows. */
  start: z.int().min(1),
  /** The term of the preceding entry. A reader whose own entry differs knows that the store has lost entries. */
  previousTerm: z.int().min(0),
  /** Estimated sizes of the log and of the live rows. The stored head requires them. */
  length: z.int().min(0),
  liveLength: z.int().min(0),
  /** The exact size of the live rows. */
  rowBytes: z.int().min(0).optional(),
  /** Set once a queue has had logs of its own. */
  hasPartitions: z.literal(true).optional(),
});
export type LogHead = z.infer<typeof logHeadSchema>;

export interface StoredEntry {
  readonly index: number;
  readonly head: LogHead;
  /** In the format of `entry.ts`. */
  readonly entry: string;
  readonly isPadding?: true;
}

/** Empty entries before an entry that is too large for one message. The store spreads the entry over their messages. */
export interface Padding {
  readonly count: number;
  /** Describes the log as it is without the large entry, because the append may stop halfway. */
  readonly head: LogHead;
}

export function countPadding(entryBytes: number, status: StoreStatus | undefined): number {
  return Math.max(0, Math.ceil(entryBytes / (status?.entryBytesMax ?? Number.POSITIVE_INFINITY)) - 1);
}

export interface StoreStatus {
  /** The index of the first entry that has not been trimmed. */
  readonly firstIndex: number;
  /** The index of the last entry ever appended, or 0. */
  readonly lastIndex: number;
  /** How many servers store the log, and how many of them are offline. */
  readonly replicaCount: number;
  readonly offlineCount: number;
  /** The release of the server that this node is connected to. */
  readonly serverVersion?: string | undefined;
  /** The size of the log, and its quota. */
  readonly bytes: number;
  readonly bytesMax: number;
  /** A larger entry needs {@link Padding}. */
  readonly entryBytesMax: number;
}

/** Part of the message with which `putFile` rejects at a storage quota. */
export const noStorageForFile = 'the quota leaves no storage for a file';

/** Every method rejects if the store cannot be reached. The outcome of a rejected write is unknown. */
export interface WorkStore {
  /** Returns the status and the last entry. */
  peek(): Promise<StoreStatus & { readonly last: StoredEntry | undefined }>;
  /** Returns the next few entries. They start after `from` if that entry has been trimmed. */
  read(from: number): Promise<StoreStatus & { readonly entries: readonly StoredEntry[] }>;
  /**
   * Appends the entry only if it is the next in the log. Resolves with true once the entry is durable at that
   * index, also when an earlier call stored it, and with false if another entry has the index or the log ends
   * before that index.
   */
  append(stored: StoredEntry, padding?: Padding): Promise<boolean>;
  /** Deletes the entries before `index`. */
  trim(index: number): Promise<void>;
  /** Adjusts the log's quota to what its rows need, as far as the store allows. */
  reserve(neededBytes: number): Promise<StoreStatus>;
  /** Copies a file from this node to the store. Resolves with false if neither has it. */
  putFile(sha256: string): Promise<boolean>;
  /** Copies a file from the store to this node. Resolves with false if neither has it. */
  getFile(sha256: string): Promise<boolean>;
  /** Deletes the files that are not needed and were not put recently. */
  dropFiles(isNeeded: (sha256: string) => boolean): Promise<void>;
  /** Deletes a file that no row will name again. Without this method, it stays until `dropFiles`. */
  deleteFile?(sha256: string): Promise<void>;
  /** Returns a further log of this store, with files of its own. The first append creates the log. */
  openLog(name: string, description: string): WorkStore & { destroy(): Promise<void> };
}

/** An effect: the shell awaits `run`, and passes the function that it returns back to the state machine as an input. */
export interface StoreCall {
  readonly type: 'call-store';
  run(store: WorkStore): Promise<() => void>;
}

/** Turns calls to the store into effects, and remembers how the latest one ended. */
export class StoreCaller {
  readonly #addEffect: (effect: StoreCall) => void;
  #failureCount = 0;
  /** Why the store cannot be used at present. */
  problem: string | undefined;
  status: StoreStatus | undefined;

  constructor(addEffect: (effect: StoreCall) => void) {
    this.#addEffect = addEffect;
  }

  /** `done` runs inside a later step of the state machine. It gets `undefined` if the call failed. */
  call<Result>(run: (store: WorkStore) => Promise<Result>, done: (result?: Result) => void): void {
    const failuresBefore = this.#failureCount;
    const finish = (problem: string | undefined, result?: Result) => () => {
      if (problem !== undefined) this.#failureCount += 1;
      // A success shows that a problem is over only if its call began after the failure.
      if (problem !== undefined || failuresBefore === this.#failureCount) this.problem = problem;
      done(result);
    };
    this.#addEffect({
      type: 'call-store',
      run: (store) =>
        run(store).then(
          (result) => finish(undefined, result),
          (error: Error) => finish(error.message.slice(0, 300)),
        ),
    });
  }
}
