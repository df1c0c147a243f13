/**
 * Lists the inputs of a run of shards. The inputs of open shards and the leftovers are in the mesh, and all other
 * inputs are in the run's folder.
 */
import type { Agent } from '../../../client/connection/index.ts';
import type { QueueLink } from '../../../client/internal.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { addBills } from '../../../protocol/models/bill.ts';
import type { TaskShown } from '../../../protocol/queue/task-record.ts';
import { type BatchInput, isNullResult, type ListInputsInit, listInputs } from '../read-batch.ts';
import { type Head, readHead, showTask } from './show-shards.ts';
import {
  type Leftover,
  listLeftovers,
  listShards,
  type OpenShard,
  type Shard,
  type ShardedOrder,
} from './stored-shards.ts';

/** Returns the rows of a shard's file, or `undefined` if this machine does not have the run's folder. */
export type ReadShardFile = (order: ShardedOrder, shard: Shard) => AsyncIterable<BatchInput> | undefined;

export interface ShardSource {
  readonly agent: Agent;
  readonly link: QueueLink;
  readonly readShardFile?: ReadShardFile | undefined;
}

/** @throws AmpError AMP-1502 at the first result that only the folder has, if that is on another machine */
export async function* listShardInputs(
  source: ShardSource,
  id: string,
  { after = 0, states }: ListInputsInit = {},
): AsyncGenerator<BatchInput> {
  const { link } = source;
  let last = after;

  for (let failedAt: number | undefined; ;) {
    const head = await readHead(link, await showTask(link, id));
    try {
      for await (const input of listOnce(source, head, { after: last, states })) {
        last = input.number;
        const isSkipped = head.order.skipNull && isNullResult(input);
        if (!isSkipped && (states?.includes(input.state) ?? true)) yield input;
      }
      return;
    } catch (error) {
      // The feeder has closed a shard meanwhile, so its inputs are now elsewhere.
      const checkpoint = head.task.checkpoints.at(-1)?.number;
      if (!isErrorNamed(error, 'no-such-task') || checkpoint === failedAt) throw error;
      failedAt = checkpoint;
    }
  }
}

async function* listOnce(
  source: ShardSource,
  { task, order, state }: Head,
  { after = 0, states }: ListInputsInit,
): AsyncGenerator<BatchInput> {
  const { link, readShardFile } = source;
  const wantsDone = states?.includes('done') ?? true;
  const leftovers = new Lookahead(listLeftovers(link, task.id, after));

  async function* listClosed(shard: Shard, from: number): AsyncGenerator<BatchInput> {
    const rows = wantsDone ? readShardFile?.(order, shard) : undefined;
    if (rows !== undefined) return yield* rows;

    await leftovers.skipBelow(from);
    for await (const leftover of leftovers.takeBelow(shard.first + shard.count)) {
      yield await showLeftover(leftover);
    }
  }

  for await (const shard of listShards(link, task.id)) {
    const end = shard.first + shard.count;
    if (shard.index > state.shardCount) return;
    if (end <= after + 1) continue;

    let next = Math.max(shard.first, after + 1);
    const open = state.open.find(({ index }) => index === shard.index);
    let inputs: AsyncIterable<BatchInput> = listClosed(shard, next);
    if (open?.isRetry) {
      inputs = mergeInputs(inputs, listOpenInputs(source, open, await showTask(link, open.id)));
    } else if (open) {
      inputs = listOpenInputs(source, open, await showTask(link, open.id), {
        after: next - shard.first,
        states,
      });
    }

    // Without the folder, a gap is an input that is done.
    const mayHaveGaps = !wantsDone || readShardFile?.(order, shard) !== undefined || (open && !open.isRetry);
    for await (const input of inputs) {
      if (input.number < next) continue;
      if (input.number > next && !mayHaveGaps) throw refuseAsElsewhere(task.id, order);

      next = input.number + 1;
      yield input;
    }
    if (next < end && !mayHaveGaps) throw refuseAsElsewhere(task.id, order);
  }
}

function refuseAsElsewhere(id: string, { folder, machine }: ShardedOrder): AmpError {
  const what = `The results of ${id} are in the folder ${folder} on ${machine}.`;
  return new AmpError(
    'AMP-1502',
    what,
    { folder, machine },
    undefined,
    'The mesh keeps only the inputs that are not done.',
  );
}

async function showLeftover({ number, record, readInput }: Leftover): Promise<BatchInput> {
  const { state, tries, error, traceId, call, ms, bill } = record;
  const facts = Object.entries({ error, traceId, call, ms, bill }).filter(([, fact]) => fact !== undefined);
  return { number, ...(await readInput()), state, tries, ...Object.fromEntries(facts) };
}

/** The inputs of a shard's batch, with the numbers, tries and bills that they have in the run. `after` counts within the batch. */
export async function* listOpenInputs(
  { agent, link }: ShardSource,
  { first }: OpenShard,
  task: TaskShown,
  init?: ListInputsInit,
): AsyncGenerator<BatchInput> {
  for await (const { origin, ...input } of listInputs(agent, link, task, init)) {
    if (origin === undefined) {
      yield { ...input, number: first + input.number - 1 };
    } else {
      const bill = addBills(origin.bill, input.bill);
      yield { ...input, number: origin.number, tries: origin.tries + input.tries, ...(bill && { bill }) };
    }
  }
}

/** Merges two streams that are each sorted by input number. A later result replaces an earlier one. */
export async function* mergeInputs(
  earlier: AsyncIterable<BatchInput>,
  later: AsyncIterable<BatchInput>,
): AsyncGenerator<BatchInput> {
  const laters = new Lookahead(later);
  for await (const input of earlier) {
    let isReplaced = false;
    for await (const replacement of laters.takeBelow(input.number + 1)) {
      isReplaced = replacement.number === input.number;
      yield replacement;
    }
    if (!isReplaced) yield input;
  }
  yield* laters.takeBelow(Infinity);
}

/** Reads items that are in the order of their numbers, piece by piece. */
class Lookahead<Item extends { readonly number: number }> {
  readonly #items: AsyncIterator<Item>;
  #next: IteratorResult<Item> | undefined;

  constructor(items: AsyncIterable<Item>) {
    this.#items = items[Symbol.asyncIterator]();
  }

  async *takeBelow(end: number): AsyncGenerator<Item> {
    for (;;) {
      this.#next ??= await this.#items.next();
      if (this.#next.done || this.#next.value.number >= end) return;

      const { value } = this.#next;
      this.#next = undefined;
      yield value;
    }
  }

  async skipBelow(end: number): Promise<void> {
    await Array.fromAsync(this.takeBelow(end));
  }
}
