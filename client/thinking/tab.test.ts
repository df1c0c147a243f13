import { expect, test, vi } from 'vitest';
import type { Agent } from '../connection/index.ts';
import { Tab } from './tab.ts';

test('a closed tab asks for no lease, which its runner would refuse in an endless loop', async () => {
  const agent = { did: 'runner', calls: { serve: () => undefined }, on: () => undefined };
  const watch = { noteAccepted: vi.fn(), noteOutage: vi.fn() };
  const requestLease = vi.fn(async () => 'held' as const);
  const tab = new Tab(agent as unknown as Agent, { lease: { ceiling: { calls: 0 } }, watch, requestLease });
  await tab.close();

  expect(tab.judge(undefined)).toBe('wait');
  expect(requestLease).not.toHaveBeenCalled();
});
