/** The client API for stored work of every kind. */

import * as z from 'zod';
import type { Agent } from '../../client/connection/index.ts';
import {
  checkOptions,
  isPassing,
  openUntypedCaller,
  QueueLink,
  readRunBill,
  type SkillContract,
  sleep,
  within,
} from '../../client/internal.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import type { Spending } from '../../protocol/budget/spending.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { Bill } from '../../protocol/models/bill.ts';
import { flowsQueue, jobsQueue } from '../../protocol/queue/requests.ts';
import type { TaskRecord } from '../../protocol/queue/task-record.ts';
import { type BatchComparison, compareBatches } from '../batches/compare-batches.ts';
import { listRunning, listRunningInShards, type RunningInput } from '../batches/list-running.ts';
import {
  type BatchInput,
  countRecords,
  type ListInputsInit,
  listInputs,
  passesByItself,
} from '../batches/read-batch.ts';
import type { EarlierBatch } from '../batches/reuse-results.ts';
import { listShardInputs, type ReadShardFile } from '../batches/shards/list-shard-inputs.ts';
import { cancelShards, countUnknown, deleteShards, unlessEnded } from '../batches/shards/shard-tasks.ts';
import { batchShape, idOfBatch, type StartBatchInit, startBatch } from '../batches/start-batch.ts';
import { readWish, writeRetry } from '../batches/stored-batch.ts';
import { openFlows } from '../workflows/open-flows.ts';
import { openRunFinder, type RunFinderInit } from './find-run.ts';
import type { RunKind, RunShown, RunSummary, ShownBatch } from './summarize-run.ts';

export interface RunsInit extends QueueInit, RunFinderInit {
  /** @internal Without it, the results that a run of shards has written to its folder are an error that names the folder. */
  readonly readShardFile?: ReadShardFile | undefined;
}

export interface RetryRunInit {
  /** For a batch: the new totals of the limits that are named here. The other limits stay. */
  readonly budget?: Spending | undefined;
  /** For a batch: the inputs that run at once from now on. */
  readonly concurrency?: number | undefined;
  /** Also repeats what may have acted: a batch's unknown inputs, or a workflow's steps with effects. @default false */
  readonly force?: boolean | undefined;
  /** Gets the number of unknown inputs that the retry leaves, if there are any. @default a warning on the console */
  readonly onUnknown?: ((count: number) => void) | undefined;
}

export interface FollowRunInit {
  readonly signal?: AbortSignal | undefined;
  /** Gets the run about once a second. */
  readonly onProgress?: ((run: RunShown) => void) | undefined;
}

/** The options of a retry that are data. */
export const retryShape = {
  budget: batchShape.budget,
  concurrency: batchShape.concurrency,
  force: z.boolean().optional(),
};

/** Each method takes a run's id, its name, or the start of its id. @throws AmpError AMP-2002 if there is no such run */
export interface Runs {
  /** Stores a batch that calls the skill for each input, and resolves with its id. A bad input starts nothing. */
  startBatch(
    skill: string | { readonly name: string },
    inputs: readonly unknown[],
    init?: StartBatchInit,
  ): Promise<string>;
  /**
   * Lists the runs, the latest first. Of the durable calls, it lists the waiting calls and the latest 50 of each
   * state.
   */
  list(kinds?: readonly RunKind[]): Promise<readonly RunSummary[]>;
  show(run: string, kinds?: readonly RunKind[]): Promise<RunShown>;
  /** Resolves when the run has ended, or has paused for a reason that a returning worker, a model or free space would not remove. */
  follow(run: string, init?: FollowRunInit): Promise<RunShown>;
  /**
   * The run's bill by agent, or `undefined` if there are no calls. Except for a batch, the bill covers only calls
   * of shared models.
   */
  bill(run: string): Promise<Bill | undefined>;
  /** The inputs of a batch with their results so far, in their order. */
  results(batch: string, init?: ListInputsInit): AsyncIterable<BatchInput>;
  /** @internal The running inputs of a batch that began first. */
  running(batch: string): Promise<readonly RunningInput[]>;
  /** @internal The stored reply of a durable call, once it has ended. */
  readReply(call: string): Promise<string>;
  /** @internal */
  findSkill(name: string): Promise<SkillContract>;
  compare(first: string, second: string): Promise<BatchComparison>;
  /** A batch keeps its results, a workflow and a durable call undo their steps, and a schedule is removed. Resolves with the run as it was. */
  cancel(run: string): Promise<RunSummary>;
  /** Repeats what has failed, and continues after a pause. Resolves with the id under which the run continues. */
  retry(run: string, init?: RetryRunInit): Promise<string>;
  /** Deletes a batch that has ended, with its inputs and results. It takes only an id, or the name of the caller's own batch. */
  delete(batch: string): Promise<RunSummary>;
}

