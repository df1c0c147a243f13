/** Forwards queue requests to the leader of one log, and retries them until the leader responds. */
import * as z from 'zod';
import { toHex } from '../../../protocol/bytes.ts';
import { type ErrorCode, errorTable, type Refusal } from '../../../protocol/errors.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import { readLine } from '../../../protocol/raft/index.ts';
import type { PeerCore } from '../core/index.ts';
import { type Caller, writeCallLine } from './call-reader.ts';

export interface RelayedCall {
  readonly caller: Caller;
  message: EdgeMessageOf<'queue'>;
}

export interface RelayAnswer {
  readonly items?: readonly unknown[] | undefined;
  readonly next?: string | undefined;
  readonly refusal?: Refusal | undefined;
}

/** `id` is the call's ticket if its message has none. */
type OnAnswer = (answer: RelayAnswer, id: string) => void;

interface Pending extends RelayedCall {
  readonly onAnswer: OnAnswer;
  readonly length: number;
  readonly sinceMs: number;
  readonly giveUpAtMs: number;
  /** How long the leader may hold the request as a long poll. */
  readonly waitMs: number;
  sendAtMs: number;
  hasRecovered?: boolean;
}

const answerSchema = z.object({
  id: z.string(),
  items: z.custom<unknown[]>(Array.isArray).optional(),
  next: z.string().optional(),
  refusal: z.object({ code: z.string(), message: z.string(), path: z.string() }).optional(),
});

/** Shorter than the client's 15 s request timeout. */
export const giveUpMs = 13_000;
const recoverMs = 10_000;
const resendMs = 1_500;
/** How long a request waits to be batched with others. Heuristic: a few event-loop turns of a busy agent. */
const gatherMs = 5;
/** Maximum total size of pending requests, in characters. */
const pendingLengthMax = 32 * 1024 * 1024;
const pendingOverhead = 1_024;

const overloaded = {
  code: 'AMP-2007',
  message: 'Too many requests are waiting at this node.',
  path: '',
} as const;

export class CallRelay {
  readonly #core: PeerCore;
  readonly #pending = new Map<string, Pending>();
  readonly #due = new Set<string>();
  readonly #prefix: string;
  #count = 0;
  #length = 0;
  #sentTo = '';
  /** Number of responses since the last packet to the leader. */
  #answeredCount = 0;

  constructor(core: PeerCore) {
    this.#core = core;
    this.#prefix = toHex(core.rng.bytes(8));
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  /** `askedAtMs` is when the agent asked, if that was earlier. */
  add({ caller, message }: RelayedCall, onAnswer: OnAnswer, askedAtMs?: number): void {
    const length = JSON.stringify(message).length + pendingOverhead;
    const id = `${this.#prefix}-${++this.#count}`;
    if (this.#length + length > pendingLengthMax) return onAnswer({ refusal: overloaded }, id);
    const sinceMs = this.#core.clock.nowMs();
    const waitMs = Number(message.with?.waitMs ?? 0);
    const giveUpAtMs = (askedAtMs ?? sinceMs) + giveUpMs;
    this.#pending.set(id, {
      caller,
      message,
      onAnswer,
      length,
      sinceMs,
      giveUpAtMs,
      waitMs,
      sendAtMs: sinceMs,
    });
    this.#length += length;
    this.#due.add(id);
  }

  /** When to send the next batch. Agents answered together usually ask again together, so the first waits briefly. */
  get gatherUntilMs(): number {
    const [first] = this.#due;
    if (first === undefined || this.#due.size >= this.#answeredCount) return 0;
    return this.#pending.get(first)!.sendAtMs + gatherMs;
  }

  /** Returns the request lines that are due, or all pending ones if the leader has changed. */
  drain(term: string, atMs: number): readonly string[] {
    const ids = this.#sentTo === term ? [...this.#due] : [...this.#pending.keys()];
    this.#sentTo = term;
    this.#due.clear();
    if (ids.length > 0) this.#answeredCount = 0;
    return ids.map((id) => {
      const pending = this.#pending.get(id)!;
      const { caller, message, sinceMs, waitMs } = pending;
      pending.sendAtMs = atMs + resendMs + (atMs - sinceMs) / 2;
      const rest =
        waitMs === 0 ? {} : { with: { ...message.with, waitMs: Math.max(0, sinceMs + waitMs - atMs) } };
      return writeCallLine(id, caller, { ...message, ...rest });
    });
  }

  receiveAnswer(line: string): void {
    const answer = readLine(answerSchema, line);
    if (answer === undefined) return this.#core.countIgnored('keepers', 'bad-answer');
    const { id, items, next, refusal } = answer;
    if (refusal !== undefined) {
      const code = Object.hasOwn(errorTable, refusal.code) ? (refusal.code as ErrorCode) : 'AMP-1005';
      return this.#remove(id)?.onAnswer({ refusal: { ...refusal, code } }, id);
    }
    const pending = this.#remove(id);
    if (pending !== undefined) this.#answeredCount += 1;
    pending?.onAnswer({ items, next }, id);
  }

  /** Schedules retries and fails timed-out requests. Returns true if a request is overdue. */
  tick(atMs: number, explain: () => Refusal): boolean {
    let isOverdue = false;
    for (const [id, { sinceMs, giveUpAtMs, waitMs, sendAtMs }] of this.#pending) {
      isOverdue ||= atMs > sinceMs + waitMs + resendMs;
      if (atMs >= giveUpAtMs) this.#remove(id)!.onAnswer({ refusal: explain() }, id);
      else if (atMs >= sendAtMs) this.#due.add(id);
    }
    return isOverdue;
  }

  refuseAll(refusal: Refusal, exceptVerb?: string): void {
    for (const [id, { message }] of this.#pending) {
      if (message.do !== exceptVerb) this.#remove(id)!.onAnswer({ refusal }, id);
    }
  }

  /** True, once for each `recover` request, if no leader has answered it. A working Raft group is never abandoned. */
  takeDueRecovery(atMs: number): boolean {
    const due = [...this.#pending.values()].filter(
      ({ message, sinceMs, hasRecovered }) =>
        message.do === 'recover' && !hasRecovered && atMs - sinceMs > recoverMs,
    );
    for (const pending of due) pending.hasRecovered = true;
    return due.length > 0;
  }

  /** Drops an agent's pending requests. Returns true if it had any. */
  forget(agent: string): boolean {
    const ids = [...this.#pending].filter(([, pending]) => pending.caller.attachment.agent === agent);
    for (const [id] of ids) this.#remove(id);
    return ids.length > 0;
  }

  #remove(id: string): Pending | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    this.#due.delete(id);
    this.#length -= pending?.length ?? 0;
    return pending;
  }
}
