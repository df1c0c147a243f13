import { expect, onTestFinished, test, vi } from 'vitest';
import type { Envelope } from '../../protocol/messages.ts';
import { createAcknowledger } from './acknowledger.ts';

test('only messages of a space in quick succession wait for their receipt, and not for long', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const send = vi.fn();
  const { heard } = createAcknowledger(send);
  const hear = (ids: string, where: object = { space: 'team' }) => {
    for (const id of ids) heard({ id, ...where } as Envelope);
    return send.mock.calls.map(([receipt]) => receipt.ids.join('')).join(' ');
  };
  expect(hear('abc')).toBe('a');
  expect(hear('D', {})).toBe('a bcD');
  expect(hear('123456789')).toBe('a bcD 12345678');
  vi.advanceTimersByTime(50);
  expect(hear('z')).toBe('a bcD 12345678 9 z');
});
