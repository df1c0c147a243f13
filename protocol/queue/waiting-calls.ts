/** The long-polling requests of one queue: workers waiting for tasks, and clients waiting for results. */

import { AnswerPage, isOwnTask, maySee, type QueueCall } from './queue-call.ts';
import type { ClaimTerms, QueueStateMachine } from './queue-state.ts';
import { feedStage, type QueueWith } from './requests.ts';
import type { ReportAnswer, TaskEnded } from './task-record.ts';
import { hasMissedDeadline } from './task-record.ts';

interface Waiting {
  readonly call: QueueCall;
  readonly untilMs: number;
}

interface WaitingClaim extends Waiting {
  readonly sinceMs: number;
  readonly count: number;
  readonly terms: ClaimTerms;
  readonly page: AnswerPage;
  readonly reports: readonly ReportAnswer[];
}

/** The maximum number of long-polling requests. Further ones are answered immediately. */
const waitingMax = 10_000;

export class WaitingCalls {
  readonly #book: QueueStateMachine;
  readonly #answer: (call: QueueCall, items: readonly unknown[]) => void;
  readonly #claims = new Map<string, WaitingClaim>();
  readonly #results = new Map<string, Waiting & { readonly ids: ReadonlySet<string> }>();

  constructor(book: QueueStateMachine, answer: (call: QueueCall, items: readonly unknown[]) => void) {
    this.#book = book;
    this.#answer = answer;
  }

  get idleWorkers(): readonly string[] {
    return [...this.#claims.values()].map(({ call }) => call.agent);
  }

  /**
   * A claim takes the place of an earlier one with its ticket; with a count of 0 it only ends that one. The reply begins
   * with `reports`, for a claim that is part of a `finish`.
   */
  claim(
    call: QueueCall,
    { count = 1, waitMs = 0, ...terms }: QueueWith<'claim'>,
    atMs: number,
    reports: readonly ReportAnswer[] = [],
  ): void {
    if (count > 0 && terms.id === undefined) this.#book.workers.noteClaim(call, terms.stage, atMs);
    const key = keyOf(call);
    const earlier = this.#claims.get(key);
    if (earlier !== undefined && earlier.call.id !== call.id) this.#answer(earlier.call, earlier.reports);
    const claimed = this.#book.listClaimed(claimerOf(call), atMs);
    const untilMs = waitMs > 0 && this.#claims.size < waitingMax ? atMs + waitMs : 0;
    if (claimed.length === 0 && count > 0) {
      const page = new AnswerPage();
      return void this.#claims.set(key, { call, count, terms, sinceMs: atMs, untilMs, reports, page });
    }
    this.#claims.delete(key);
    this.#answer(call, [...reports, ...claimed]);
  }

  results(call: QueueCall, { ids, waitMs = 0 }: QueueWith<'results'>, atMs: number): void {
    const ended = this.#listEnded(call, ids);
    if (ended.length > 0 || this.#results.size >= waitingMax) this.#answer(call, ended);
    else this.#results.set(keyOf(call), { call, ids: new Set(ids), untilMs: atMs + waitMs });
  }

  /** Answers the waiting calls that have a result now, or whose time is up. */
  serve(atMs: number): void {
    const { workers } = this.#book;
    const byAvoidance = Map.groupBy(this.#claims.values(), ({ call }) => workers.isAvoided(call.agent, atMs));
    for (const isAvoided of [false, true]) this.#deal(byAvoidance.get(isAvoided) ?? [], atMs);
    for (const [key, { call, page, reports, untilMs }] of this.#claims) {
      if ((page.items.length > 0 || atMs >= untilMs) && this.#claims.delete(key)) {
        this.#answer(call, [...reports, ...page.items]);
      }
    }
    const justEnded = this.#book.justEnded.splice(0);
    for (const [key, { call, ids, untilMs }] of this.#results) {
      const ended = justEnded.filter((id) => ids.has(id));
      if ((ended.length > 0 || atMs >= untilMs) && this.#results.delete(key)) {
        this.#answer(call, this.#listEnded(call, ended));
      }
    }
  }

  forget(isGone: (call: QueueCall) => boolean): void {
    for (const waiting of [this.#claims, this.#results]) {
      for (const [key, { call }] of waiting) if (isGone(call)) waiting.delete(key);
    }
  }

  /** Distributes tasks round-robin, so that a few tasks spread over all idle workers. */
  #deal(claims: readonly WaitingClaim[], atMs: number): void {
    let wanting = claims;
    const emptyStages = new Set<string | undefined>();
    while (wanting.length > 0) {
      const unsatisfied: WaitingClaim[] = [];
      for (const claim of wanting) {
        const { call, count, terms, sinceMs, page } = claim;
        if (emptyStages.has(terms.stage)) continue;
        const fed = terms.stage === feedStage ? this.#book.find(terms.id ?? '') : undefined;
        if (fed !== undefined && !isOwnTask(call, fed)) continue;
        const task = this.#book.claim(claimerOf(call), atMs, terms);
        if (task === undefined) {
          if (terms.id === undefined && !this.#book.line.hasReady(terms.stage)) emptyStages.add(terms.stage);
          continue;
        }
        page.add(task.keyState === undefined ? task : { ...task, waitedMs: atMs - sinceMs });
        if (page.items.length < count && !page.isFull) unsatisfied.push(claim);
      }
      wanting = unsatisfied;
    }
  }

  #listEnded(call: QueueCall, ids: readonly string[]): readonly unknown[] {
    const page = new AnswerPage();
    for (const id of ids) {
      if (page.isFull) break;
      const task = this.#book.find(id);
      if (task === undefined || !maySee(call, task)) page.add({ id, state: 'unknown' } satisfies TaskEnded);
      else if (task.endedAt !== undefined) {
        const { state, reason, isDegraded, fencing } = task;
        const result = state === 'done' ? this.#book.rows.readPayload(id, `result-${fencing}`) : {};
        const isLate = hasMissedDeadline(task) || undefined;
        page.add({ id, state, reason, isDegraded, isLate, ...result } satisfies TaskEnded);
      }
    }
    return page.items;
  }
}

function keyOf({ agent, ticket }: QueueCall): string {
  return `${agent} ${ticket}`;
}

function claimerOf({ agent, name, ticket }: QueueCall) {
  return { worker: agent, name, ticket };
}
