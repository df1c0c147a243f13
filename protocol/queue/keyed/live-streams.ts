/**
 * Passes the items of running calls from workers to callers, and tells callers when a call waits. The items are only in
 * the leader's memory. A worker sends them again to a new leader, and the committed result has them all.
 */

import { oldestKey } from '../../collections/bounded.ts';
import { AnswerPage, type QueueCall } from '../queue-call.ts';
import { type QueueWith, queueLimits } from '../requests.ts';
import type { CallFollowed, StoredQuestion, TaskRecord } from '../task-record.ts';

interface Stream {
  readonly fencing: number;
  readonly chunks: string[];
  length: number;
}

interface Follower extends QueueWith<'follow'> {
  readonly call: QueueCall;
  readonly untilMs: number;
}

type ListQuestions = (root: TaskRecord, listener: string) => readonly StoredQuestion[];

/** The characters of all streams. Beyond that, the oldest stream is dropped. */
const lengthMax = 32 * 1024 * 1024;
const chunkOverhead = 32;
const followersOfCallMax = 64;

export class LiveStreams {
  readonly #streams = new Map<TaskRecord, Stream>();
  readonly #followers = new Map<TaskRecord, Map<string, Follower>>();
  readonly #answer: (call: QueueCall, followed: CallFollowed) => void;
  readonly #listQuestions: ListQuestions;
  #length = 0;

  constructor(answer: (call: QueueCall, followed: CallFollowed) => void, listQuestions: ListQuestions) {
    this.#answer = answer;
    this.#listQuestions = listQuestions;
  }

  /** Returns the number of chunks that the stream has, after which the worker continues. */
  append(task: TaskRecord, { fencing, from, chunks }: QueueWith<'emit'>): number {
    if (this.#streams.get(task)?.fencing !== fencing) this.#drop(task);
    const stream = this.#streams.get(task) ?? { fencing, chunks: [], length: 0 };
    this.#streams.set(task, stream);

    const fresh = from > stream.chunks.length ? [] : chunks.slice(stream.chunks.length - from);
    for (const chunk of fresh) {
      stream.chunks.push(chunk);
      stream.length += chunk.length + chunkOverhead;
      this.#length += chunk.length + chunkOverhead;
    }

    this.notify(task);
    while (this.#length > lengthMax) this.#drop(oldestKey(this.#streams));
    return stream.chunks.length;
  }

  follow(task: TaskRecord, call: QueueCall, terms: QueueWith<'follow'>, atMs: number): void {
    const followers = this.#followers.get(task) ?? new Map<string, Follower>();
    const waitMs = followers.size < followersOfCallMax ? (terms.waitMs ?? 0) : 0;
    followers.set(call.id, { ...terms, call, untilMs: atMs + waitMs });
    this.#followers.set(task, followers);
    this.notify(task, atMs);
  }

  /** Answers the followers for whom the call has news, or whose time is up at `atMs`. */
  notify(task: TaskRecord, atMs = Number.NEGATIVE_INFINITY): void {
    const followers = this.#followers.get(task);

    for (const [id, follower] of followers ?? []) {
      const followed = this.#describe(task, follower);
      if (!hasNews(followed, follower) && !followed.hasEnded && atMs < follower.untilMs) continue;

      followers!.delete(id);
      this.#answer(follower.call, followed);
    }

    if (followers?.size === 0) this.#followers.delete(task);
    if (task.endedAt !== undefined) this.#drop(task);
  }

  tick(atMs: number): void {
    for (const task of this.#followers.keys()) this.notify(task, atMs);
  }

  #describe(task: TaskRecord, follower: Follower): CallFollowed {
    const { fencing = 0, chunks = [] } = this.#streams.get(task) ?? {};
    const from = fencing === follower.fencing ? (follower.from ?? 0) : 0;
    const page = new AnswerPage();
    if (follower.from !== undefined) {
      for (let at = from; at < chunks.length && !page.isFull; at++) page.add(chunks[at]);
    }

    const keepsWorker = task.wait?.heldBy === task.fencing || undefined;
    const isWaiting = task.wait !== undefined && (task.state === 'waiting' || keepsWorker) && !page.isFull;
    const approvals =
      task.wait?.approvals.map(({ id, question, options }) => ({ id, question, options })) ?? [];
    return {
      fencing,
      chunks: page.items as string[],
      hasEnded: task.endedAt !== undefined,
      questions: follower.questions && this.#pageQuestions(task, follower.questions.listener),
      hasWaited: task.wait !== undefined || task.after !== undefined,
      wait: isWaiting
        ? { fencing: task.wait!.serial ?? task.fencing, approvals, keepsWorker, problem: task.wait!.problem }
        : undefined,
    };
  }

  /** Further questions follow once these are answered. */
  #pageQuestions(task: TaskRecord, listener: string): readonly StoredQuestion[] {
    const page = new AnswerPage();
    for (const question of this.#listQuestions(task, listener).slice(0, queueLimits.waitsMax)) {
      if (!page.isFull) page.add(question);
    }
    return page.items as StoredQuestion[];
  }

  #drop(task: TaskRecord): void {
    this.#length -= this.#streams.get(task)?.length ?? 0;
    this.#streams.delete(task);
  }
}

function hasNews({ chunks, wait, questions = [] }: CallFollowed, follower: Follower): boolean {
  if (follower.questions === undefined) {
    return chunks.length > 0 || (wait?.fencing ?? 0) > (follower.waited ?? 0);
  }

  const { known } = follower.questions;
  return questions.length !== known.length || questions.some(({ id }) => !known.includes(id));
}
