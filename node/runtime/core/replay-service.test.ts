import { expect, onTestFinished, test, vi } from 'vitest';
import type { Write } from '../../../protocol/ports.ts';
import type { EventLogComponents } from './events.ts';
import { ReplayService } from './replay-service.ts';
import { Turn } from './turn.ts';

test('unhurried fingerprints share one later commit, and do not delay that of another', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const commits: (readonly Write[])[] = [];
  const clock = {
    nowMs: () => Date.now(),
    defer: (action: () => void) => void setTimeout(action),
    setTimer(atMs: number, action: () => void) {
      const timer = setTimeout(action, atMs - Date.now());
      return () => clearTimeout(timer);
    },
  };
  const store = {
    commit: (writes: readonly Write[]) => void commits.push(writes),
    scan: () => commits.at(-1) ?? [],
  };
  const turn = new Turn({ clock, store }, { onStoreFailed: vi.fn() });
  const open = () => new ReplayService({ clock, store, turn } as unknown as EventLogComponents);
  const replay = open();
  const add = (id: string, to = replay) => to.add(id, 'text', Date.now());
  const addBestEffort = (id: string) => replay.add(id, 'text', Date.now(), true);

  for (const id of ['a', 'b']) {
    addBestEffort(id);
    vi.advanceTimersByTime(100);
  }
  expect(commits).toHaveLength(0);
  vi.advanceTimersByTime(400);
  expect(commits).toHaveLength(1);

  addBestEffort('c');
  add('d');
  vi.advanceTimersByTime(1);
  const restarted = open();
  expect([...'abcde'].map((id) => add(id, restarted) === 'new')).toEqual([false, false, false, false, true]);
});
