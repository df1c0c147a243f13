import { expect, onTestFinished, test, vi } from 'vitest';
import { completePrice } from '../../../protocol/models/model-prices.ts';
import { lookUpModel } from './catalogue.ts';

test('cached input has the catalogue’s prices, in proportion to a price that the owner gives', async () => {
  const { price } = await lookUpModel('https://api.anthropic.com/v1', 'claude-sonnet-4-5');
  expect(price).toEqual({
    in: 3,
    out: 15,
    cacheRead: 0.3,
    cacheWrite: 3.75,
    cacheWriteLong: 6,
    tiers: [{ above: 200_000, in: 6, out: 22.5, cacheRead: 0.6, cacheWrite: 7.5, cacheWriteLong: 12 }],
  });
  const own = { in: 6, out: 30, cacheWrite: 7 };
  expect(completePrice(own, price)).toEqual({
    ...own,
    cacheRead: 0.6,
    cacheWriteLong: 12,
    tiers: [{ above: 200_000, in: 12, out: 45, cacheRead: 1.2, cacheWrite: 15, cacheWriteLong: 24 }],
  });
});

test('a price that depends on the hour is that of the hour in which it is read', async () => {
  const { price } = await lookUpModel('https://api.deepseek.com/v1', 'deepseek-chat');
  onTestFinished(() => void vi.useRealTimers());
  const [byDay, byNight] = ['08', '20'].map((hour) => {
    vi.setSystemTime(`2025-06-02T${hour}:00:00Z`);
    return price!.in;
  });
  expect(byDay).toBeCloseTo(2 * byNight!);
});
