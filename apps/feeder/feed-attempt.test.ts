/** A feeder with real files, and a queue in memory whose shards run as soon as they are added. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Agent } from '../../client/connection/index.ts';
import type { QueueLink } from '../../client/internal.ts';
import { partial } from '../../test/harness/partial.ts';
import type { FeedState } from '../batches/shards/stored-shards.ts';
import { type StoredInput, stepOf } from '../batches/stored-batch.ts';
import { FeedAttempt } from './feed-attempt.ts';
import { describeFile, listResults, writePlan } from './run-folder.ts';
import type { HeadTask } from './shard-store.ts';

interface StoredTask {
  readonly id: string;
  readonly input?: object;
  readonly records: Map<string, { readonly value: { readonly state?: string } }>;
  notes: { readonly about: string; readonly text: string; readonly number: number }[];
  state: 'working' | 'done';
}

class MemoryQueue {
  readonly head: StoredTask = { id: 'run:owner', records: new Map(), notes: [], state: 'working' };
  readonly tasks = new Map([[this.head.id, this.head]]);
  /** The inputs that were called, in order. */
  readonly calls: number[] = [];
  /** These inputs fail at their next call. */
  readonly failing = new Set<number>();
  onAdded = (_shard: StoredTask): void => undefined;
  onRead = (_task: StoredTask): void => undefined;

  /** A file's reference is its content. */
  readonly agent = partial<Agent>({
    blobs: { put: async (...file: unknown[]) => file.at(-1), get: async (bytes: Uint8Array) => bytes },
  });

  readonly link = partial<QueueLink>({
    pack: async (value: unknown, files: unknown) => ({ value, files }),
    unpack: async ({ value }: { value: unknown }) => value,
    call: async (operation: string, terms: never) => ({ items: this.#answer(operation, terms) }),
    page: (operation: string, terms: never) => this.#answer(operation, terms),
  });

  tell({ id = this.head.id, about = '', text = '' }): void {
    const task = this.tasks.get(id)!;
    const number = (task.notes.at(-1)?.number ?? 0) + 1;
    task.notes = [...task.notes.filter((note) => note.about !== about), { about, text, number }];
  }

  #answer(operation: string, terms: { id: string; ids: string[]; tasks: never[] }): readonly unknown[] {
    const task = this.tasks.get(terms.id)!;
    if (operation === 'show') return [{ ...task, endedAt: task.state === 'done' ? 1 : undefined }];
    if (operation === 'history') return this.#listRecords(task, terms);
    if (operation === 'list') return [];

    if (operation === 'tell') this.tell(terms);
    if (operation === 'add') this.#runShard(terms.tasks[0]!);
    if (operation === 'remove') this.tasks.delete(terms.ids[0]!);
    return [{}];
  }

  #listRecords(task: StoredTask, { after = '', states }: { id: string; after?: string; states?: string[] }) {
    this.onRead(task);
    return [...task.records]
      .filter(([step, { value }]) => step > after && (states?.includes(value.state ?? '') ?? true))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([step, payload]) => ({ step, ...payload }));
  }

  #runShard({ id, ...input }: { id: string; files: Uint8Array[] }): void {
    const shard: StoredTask = { id, input, records: new Map(), notes: [], state: 'done' };
    const inputs: StoredInput[] = JSON.parse(new TextDecoder().decode(input.files[0]));

    for (const [at, stored] of inputs.entries()) {
      const { number } = stored.input as { number: number };
      const outcome = this.failing.delete(number) ? { state: 'failed', error: 'No' } : { state: 'done' };
      const value = { ...outcome, serial: 1, round: 0, tries: 1 };
      this.calls.push(number);
      shard.records.set(stepOf(at + 1), { value });
    }
    this.tasks.set(id, shard);
    this.onAdded(shard);
  }
}

