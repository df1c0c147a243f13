/**
 * How a run of shards is stored. Its *head* is one task of `@flows`, and each open shard is an ordinary batch. The head's
 * checkpoint sums the closed shards and lists the open ones. Its records name each shard, and hold the *leftovers*: the
 * inputs of closed shards that are not done.
 */
import type { QueueLink } from '../../../client/internal.ts';
import type { Spent } from '../../../protocol/models/thinking.ts';
import {
  type BatchOrder,
  type BatchProgress,
  type InputRecord,
  type InputState,
  readRecords,
  type StoredInput,
} from '../stored-batch.ts';

export interface ShardedOrder extends Omit<BatchOrder, 'count' | 'reusedCount' | 'shard'> {
  /** The folder of the results, and the host name of the machine that has started the run. */
  readonly folder: string;
  readonly machine: string;
  /** The id of the plan in that folder. */
  readonly plan: string;
  /** The results leave out the inputs whose output is null. */
  readonly skipNull?: boolean | undefined;
}

export interface Shard {
  /** Counts from 1, and names its file. */
  readonly index: number;
  /** The shard has the run's inputs from the number `first` on. */
  readonly first: number;
  readonly count: number;
  /** If a leftover has a stored call: the runner's key, which alone can continue it. */
  readonly key?: string | undefined;
}

export interface OpenShard extends Shard {
  /** The id of its batch. */
  readonly id: string;
  /** The head's round that the batch has been told of. */
  readonly round: number;
  /** The inputs of the batch. */
  readonly size: number;
  /** The batch has only leftovers. The shard's file has its other inputs. */
  readonly isRetry?: boolean | undefined;
}

/** How far the input files have been read. */
export interface FileCursor {
  /** The position of the current file in the plan. */
  readonly file: number;
  /** The rows that are read of that file, and their hash. */
  readonly rowCount: number;
  readonly digest?: string | undefined;
}

export interface FeedProblem {
  readonly reason: string;
  /** The input file that has a bad row, and that the user may therefore change. */
  readonly path?: string | undefined;
}

export type ShardSums = Pick<BatchProgress, 'counts' | 'bill' | 'forfeited' | 'errors'>;

/** The checkpoint of the head. */
export interface FeedState {
  readonly shardCount: number;
  readonly readCount: number;
  readonly cursor: FileCursor;
  readonly isRead: boolean;
  /** The inputs of all files, as the sizes of the finished files suggest. */
  readonly expectedCount?: number | undefined;
  readonly open: readonly OpenShard[];
  /** Of the inputs that are in no open batch. */
  readonly closed: ShardSums;
  /** What the ledgers of shared models have beyond the bills of the shards. */
  readonly unrecorded?: Spent | undefined;
  /** Why no further shard starts. */
  readonly problem?: FeedProblem | undefined;
}

export const firstFeedState: FeedState = {
  shardCount: 0,
  readCount: 0,
  cursor: { file: 0, rowCount: 0 },
  isRead: false,
  open: [],
  closed: { counts: { waiting: 0, running: 0, done: 0, failed: 0, unknown: 0 }, errors: [] },
};

/** The progress of the head. */
export interface FeedProgress
  extends Pick<BatchProgress, 'round' | 'limit' | 'window' | 'perSecond' | 'pace'> {
  /** No shard runs, and the files of the paused ones are written. */
  readonly isStill?: boolean | undefined;
}

export interface ShardsShown extends Pick<ShardedOrder, 'folder' | 'machine' | 'plan'> {
  readonly count: number;
  readonly openCount: number;
  /** Whether all input files are read. */
  readonly isRead: boolean;
  /** Whether a process reads the files and writes the results now. */
  readonly isFed: boolean;
  readonly problem?: FeedProblem | undefined;
}

export interface Leftover {
  readonly number: number;
  /** With the index of its shard. */
  readonly record: InputRecord & { readonly shard: number };
  readInput(): Promise<StoredInput>;
}

export const leftoverStates = ['waiting', 'failed', 'unknown'] as const satisfies InputState[];

/** The name of a run has no colon, so no run has such an id. */
export const idOfShard = (run: string, index: number, nonce: string) => `${run}:shard-${index}-${nonce}`;
export const runOfShard = (id: string) => /^([^:]+:[^:]+):shard-\d+-\w+$/.exec(id)?.[1];

/** The records of leftovers sort by their numbers, and the records of shards sort after them. */
export const stepOfLeftover = (number: number) => String(number).padStart(12, '0');
export const stepOfShard = (index: number) => `s${stepOfLeftover(index)}`;

export async function* listShards(link: QueueLink, id: string): AsyncGenerator<Shard> {
  for await (const { value } of link.page<{ value: Shard }>('history', { id, after: stepOfShard(0) })) {
    yield value;
  }
}

export async function findShard(link: QueueLink, id: string, index: number): Promise<Shard> {
  const { items } = await link.call<{ value: Shard }>('history', {
    id,
    after: stepOfShard(index - 1),
    count: 1,
  });
  return items[0]!.value;
}

/** The records of an open shard's inputs may be outdated. */
export async function* listLeftovers(link: QueueLink, id: string, after = 0): AsyncGenerator<Leftover> {
  const terms = { id, after: stepOfLeftover(after), states: [...leftoverStates] };
  for await (const { number, record, readOutput } of readRecords(link, terms)) {
    yield { number, record, readInput: readOutput } as Leftover;
  }
}
