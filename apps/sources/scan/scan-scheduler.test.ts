import { EventEmitter } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { CpuBudget } from './cpu-budget.ts';
import { startScanWorker } from './open-scanner.ts';
import { type Found, type ScanOrder, scanInputs } from './scan-inputs.ts';
import { ScanScheduler } from './scan-scheduler.ts';
import type { Turn } from './turns.ts';

const { signal } = new AbortController();

describe('in a real thread', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-scheduler-'));
  const lineCounts = { small: 3, large: 25_000 };
  let nowMs = 0;
  const budget = new CpuBudget(() => nowMs);
  const scheduler = new ScanScheduler(startScanWorker, budget);

  const match = (file: keyof typeof lineCounts, text: string): ScanOrder => ({
    request: { kind: 'match', text },
    inputs: [{ kind: 'log', file, path: join(folder, file), modifiedAtMs: 0 }],
    deadlineAtMs: Date.now() + 600_000,
  });
  const run = (order: ScanOrder) => scheduler.run(order, signal) as Promise<Found>;

  beforeAll(() => {
    for (const [file, count] of Object.entries(lineCounts)) {
      writeFileSync(
        join(folder, file),
        '2026-03-10T15:00:00.000Z INFO GET /home 200 in 12 ms\n'.repeat(count),
      );
    }
  });
  afterAll(() => {
    scheduler.endIdleThreads();
    rmSync(folder, { recursive: true });
  });

  test('orders that take turns find what they find alone', async () => {
    const orders = [match('large', 'home'), match('small', 'home'), match('large', 'absent')];
    expect(await Promise.all(orders.map(run))).toMatchObject(await Promise.all(orders.map(scanInputs)));
  });

  test('a match with common words ends at the CPU budget and says so, while a small log still answers', async () => {
    writeFileSync(join(folder, 'large'), '2026-03-10T15:00:00Z INFO GET /home\n'.repeat(200_000));
    budget.percent = 10;
    budget.charge(22_500);

    const { gaps } = await run(match('large', 'How many vacation days do I get when I work from home?'));
    expect(gaps).toEqual([{ severity: 'unread', text: expect.stringContaining('cpuPercent') }]);
    expect((await run(match('small', 'home'))).records).toHaveLength(3);

    budget.charge(10_000);
    expect(await run(match('small', 'home'))).toMatchObject({ records: [], gaps: [{ severity: 'unread' }] });
    nowMs += 300_000;
    expect((await run(match('small', 'home'))).gaps).toEqual([]);
  });
});

describe('in virtual time', () => {
  type Step = 'work' | 'hang' | 'crash';
  const work = (turnCount: number) => Array<Step>(turnCount).fill('work');
  let threads: Set<object>;
  let scheduler: ScanScheduler;

  /** Takes one step of an order in each turn. */
  function startWorker(): Worker {
    const worker = new EventEmitter();
    const remaining = new Map<number, Step[]>();

    function postMessage({ id, order }: Turn): void {
      if (order !== undefined) remaining.set(id, [...(fieldsOf(order).steps as Step[])]);
      const step = remaining.get(id)!.shift();
      const outcome = remaining.get(id)!.length > 0 ? { isPaused: true } : { reply: 'done' };
      if (step === 'work') setTimeout(() => worker.emit('message', { ...outcome, cpuMs: 50 }), 50);
      if (step === 'crash') setTimeout(() => worker.emit('error', new Error('out of memory')), 50);
    }

    threads.add(worker);
    setTimeout(() => worker.emit('message', 'ready'));
    return Object.assign(worker, {
      postMessage,
      unref: vi.fn(),
      terminate: () => threads.delete(worker),
    }) as never;
  }

  /** The outcomes are filled in as the orders end. */
  function start(...orders: readonly Step[][]): unknown[] {
    const outcomes: unknown[] = orders.map(() => 'open');
    for (const [at, steps] of orders.entries()) {
      const order = { steps, deadlineAtMs: Date.now() + 10_000 };
      void scheduler
        .run(order, signal)
        .catch(() => 'failed')
        .then((outcome) => outcomes.splice(at, 1, outcome));
    }
    return outcomes;
  }

  beforeEach(() => {
    vi.useFakeTimers();
    threads = new Set();
    scheduler = new ScanScheduler(startWorker, new CpuBudget());
  });
  afterEach(() => void vi.useRealTimers());

  test('twenty sources share one thread, a short order overtakes them, and the idle thread ends', async () => {
    const long = start(...Array.from({ length: 20 }, () => work(8)));
    await vi.advanceTimersByTimeAsync(2_000);
    const short = start(work(1));
    await vi.advanceTimersByTimeAsync(100);
    expect([short, new Set(long), threads.size]).toEqual([['done'], new Set(['open']), 1]);

    await vi.runAllTimersAsync();
    expect([new Set(long), threads.size]).toEqual([new Set(['done']), 0]);
  });

  test('a source that hangs holds up neither a new order nor a paused one', async () => {
    const outcomes = start(work(4), ['hang'], work(1));
    await vi.advanceTimersByTimeAsync(1_200);
    expect(outcomes).toEqual(['open', 'open', 'done']);
    await vi.advanceTimersByTimeAsync(2_300);
    expect(outcomes).toEqual(['done', 'open', 'done']);
    await vi.runAllTimersAsync();
    expect([outcomes[1], threads.size]).toEqual(['failed', 0]);
  });

  test('a crash fails only the order that caused it', async () => {
    const outcomes = start(work(4), ['work', 'crash'], work(4));
    await vi.runAllTimersAsync();
    expect(outcomes).toEqual(['done', 'failed', 'done']);
  });

  test('many sources that hang take four threads, and all end', async () => {
    const outcomes = start(...Array.from({ length: 9 }, (): Step[] => ['hang']));
    await vi.advanceTimersByTimeAsync(12_000);
    expect(threads.size).toBe(4);
    await vi.runAllTimersAsync();
    expect(new Set(outcomes)).toEqual(new Set(['failed']));
  });
});
