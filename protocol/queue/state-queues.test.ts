import { expect, test } from 'vitest';
import type { LeaderRows } from '../raft/index.ts';
import { QueueRows } from './queue-rows.ts';
import { deleteStates } from './state-queues.ts';

test('many states are deleted in steps, with their files, and their owner last', () => {
  const stored = new Map<string, string>();
  const log = {
    get: (key: string) => JSON.parse(stored.get(key) ?? 'null') ?? undefined,
    set: (key: string, value: unknown) =>
      value === undefined ? stored.delete(key) : stored.set(key, JSON.stringify(value)),
    scan: (prefix: string, _after: undefined, limit: number) =>
      [...stored]
        .filter(([key]) => key.startsWith(prefix))
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .slice(0, limit),
  };
  const rows = new QueueRows(log as unknown as LeaderRows, '@state.a');
  rows.saveStateOwner('owner');
  expect(rows.hasStates()).toBe(false);
  for (let at = 0; at < 1_500; at++) rows.saveState(`k/${at}`, { value: at });
  rows.saveState('long', { long: { sha256: 'a'.repeat(64), bytes: 1, mediaType: 'a/b', name: 'a' } });
  expect(deleteStates(rows)).toMatchObject({ refusal: { code: 'AMP-2007' } });
  expect([rows.hasStates(), rows.readStateOwner()]).toEqual([true, 'owner']);
  expect(deleteStates(rows)).toBeUndefined();
  expect([...stored.keys()]).toEqual([rows.keyOf('queue')]);
  expect(rows.readStateOwner()).toBeUndefined();
});