/** A run with two inputs in each shard. */
async function openRun(numbers: readonly unknown[]) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-feed-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'inputs.jsonl');
  const writeInputs = (rows: readonly unknown[]) =>
    writeFileSync(path, rows.map((number) => `${JSON.stringify({ number })}\n`).join(''));

  writeInputs(numbers);
  const input = { type: 'object', properties: { number: { type: 'integer' } } };
  const skill = { name: 'square', schemas: { input } };
  const files = [await describeFile(path)];
  writePlan(folder, partial({ id: 'plan', skill, terms: { shardSize: 2 }, files }));

  const queue = new MemoryQueue();
  const head = {
    id: queue.head.id,
    value: { folder, plan: 'plan', skill: skill.name, environment: 'default', concurrency: 2 },
    state: undefined as FeedState | undefined,
    attempt: 1,
    signal: new AbortController().signal,
    notes: () => queue.head.notes,
    async checkpoint(state: FeedState): Promise<void> {
      head.state = state;
    },
    record: async (step: string, payload: never) => queue.head.records.set(step, payload),
    progress: vi.fn(),
    degrade: vi.fn(),
  };

  async function readStates(): Promise<string[]> {
    const names = readdirSync(folder).filter((name) => name.startsWith('part-'));
    const parts = await Promise.all(
      names.sort().map((name) => Array.fromAsync(listResults(join(folder, name)))),
    );
    return parts.flat().map(({ state }) => state);
  }

  const feed = () => new FeedAttempt(queue.agent, queue.link, partial<HeadTask>(head), vi.fn()).feed();
  return { queue, head, feed, readStates, writeInputs };
}

test('each input runs once, and its result ends in the folder', async () => {
  const { queue, head, feed, readStates } = await openRun([1, 2, 3]);

  expect(await feed()).toEqual({ end: 'complete' });
  expect(queue.calls).toEqual([1, 2, 3]);
  expect(await readStates()).toEqual(['done', 'done', 'done']);
  expect([...queue.tasks.keys()]).toEqual([head.id]);
  expect(head.degrade).not.toHaveBeenCalled();
});

test('a retry runs only the failed inputs of closed shards again', async () => {
  const { queue, head, feed, readStates } = await openRun([1, 2, 3, 4]);
  queue.failing.add(1).add(4);
  await feed();
  expect(await readStates()).toEqual(['failed', 'done', 'done', 'failed']);
  expect(head.degrade).toHaveBeenCalledOnce();

  queue.tell({ about: 'retry' });
  await feed();
  expect(queue.calls).toEqual([1, 2, 3, 4, 1, 4]);
  expect(await readStates()).toEqual(['done', 'done', 'done', 'done']);
  expect(head.state?.closed.counts).toMatchObject({ done: 4, failed: 0 });
});

test('a shard that ends just after a retry has all its failed inputs run again, also the first', async () => {
  const { queue, feed, readStates } = await openRun([1, 2]);
  queue.failing.add(1).add(2);
  const added = vi.spyOn(queue, 'onAdded').mockImplementationOnce((shard) => {
    shard.state = 'working';
    queue.tell({ about: 'retry' });
  });
  expect(await feed()).toBeUndefined();

  // The shard is still open when the next attempt searches for leftovers.
  const [shard] = added.mock.calls[0]!;
  queue.onRead = () => Object.assign(shard, { state: 'done' });
  await feed();

  expect(queue.calls).toEqual([1, 2, 1, 2]);
  expect(await readStates()).toEqual(['done', 'done']);
});

test('after a cancellation, no further shard starts', async () => {
  const { queue, feed } = await openRun([1, 2, 3]);
  queue.onAdded = () => queue.tell({ about: 'cancel' });

  expect(await feed()).toEqual({ end: 'cancelled' });
  expect(queue.calls).toEqual([1, 2]);
});

test('a bad row stops the run, which continues there once the row is repaired', async () => {
  const { queue, head, feed, writeInputs } = await openRun([1, 2, 3, 'four']);
  await feed();
  expect(queue.calls).toEqual([1, 2]);
  expect(head.state?.problem?.path).toMatch(/inputs\.jsonl$/);

  writeInputs([1, 2, 3, 4]);
  queue.tell({ about: 'retry' });
  await feed();
  expect(queue.calls).toEqual([1, 2, 3, 4]);
  expect(head.state?.problem).toBeUndefined();
});
