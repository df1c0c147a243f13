import { afterEach, expect, it, vi } from 'vitest';
import { messageIdPattern } from '../protocol/message-id.ts';
import { makeId } from './make-id.ts';

afterEach(() => vi.unstubAllGlobals());

it.each([
  ['a program', crypto],
  ['a page that came by plain HTTP', { getRandomValues: crypto.getRandomValues.bind(crypto) }],
])('ids that %s makes begin with their moment, and all differ', (_, platform) => {
  vi.stubGlobal('crypto', platform);
  // The moment of the example in RFC 9562, A.6.
  const ids = new Set(Array.from({ length: 500 }, () => makeId(1_645_557_742_000)));
  expect(ids.size).toBe(500);
  for (const id of ids) {
    expect(id).toMatch(messageIdPattern);
    expect(id.slice(0, 13)).toBe('017f22e2-79b0');
  }
});
