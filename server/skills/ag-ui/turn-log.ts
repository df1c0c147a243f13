/** What the node remembers of each thread's latest turns, also after a restart. It stores no input and no output. */

import { hash } from 'node:crypto';
import type { AgentStore } from '../../../client/connection/index.ts';
import { oldestKey } from '../../../protocol/collections/bounded.ts';

export interface TurnRecord {
  /** The id of the user's message. */
  readonly message: string;
  /** A digest. Another input with the same id is an edit. */
  readonly input: string;
  /** Each retry and each edit of a message is another stored call. */
  readonly attempt: number;
  /** The digests of its latest `runId`s. */
  readonly runs: readonly string[];
  readonly end?: 'done' | 'failed' | 'stopped' | undefined;
  /** The turn's stored call no longer holds the thread's key. */
  readonly isClosed?: boolean;
}

interface ThreadRow {
  readonly atMs: number;
  readonly turns: readonly TurnRecord[];
}

const bucket = 'ag-ui-threads-1';
/** Twice the open turns of a token. */
const threadsMax = 20_000;
/** A client repeats only its latest requests. */
const turnsPerThreadMax = 20;

export const digestOf = (value: unknown) => hash('sha256', JSON.stringify(value), 'base64url').slice(0, 22);

export class TurnLog {
  readonly #store: AgentStore;
  /** The least recently changed first. */
  readonly #keys: Set<string>;

  constructor(store: AgentStore) {
    this.#store = store;
    const rows = store.keys(bucket).map((key) => ({ key, atMs: this.#load(key).atMs }));
    this.#keys = new Set(rows.sort((a, b) => a.atMs - b.atMs).map(({ key }) => key));
  }

  /** The oldest first. */
  list(thread: string): readonly TurnRecord[] {
    return this.#load(digestOf(thread)).turns;
  }

  /** Changes the thread's record with this message and input, or adds one. */
  put(thread: string, turn: Pick<TurnRecord, 'message' | 'input'>, change: Partial<TurnRecord>): void {
    const key = digestOf(thread);
    const { turns } = this.#load(key);
    const at = turns.findIndex(({ message, input }) => message === turn.message && input === turn.input);
    const record = {
      attempt: 0,
      runs: [],
      message: turn.message,
      input: turn.input,
      ...turns[at],
      ...change,
    };
    const changed = at < 0 ? [...turns, record].slice(-turnsPerThreadMax) : turns.with(at, record);
    this.#store.save(bucket, key, JSON.stringify({ atMs: Date.now(), turns: changed }));

    this.#keys.delete(key);
    this.#keys.add(key);
    if (this.#keys.size <= threadsMax) return;

    const oldest = oldestKey(this.#keys);
    this.#keys.delete(oldest);
    this.#store.save(bucket, oldest, null);
  }

  #load(key: string): ThreadRow {
    return JSON.parse(this.#store.load(bucket, key) ?? '{"atMs":0,"turns":[]}');
  }
}
