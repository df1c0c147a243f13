import { expect, test, vi } from 'vitest';
import type { ThinkingReport } from '../../protocol/models/thinking.ts';
import type { Agent } from '../connection/index.ts';
import { Tab } from './tab.ts';

const agent = { did: 'runner', calls: { serve: () => undefined }, on: () => undefined };
const watch = { noteAccepted: vi.fn(), noteOutage: vi.fn() };

test('a closed tab asks for no lease, which its runner would refuse in an endless loop', async () => {
  const requestLease = vi.fn(async () => 'held' as const);
  const tab = new Tab(agent as unknown as Agent, { lease: { ceiling: { calls: 0 } }, watch, requestLease });
  await tab.close();

  expect(tab.judge(undefined)).toBe('wait');
  expect(requestLease).not.toHaveBeenCalled();
});

test('a tight lease does not cover the next call of a thought', () => {
  const lease = { ceiling: { tokens: 4_000 }, isTight: true };
  const tab = new Tab(agent as unknown as Agent, { lease, watch, requestLease: async () => 'held' });

  tab.note({ step: 'ask' } as ThinkingReport, { calls: 1, tokens: 25 });
  expect(tab.judge(undefined)).toBe('held');
});
