/** The journal, memory and usage records that an LLM agent keeps in its store. */

import { type AgentStore, createMemoryStore } from '../../../client/connection/index.ts';
import { sha256 } from '../../../client/internal.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import { oldestKey } from '../../../protocol/collections/bounded.ts';
import { delegationLifetimeMsMax } from '../../../protocol/privacy/index.ts';
import { toCanonicalJson } from '../../../protocol/signing/canonical.ts';

/** Rows of JSON. */
export interface Rows {
  load<Value>(key: string): Value | undefined;
  /** Durable when this method returns; `undefined` deletes. */
  save(key: string, value: unknown): void;
}

export interface Journal extends Rows {
  /** Keeps the rows of this work off the disk. Their keys begin with its requester and its id. */
  keepInMemory(work: Work): void;
  /** Holds the further rows of this work in memory until `flush`. Work of one step then costs no commit. */
  buffer(work: Work): void;
  flush(work: Work): void;
}

interface Work {
  readonly asker: string;
  readonly id: string;
}

/** The bucket names. Each ends in the version of its row format. */
export const agentLoopBuckets = {
  journal: 'mind-journal/1',
  memory: 'mind-memory/1',
  usage: 'mind-usage/1',
} as const;

const hourMs = 3_600_000;
/** Journal rows are deleted after being untouched for this long. */
const retentionMs = 7 * 24 * hourMs;
/** Beyond this, the oldest buffers are dropped. Their work has most likely ended. */
const bufferedRowsMax = 10_000;

export function openRows(store: AgentStore, bucket: string): Rows {
  return {
    load(key) {
      const text = store.load(bucket, key);
      return text === undefined ? undefined : JSON.parse(text);
    },
    save: (key, value) => store.save(bucket, key, value === undefined ? null : JSON.stringify(value)),
  };
}

/** Opens the journal that records the progress of each piece of work. Old rows are deleted. */
export function openJournal(store: AgentStore): Journal {
  const rows = openRows(store, agentLoopBuckets.journal);
  let sweptAtMs = 0;
  const unsaved = new Map<string, { readonly rows: Rows; atMs: number }>();
  const buffers = new Map<string, Map<string, string | undefined>>();
  let bufferedCount = 0;
  const workOf = (key: string) => key.split(' ', 2).join(' ');

  function takeBuffer(work: string) {
    const buffer = buffers.get(work);
    if (buffers.delete(work)) bufferedCount -= buffer!.size + 1;
    return buffer;
  }

  function save(key: string, value: unknown): void {
    const atMs = Date.now();
    const work = unsaved.get(workOf(key));
    const buffer = buffers.get(workOf(key));
    if (work !== undefined) return Object.assign(work, { atMs }).rows.save(key, value);
    if (buffer !== undefined) {
      bufferedCount += Number(!buffer.has(key));
      return void buffer.set(key, JSON.stringify(value));
    }
    rows.save(key, value === undefined ? undefined : { atMs, value });
    if (atMs - sweptAtMs < hourMs) return;
    sweptAtMs = atMs;
    pruneJournal(store);
  }

  const parse = (text: string | undefined) => (text === undefined ? undefined : JSON.parse(text));
  return {
    save,
    load<Value>(key: string): Value | undefined {
      const buffer = buffers.get(workOf(key));
      if (buffer?.has(key)) return parse(buffer.get(key));
      return unsaved.get(workOf(key))?.rows.load<Value>(key) ?? rows.load<{ value: Value }>(key)?.value;
    },
    keepInMemory({ asker, id }) {
      const atMs = Date.now();
      for (const [key, work] of unsaved) if (atMs - work.atMs > delegationLifetimeMsMax) unsaved.delete(key);
      const { rows = openRows(createMemoryStore(), 'journal') } = unsaved.get(`${asker} ${id}`) ?? {};
      unsaved.set(`${asker} ${id}`, { rows, atMs });
    },
    buffer({ asker, id }) {
      if (buffers.has(`${asker} ${id}`)) return;
      while (bufferedCount >= bufferedRowsMax) takeBuffer(oldestKey(buffers));
      buffers.set(`${asker} ${id}`, new Map());
      bufferedCount += 1;
    },
    flush({ asker, id }) {
      for (const [key, text] of takeBuffer(`${asker} ${id}`) ?? []) save(key, parse(text));
    },
  };
}

/** Deletes the rows of work that ended long ago. */
export function pruneJournal(store: AgentStore): void {
  const rows = openRows(store, agentLoopBuckets.journal);
  for (const old of store.keys(agentLoopBuckets.journal)) {
    if (Date.now() - rows.load<{ atMs: number }>(old)!.atMs > retentionMs) rows.save(old, undefined);
  }
}

/** SHA-256 of the canonical JSON, hexadecimal. */
export function digestJson(value: unknown): string {
  // Half a surrogate pair, which a model may write, has no canonical form.
  const whole = JSON.stringify(value ?? null, (_, field) =>
    typeof field === 'string' ? field.toWellFormed() : field,
  );
  return toHex(sha256(utf8(toCanonicalJson(JSON.parse(whole)))));
}
