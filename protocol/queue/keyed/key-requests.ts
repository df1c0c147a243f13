/** The requests of a state's owner: listing, reading and erasing keys. */
import { fromBase64Url, readUtf8, utf8Length } from '../../bytes.ts';
import { AnswerPage, type QueueAnswer } from '../queue-call.ts';
import { stateMark } from '../queue-rows.ts';
import type { QueueWith, TaskPayload } from '../requests.ts';
import type { KeyShown } from '../task-record.ts';
import type { KeyedQueue } from './keyed-queue.ts';

const pageSize = 500;

export function listKeys({ rows }: KeyedQueue, { key, after, withStates }: QueueWith<'keys'>): QueueAnswer {
  const page = new AnswerPage();

  function add(own: string, state: TaskPayload): void {
    const bytes = state.long?.bytes ?? utf8Length(String(state.value ?? ''));
    // The state's owner is stored under the empty key.
    if (own !== '' && bytes > 0) page.add({ key: own, bytes, ...(withStates && state) } satisfies KeyShown);
  }

  if (key !== undefined) {
    add(key, rows.readState(key));
    return { items: page.items };
  }

  const stored = rows.scanPayloads(stateMark, after, pageSize);
  for (const { rest, payload } of stored) {
    add(readUtf8(fromBase64Url(rest.split('/')[0]!) ?? new Uint8Array()) ?? '', payload);
    if (page.isFull) return { items: page.items, next: rest };
  }
  return { items: page.items, next: stored[pageSize - 1]?.rest };
}

/**
 * The first page cancels the key's calls and deletes its state. Each page deletes some of its ended calls, and the last
 * one makes the keepers rewrite their files. The answer's one item counts the state and the calls.
 */
export function eraseKey(book: KeyedQueue, { key, after }: QueueWith<'erase'>, atMs: number): QueueAnswer {
  const { rows } = book;
  let count = 0;

  if (after === undefined) {
    const open = book.line.open.values().filter((task) => task.key === key);
    for (const task of [...open]) book.stopWithoutUndo(task, atMs);

    count = listKeys(book, { key }).items.length;
    rows.saveState(key, {});
    book.steps.removeOfKey(key);
  }

  const ended = rows.scanEnded(after, pageSize);
  for (const task of ended.filter((record) => record.key === key)) {
    rows.forget(task);
    count += 1;
  }

  const next = ended[pageSize - 1]?.id;
  if (next === undefined) rows.markErasure(atMs);
  return { items: [count], next };
}