/** A queue notifies its clients only of a task's end, so the progress is polled. */
const followMs = 1_000;

export function openRuns(agent: Agent, init: RunsInit = {}): Runs {
  const finder = openRunFinder(agent, init);
  const link = new QueueLink(agent, flowsQueue, init);
  const flows = openFlows(agent, init);

  function queueOf(run: RunShown) {
    const sharedQueue = run.kind === 'job' ? jobsQueue : flowsQueue;
    const name = run.kind === 'call' ? run.call.task.queue : sharedQueue;
    return agent.queue(name, { ...init, owner: finder.ownerOf(run) });
  }

  const findBatch = async (said: string) => (await finder.show(said, ['batch'])) as ShownBatch;

  async function* results(batch: string, terms?: ListInputsInit): AsyncGenerator<BatchInput> {
    const { id, batch: shown } = await findBatch(batch);
    if (shown.shards !== undefined) return yield* listShardInputs({ ...init, agent, link }, id, terms);

    yield* listInputs(agent, link, await agent.queue(flowsQueue, init).show(id), terms);
  }

  async function findEarlier(said: string): Promise<EarlierBatch> {
    const { id, batch } = await findBatch(said);
    return {
      id,
      skill: batch.skill,
      environment: batch.environment,
      results: results(id, { states: ['done'] }),
    };
  }

  /** The run goes on while the keepers elect a leader, or the node restarts. */
  async function reread(run: RunShown): Promise<RunShown> {
    try {
      return await finder.show(run.id, [run.kind]);
    } catch (error) {
      if (isPassing(error)) return run;
      throw error;
    }
  }

  async function follow(said: string, { signal, onProgress }: FollowRunInit = {}): Promise<RunShown> {
    let run = await finder.show(said, ['batch', 'call', 'workflow', 'job']);
    const left = new AbortController();
    // Any error of this wait also shows in the next look.
    const ended = Promise.allSettled([queueOf(run).result(run.id, { signal: left.signal })]);

    try {
      for (let hasEnded = false; !hasSettled(run); run = await reread(run)) {
        onProgress?.(run);
        signal?.throwIfAborted();
        if (hasEnded) await sleep(followMs, signal);
        else hasEnded = (await within(ended, followMs)) !== undefined;
      }
      return run;
    } finally {
      left.abort();
    }
  }

  /** A batch counts every LLM call itself. For other runs, the nodes that serve the models do. */
  async function bill(said: string): Promise<Bill | undefined> {
    const run = await finder.show(said);
    return run.kind === 'batch' ? run.batch.bill : readRunBill(agent, run.id, run.startedAt);
  }

  async function retryBatch(run: ShownBatch, terms: RetryRunInit): Promise<void> {
    const { id, state, batch } = run;
    const { budget, concurrency, force = false, onUnknown = warnOfUnknown } = terms;
    if (state === 'done') return;

    requireRoom(budget ?? {}, batch.bill);
    if (batch.pause?.cause === 'restore' && !force) {
      const todo = 'Check that they may run again, and then add --force (`force: true`).';
      throw new AmpError('AMP-2004', `${id} waits, because ${batch.pause.reason}.`, { id }, undefined, todo);
    }

    const { notes = [] } = await agent.queue(flowsQueue, init).show(id);
    const text = writeRetry(readWish(notes, batch), { budget, concurrency }, force);
    const [told] = (await link.call<TaskRecord>('tell', { id, about: 'retry', text })).items;
    if (force || batch.counts.unknown === 0) return;

    const wish = readWish(told!.notes ?? [], batch);
    const count = batch.shards
      ? await countUnknown(link, id)
      : (await countRecords(link, run, batch.count, wish)).counts.unknown;
    if (count > 0) onUnknown(count);
  }

  /** A name or the start of an id could mean the batch of somebody else, or that of another night. */
  async function deleteBatch(said: string): Promise<RunSummary> {
    const run = await finder.show(said);
    const { id, kind, endedAt } = run;
    if (kind !== 'batch') {
      const todo = kind === 'schedule' ? 'Cancel it instead.' : 'It goes by itself after its end.';
      throw new AmpError('AMP-1502', `${id} is no batch, so it cannot be deleted.`, { id }, undefined, todo);
    }
    if (id !== said && id !== idOfBatch(said, (init.owner ?? agent).did)) {
      const todo = `To delete ${id}, give that id.`;
      throw new AmpError('AMP-2002', `You have no batch "${said}".`, { id: said }, undefined, todo);
    }

    // A cancelled run of shards ends only with a feeder, whose machine may be gone.
    if (run.batch.shards !== undefined && (endedAt !== undefined || run.state === 'cancelled')) {
      await deleteShards(link, id);
      return run;
    }

    const isKept = endedAt === undefined || (await link.call('remove', { ids: [id] })).items.length > 0;
    if (isKept) throw new AmpError('AMP-2004', `${id} has not ended.`, { id }, undefined, 'Cancel it first.');
    return run;
  }

  return {
    startBatch: (skill, inputs, terms = {}) =>
      startBatch(
        agent,
        init,
        typeof skill === 'string' || isContract(skill) ? skill : skill.name,
        inputs,
        terms,
        findEarlier,
      ),
    list: finder.list,
    show: finder.show,
    follow,
    bill,
    results,
    async running(said) {
      const { id, batch } = await findBatch(said);
      const listTasks = batch.shards ? listRunningInShards : listRunning;
      const batchTask = await agent.queue(flowsQueue, init).show(id);
      return listTasks(link, batchTask);
    },
    async readReply(said) {
      const run = await finder.show(said, ['call']);
      return (await queueOf(run).result(run.id)) as string;
    },
    findSkill: (name) => openUntypedCaller(agent, { hint: () => undefined }).find(name),
    compare: (first, second) => compareBatches(results(first), results(second)),

    async cancel(said) {
      // The name of a schedule is also the name of its batches.
      const ownId = idOfBatch(said, (init.owner ?? agent).did);
      const isSchedule = (await finder.list(['schedule'])).some(({ id }) => id === ownId);
      const run = await (isSchedule ? finder.show(ownId, ['schedule']) : finder.show(said));

      if (run.kind === 'schedule') await queueOf(run).unschedule(run.id);
      else if (run.kind === 'call' || run.kind === 'job') await queueOf(run).cancel(run.id);
      else if (run.kind === 'workflow') await flows.cancel(run.id);
      else if (run.endedAt === undefined) await unlessEnded(flows.cancel(run.id));

      if (run.kind === 'batch' && run.batch.shards !== undefined) await cancelShards(link, run.id);
      return run;
    },

    delete: deleteBatch,

    async retry(said, { onUnknown, ...terms } = {}) {
      checkOptions('retry', terms, retryShape);
      const run = await finder.show(said, ['batch', 'call', 'workflow', 'job']);
      if (run.kind !== 'batch' && (terms.budget ?? terms.concurrency) !== undefined) {
        throw new AmpError('AMP-1502', `${run.id} is no batch, so a retry cannot change its limits.`);
      }

      if (run.kind === 'workflow') return flows.retry(run.id, {}, { repeatsEffects: terms.force === true });
      if (run.kind === 'batch') await retryBatch(run, { ...terms, onUnknown });
      else await queueOf(run).retry(run.id);
      return run.id;
    },
  };
}

export const describeUnknown = (count: number) =>
  `The retry leaves ${countOf(count, 'input')} whose outcome is unknown, and which may have acted. Only --force (\`force: true\`) repeats those.`;

const warnOfUnknown = (count: number) => console.warn(printableLine(describeUnknown(count)));

function requireRoom(budget: Spending, bill: Bill | undefined): void {
  const kind = (['calls', 'tokens', 'cost'] as const).find(
    (kind) => (bill?.[kind] ?? 0) >= (budget[kind] ?? Infinity),
  );
  if (kind === undefined) return;

  const what = `The budget is a total, and the batch has spent ${kind}=${Number(bill![kind].toFixed(6))} already.`;
  throw new AmpError('AMP-1502', what, {}, undefined, 'Give a larger one.');
}

const isContract = (skill: object): skill is SkillContract => 'schemas' in skill;

function hasSettled(run: RunShown): boolean {
  const pause = run.kind === 'batch' ? run.batch.pause : undefined;
  const hasStopped = run.endedAt !== undefined || (run.kind === 'batch' && run.state === 'cancelled');
  if (hasStopped) return true;
  const resumesByItself = pause && passesByItself(pause);
  return run.state === 'paused' && !resumesByItself;
}
