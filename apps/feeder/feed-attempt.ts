/** One attempt at feeding a run: it closes the shards that have ended, and opens new ones until nothing is left. */

import { existsSync } from 'node:fs';
import type { Agent } from '../../client/connection/index.ts';
import { type QueueLink, sleep, TaskLedgers } from '../../client/internal.ts';
import { AmpError } from '../../protocol/errors.ts';
import { addBills } from '../../protocol/models/bill.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import { advancePace, type BatchPace } from '../batches/batch-pace.ts';
import { passesByItself } from '../batches/read-batch.ts';
import { isActive, type ShardLook, showTask } from '../batches/shards/show-shards.ts';
import { type FeedProgress, type Leftover, listLeftovers } from '../batches/shards/stored-shards.ts';
import { applyRound, type BatchWish, type InputRecord, readWish } from '../batches/stored-batch.ts';
import { readUnrecorded } from '../batches/unrecorded-spending.ts';
import { removeDrafts } from '../datasets/index.ts';
import {
  describeFile,
  FileError,
  pathOfShard,
  type RunPlan,
  readPlan,
  requireUnchanged,
  writePlan,
} from './run-folder.ts';
import { BadRowError, type ReadShard, readShards } from './shard-reader.ts';
import { ShardSteering } from './shard-steering.ts';
import { type HeadTask, ShardStore } from './shard-store.ts';

/** A queue notifies nobody of a task's progress, so the shards are polled. */
const lookMs = 500;
/** The speed is the mean of so many seconds. */
const samplesMax = 30;
/** A problem is a part of each checkpoint. */
const reasonCharsMax = 2_000;

const restoredReason =
  'Its store was restored from an earlier state, so its next inputs may have run already. Only a retry with --force continues it.';

export class FeedAttempt {
  /** Whether the attempt has opened or closed a shard. */
  hasAdvanced = false;
  readonly #agent: Agent;
  readonly #link: QueueLink;
  readonly #task: HeadTask;
  readonly #onNote: (note: string) => void;
  readonly #wish: BatchWish;
  readonly #store: ShardStore;
  readonly #steering: ShardSteering;
  readonly #samples: { readonly at: number; readonly endedCount: number }[] = [];
  /** For each paused shard: the attempt whose results have been written to its file. */
  readonly #written = new Map<string, number>();
  #reader: AsyncGenerator<ReadShard> | undefined;
  /** The leftovers after this number may have to run again. */
  #leftoversAfter: number | undefined = 0;
  #isStill = false;
  #pace: BatchPace | undefined;

