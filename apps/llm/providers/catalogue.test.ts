import { expect, onTestFinished, test, vi } from 'vitest';
import { lookUpModel } from './catalogue.ts';

test('a price that depends on the hour is that of the hour in which it is read', async () => {
  const { price } = await lookUpModel('https://api.deepseek.com/v1', 'deepseek-chat');
  onTestFinished(() => void vi.useRealTimers());
  const [byDay, byNight] = ['08', '20'].map((hour) => {
    vi.setSystemTime(`2025-06-02T${hour}:00:00Z`);
    return price!.in;
  });
  expect(byDay).toBeCloseTo(2 * byNight!);
});
