/** Opens and closes the shards of a run. Each change takes effect with one checkpoint, and can be repeated until then. */

import type { Agent } from '../../client/connection/index.ts';
import { makeId, type QueueLink } from '../../client/internal.ts';
import type { QueuedTask } from '../../client/queue/index.ts';
import { utf8 } from '../../protocol/bytes.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { batchStage, type TaskPayload } from '../../protocol/queue/requests.ts';
import { BatchTally } from '../batches/batch-tally.ts';
import { type BatchInput, withoutNulls } from '../batches/read-batch.ts';
import { listOpenInputs, mergeInputs } from '../batches/shards/list-shard-inputs.ts';
import { addSums, removeInputs } from '../batches/shards/shard-sums.ts';
import { listShardTasks, removeBatch } from '../batches/shards/shard-tasks.ts';
import type { ShardLook } from '../batches/shards/show-shards.ts';
import {
  type FeedState,
  findShard,
  firstFeedState,
  idOfShard,
  type Leftover,
  type OpenShard,
  type Shard,
  type ShardedOrder,
  type ShardSums,
  stepOfLeftover,
  stepOfShard,
} from '../batches/shards/stored-shards.ts';
import { describeOrder } from '../batches/start-batch.ts';
import {
  type BatchCheckpoint,
  type BatchOrder,
  type BatchWish,
  batchLimits,
  type InputRecord,
  packRecord,
  readRecords,
  readWish,
  type StoredInput,
  writeRetry,
} from '../batches/stored-batch.ts';
import { writeResults } from '../datasets/index.ts';
import { listResults, pathOfShard } from './run-folder.ts';
import type { ReadShard } from './shard-reader.ts';

export type HeadTask = QueuedTask<ShardedOrder, FeedState> & {
  record(step: string, payload: TaskPayload): Promise<void>;
};

/** More than the writes of any attempt, so a later attempt's records replace the records of an earlier attempt. */
const serialsOfAttempt = 1e7;

export class ShardStore {
  /** The state as the keepers have stored it. */
  state: FeedState;
  readonly #agent: Agent;
  readonly #link: QueueLink;
  readonly #task: HeadTask;
  readonly #wish: BatchWish;
  #serial: number;

  constructor(agent: Agent, link: QueueLink, task: HeadTask, wish: BatchWish) {
    this.state = task.state ?? firstFeedState;
    this.#agent = agent;
    this.#link = link;
    this.#task = task;
    this.#wish = wish;
    this.#serial = task.attempt * serialsOfAttempt;
  }

  /** A run that is started again under a deleted name has another. */
  get ledger(): string {
    return `${this.#task.id}:${this.#task.addedAt}`;
  }

  async save(change: Partial<FeedState>): Promise<void> {
    const state = { ...this.state, ...change };
    await this.#task.checkpoint(state);
    this.state = state;
  }