  constructor(agent: Agent, link: QueueLink, task: HeadTask, onNote: (note: string) => void) {
    const wish = readWish(task.notes(), task.value);
    this.#agent = agent;
    this.#link = link;
    this.#task = task;
    this.#onNote = onNote;
    this.#wish = wish;
    this.#pace = (task.lastProgress as FeedProgress | undefined)?.pace;
    this.#store = new ShardStore(agent, link, task, wish);
    this.#steering = new ShardSteering({
      listOpen: () => this.#store.state.open,
      mayAdd: () => this.#mayAdd,
      agent,
      link,
      task,
      wish,
    });
  }

  /** Resolves with the head's result, or with `undefined` if a retry asks for a new attempt. */
  async feed(): Promise<{ readonly end: string } | undefined> {
    const task = this.#task;
    const ended = new AbortController();
    let watching: Promise<unknown> | undefined;

    try {
      await this.#takeOver();
      watching = Promise.allSettled([this.#watch(ended.signal)]);
      while (readWish(task.notes(), {}).round === this.#wish.round) {
        const looks = await this.#steering.look();
        if (await this.#advance(looks)) continue;
        if (looks.every(({ task: { endedAt } }) => endedAt !== undefined)) return await this.#conclude(looks);

        await this.#noteStandstill(looks);
        await sleep(lookMs, task.signal);
      }
      return undefined;
    } finally {
      ended.abort();
      await Promise.allSettled([watching, this.#reader?.return(undefined)]);
    }
  }

  get #mayAdd(): boolean {
    const { problem, isRead } = this.#store.state;
    const hasInputs = !isRead || this.#leftoversAfter !== undefined;
    return hasInputs && problem === undefined && !readWish(this.#task.notes(), {}).isCancelled;
  }

  async #takeOver(): Promise<void> {
    const task = this.#task;
    const { folder, machine } = task.value;
    const plan = readPlan(folder);
    if (plan?.id !== task.value.plan) {
      throw new AmpError('AMP-1502', `The run needs its folder ${folder} on ${machine}.`);
    }

    removeDrafts(folder);
    // A ledger lasts as long as one of its holders, and the shards come and go.
    await new TaskLedgers(this.#link, task).connect(this.#store.ledger)({ serial: 1, limit: {} });
    await this.#store.removeStrays();
    await this.#unlessProblem(async () => {
      this.#reader = readShards(await this.#checkFiles(plan), this.#store.state, this.#onNote);
      const isHeld = this.#wish.isRestored && task.value.hasEffects;
      await this.#store.save({ problem: isHeld ? { reason: restoredReason } : undefined });
    });
  }

  /** Only the file with a bad row may have changed. The reader checks the rows that came before it. */
  async #checkFiles(plan: RunPlan): Promise<RunPlan> {
    const { cursor, problem } = this.#store.state;
    const files = plan.files.slice(0, cursor.file);
    for (const file of plan.files.slice(cursor.file)) {
      files.push(await (file.path === problem?.path ? describeFile(file.path) : requireUnchanged(file)));
    }

    if (files.some((file, at) => file !== plan.files[at])) {
      writePlan(this.#task.value.folder, { ...plan, files });
    }
    return { ...plan, files };
  }

  /** Takes the most urgent step. Resolves with `false` if there is none. */
  async #advance(looks: readonly ShardLook[]): Promise<boolean> {
    const isClosable = ({ task }: ShardLook) => task.state === 'done';
    const outdated = looks.find((look) => look.shard.round < this.#wish.round && !isClosable(look));
    const ended = looks.find(isClosable);

    if (outdated !== undefined) await this.#store.passRetry(outdated);
    else if (ended !== undefined) await this.#close(ended);
    else if (this.#mayAdd && this.#steering.wantsShard) await this.#unlessProblem(() => this.#addShard());
    else return false;

    this.hasAdvanced = true;
    this.#isStill = false;
    return true;
  }

  async #close(look: ShardLook): Promise<void> {
    const leftovers = await this.#store.close(look);
    this.#written.delete(look.shard.id);
    if (look.shard.round < this.#wish.round || leftovers.some((record) => this.#isRepeated(record))) {
      this.#leftoversAfter = Math.min(this.#leftoversAfter ?? Infinity, look.shard.first - 1);
    }
  }

  #isRepeated(record: InputRecord): boolean {
    return applyRound(record, this.#wish).state === 'waiting';
  }

  /** Inputs that must run again come before unread ones. */
  async #addShard(): Promise<void> {
    if (this.#leftoversAfter !== undefined) return this.#reopenNextShard(this.#leftoversAfter);

    const { value: unread } = await this.#reader!.next();
    await this.#store.open(unread);
  }

  async #reopenNextShard(after: number): Promise<void> {
    const leftovers = await this.#findLeftovers(after);
    // If there are none, the cursor becomes `undefined`, which ends the search.
    this.#leftoversAfter = leftovers.at(-1)?.number;
    if (leftovers[0] === undefined) return;

    const path = pathOfShard(this.#task.value.folder, { index: leftovers[0].record.shard });
    if (!existsSync(path)) {
      throw new FileError(path, `A retry rewrites ${path}, which is missing.`, 'Put it back.');
    }
    await this.#store.reopen(leftovers);
  }

  /** Finds the next closed shard that has inputs to run again, and returns those. */
  async #findLeftovers(after: number): Promise<readonly Leftover[]> {
    const open = new Set(this.#store.state.open.map(({ index }) => index));
    const found: Leftover[] = [];
    for await (const leftover of listLeftovers(this.#link, this.#task.id, after)) {
      const { record } = leftover;
      if (found[0] !== undefined && found[0].record.shard !== record.shard) break;
      if (!open.has(record.shard) && this.#isRepeated(record)) found.push(leftover);
    }
    return found;
  }

  /** A problem with the files lets the open shards finish, and then ends the run. */
  async #unlessProblem(act: () => Promise<void>): Promise<void> {
    try {
      await act();
    } catch (error) {
      if (!(error instanceof FileError)) throw error;

      const reason = cutText(error.message, reasonCharsMax);
      const path = error instanceof BadRowError ? error.path : this.#store.state.problem?.path;
      await this.#store.save({ problem: { reason, path } });
    }
  }

  /** A pause can last, so the folder gets the results so far. */
  async #noteStandstill(looks: readonly ShardLook[]): Promise<void> {
    const isStill = !looks.some(isActive) && looks.some(({ pause }) => pause && !passesByItself(pause));
    for (const look of isStill ? looks : []) {
      const { done, failed, unknown } = look.progress.counts;
      if (done + failed + unknown === 0 || this.#written.get(look.shard.id) === look.task.fencing) continue;

      await this.#store.write(look);
      this.#written.set(look.shard.id, look.task.fencing);
    }
    if (isStill && !this.#isStill) await this.#completeBill(looks);
    this.#isStill = isStill;
  }

  /** @param looks the shards that their runners have given up. A retry opens them again. */
  async #conclude(looks: readonly ShardLook[]): Promise<{ readonly end: string } | undefined> {
    const task = this.#task;
    const [dead] = looks;
    if (dead !== undefined) {
      const reason = `Its shard ${dead.shard.index} has stopped: ${dead.task.reason ?? dead.task.state}`;
      await this.#store.save({ problem: { ...this.#store.state.problem, reason } });
    }
    await this.#completeBill(looks);
    await this.#store.removeStrays();

    const { round, isCancelled } = readWish((await showTask(this.#link, task.id)).notes ?? [], {});
    if (round !== this.#wish.round) return undefined;

    const { isRead, readCount, closed } = this.#store.state;
    if (!isRead || closed.counts.done < readCount) task.degrade();
    return { end: isCancelled ? 'cancelled' : 'complete' };
  }

  async #completeBill(looks: readonly ShardLook[]): Promise<void> {
    const { id, addedAt: startedAt, signal } = this.#task;
    const { closed, unrecorded } = this.#store.state;
    const bill = looks.map(({ progress }) => progress.bill).reduce(addBills, closed.bill);
    if (bill?.unknown === undefined) return;

    const excess = await readUnrecorded(this.#agent, { id, startedAt, bill, unrecorded }, signal);
    if (excess !== undefined) await this.#store.save({ unrecorded: excess });
  }

  /** The shares and the progress stay fresh while a file is read or written. */
  async #watch(signal: AbortSignal): Promise<void> {
    for (;;) {
      // The main loop meets the same error.
      const [looked] = await Promise.allSettled([this.#steering.look()]);
      signal.throwIfAborted();
      this.#steering.tick();
      if (looked.status === 'fulfilled') this.#report(looked.value);
      await sleep(1_000, signal);
    }
  }

  #report(looks: readonly ShardLook[]): void {
    const { closed, open } = this.#store.state;
    const current = looks.filter(({ shard }) => open.some(({ id }) => id === shard.id));
    const endedCount = [closed, ...current.map(({ progress }) => progress)].reduce(
      (sum, { counts }) => sum + counts.done + counts.failed + counts.unknown,
      0,
    );
    this.#samples.push({ at: Date.now(), endedCount });
    if (this.#samples.length > samplesMax) this.#samples.shift();

    const oldest = this.#samples[0]!;
    const perSecond =
      (1_000 * Math.max(0, endedCount - oldest.endedCount)) / Math.max(1_000, Date.now() - oldest.at);
    const doneCount = current.reduce((sum, { progress }) => sum + progress.counts.done, closed.counts.done);
    this.#pace = advancePace(this.#pace, doneCount, Date.now());
    this.#task.progress({
      pace: this.#pace,
      ...this.#steering.describe(),
      round: this.#wish.round,
      perSecond: Number(perSecond.toPrecision(3)),
      isStill: this.#isStill,
    } satisfies FeedProgress);
  }
}