  async open({ inputs, cursor, isLast: isRead, expectedCount }: ReadShard): Promise<void> {
    const { shardCount, readCount, open } = this.state;
    if (inputs.length === 0) return this.save({ cursor, isRead });

    const shard = { index: shardCount + 1, first: readCount + 1, count: inputs.length };
    await this.#recordShard(shard);
    await this.save({
      shardCount: shard.index,
      readCount: readCount + shard.count,
      open: [...open, await this.#addBatch(shard, inputs)],
      cursor,
      isRead,
      expectedCount,
    });
  }

  /** Opens a closed shard again, with these of its leftovers. */
  async reopen(leftovers: readonly Leftover[]): Promise<void> {
    const { index, first, count, key } = await findShard(
      this.#link,
      this.#task.id,
      leftovers[0]!.record.shard,
    );
    const inputs: string[] = [];
    for (const { number, record, readInput } of leftovers) {
      const origin = { number, tries: record.tries, bill: record.bill };
      inputs.push(JSON.stringify({ ...(await readInput()), origin } satisfies StoredInput));
    }

    const reopened = { ...(await this.#addBatch({ index, first, count, key }, inputs)), isRetry: true };
    const repeated = sumInputs(leftovers.map(({ number, record }) => ({ ...record, number })));
    await this.save({
      open: [...this.state.open, reopened],
      closed: removeInputs(this.state.closed, repeated),
    });
  }

  async passRetry({ shard, task }: ShardLook): Promise<void> {
    const { round, forcedRound, budget } = this.#wish;
    const text = writeRetry(readWish(task.notes ?? [], {}), { budget }, forcedRound > shard.round);
    await this.#link.call('tell', { id: shard.id, about: 'retry', text });
    await this.save({
      open: this.state.open.map((open) => (open.id === shard.id ? { ...open, round } : open)),
    });
  }

  /** Writes the shard's file. Resolves with the inputs of its batch, without the values of those that are done. */
  async write({ shard, task }: ShardLook): Promise<readonly BatchInput[]> {
    const { folder, skipNull } = this.#task.value;
    const path = pathOfShard(folder, shard);
    const own = listOpenInputs({ agent: this.#agent, link: this.#link }, shard, task);
    const inputs: BatchInput[] = [];
    const confirmLease = () => this.save({});

    async function* listOwn(): AsyncGenerator<BatchInput> {
      for await (const input of own) {
        const { number, state, tries } = input;
        inputs.push(state === 'done' ? { number, state, tries, input: null } : input);
        yield input;
      }
      // The draft exists by now. So a feeder that takes over later removes it, and this one cannot replace a newer file.
      await confirmLease();
    }

    const results = shard.isRetry ? mergeInputs(listResults(path), listOwn()) : listOwn();
    await writeResults(path, skipNull ? withoutNulls(results) : results);
    return inputs;
  }

  /** Moves the results of a batch that has ended to the folder, and its other inputs to the head. Resolves with their records. */
  async close(look: ShardLook): Promise<readonly InputRecord[]> {
    const { shard, task, progress } = look;
    const inputs = await this.write(look);
    const records = await this.#recordLeftovers(look, inputs);

    if (records.some(({ call }) => call !== undefined)) {
      const { key } = await this.#link.unpack<BatchCheckpoint>(task.saved!);
      await this.#recordShard({ ...shard, key });
    }
    const sums = { ...sumInputs(inputs), bill: progress.bill, forfeited: progress.forfeited };
    await this.save({
      open: this.state.open.filter(({ id }) => id !== shard.id),
      closed: addSums(this.state.closed, sums),
    });
    await removeBatch(this.#link, task);
    return records;
  }

  /** Removes the batches that a lost feeder has added without a checkpoint, or closed without removing them. */
  async removeStrays(): Promise<void> {
    for (const task of await listShardTasks(this.#link, this.#task.id)) {
      if (this.state.open.some((shard) => shard.id === task.id)) continue;

      // Only the feeder that has the lease knows which shards are open.
      await this.save({});
      await removeBatch(this.#link, task);
    }
  }

  async #addBatch(shard: Shard, inputs: readonly string[]): Promise<OpenShard> {
    const { id: run, value, payer, signal } = this.#task;
    const files: FileReference[] = [];
    for (let at = 0; at < inputs.length; at += batchLimits.inputsOfFile) {
      const text = `[${inputs.slice(at, at + batchLimits.inputsOfFile).join()}]`;
      files.push(await this.#agent.blobs.put('inputs.json', 'application/json', utf8(text)));
    }

    const { format, skill, environment, timeoutMs, hasEffects, mandates } = value;
    const order: BatchOrder = {
      count: inputs.length,
      concurrency: 1,
      budget: this.#wish.budget,
      ledger: this.ledger,
      // A named run is kept. A shard must stay until its file is written, however long no feeder runs.
      isNamed: true,
      shard: { run, first: shard.first, key: shard.key },
      format,
      skill,
      environment,
      timeoutMs,
      hasEffects,
      mandates,
    };
    const id = idOfShard(run, shard.index, makeId().slice(-8));
    const task = {
      id,
      stage: batchStage,
      label: describeOrder(order),
      ...(await this.#link.pack(order, files)),
    };

    signal.throwIfAborted();
    // With the head's pass, its LLM calls count for the run.
    await this.#link.call('add', { tasks: [task] }, { payers: [payer] });
    return { ...shard, id, round: this.#wish.round, size: inputs.length };
  }

  #recordShard({ index, first, count, key }: Shard): Promise<void> {
    const value = { index, first, count, serial: ++this.#serial, ...(key && { key }) };
    return this.#task.record(stepOfShard(index), { value });
  }

  async #recordLeftovers(
    { shard }: ShardLook,
    inputs: readonly BatchInput[],
  ): Promise<readonly InputRecord[]> {
    const link = this.#link;
    const safe = new Set<number>();
    if (inputs.some(({ state }) => state === 'unknown')) {
      for await (const { number, record } of readRecords(link, { id: shard.id, states: ['unknown'] })) {
        if (record.isSafe) safe.add(number);
      }
    }

    const common = { serial: ++this.#serial, round: shard.round, shard: shard.index };
    const recording = inputs.map(async ({ number, input, key, kept, sample, output: _, ...facts }, at) => {
      const isDone = facts.state === 'done';
      if (isDone && !shard.isRetry) return [];

      const record = { ...facts, ...common, isSafe: safe.has(at + 1) || undefined };
      const text = isDone ? undefined : JSON.stringify({ input, key, kept, sample });
      await this.#task.record(stepOfLeftover(number), await packRecord(link, record, text));
      return isDone ? [] : record;
    });
    return (await Promise.all(recording)).flat();
  }
}

function sumInputs(inputs: readonly Pick<BatchInput, 'number' | 'state' | 'error'>[]): ShardSums {
  const tally = new BatchTally(inputs.length);
  for (const [at, { state, error }] of inputs.entries()) {
    tally.set(at + 1, { state, error, serial: 0, round: 0, tries: 0 });
  }

  const { counts, errors } = tally.summarize();
  return { counts, errors: errors.map((group) => ({ ...group, first: inputs[group.first - 1]!.number })) };
}
