/** The stored sums of a thin agent's own budget. */
import { expect, test } from 'vitest';
import { openUsageSums } from '../../../client/thin/usage-sums.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { ThinHost } from '../../../protocol/connections/thin.ts';

const agent = 'did:key:ann' as Did;

/** Each use opens the sums again, as after a restart. */
function openStore() {
  const stored = new Map<Did, string>();
  const host: Partial<ThinHost> = {
    loadUsage: (did) => stored.get(did),
    saveUsage: (did, text) => stored.set(did, text),
  };
  const open = () => openUsageSums(host as ThinHost, agent);

  function spend(time: string, tokens: number, outcome: 'done' | 'failed' = 'done'): void {
    const call = { name: '', work: '', asker: agent, tookMs: 0 };
    open().append({ ...call, at: Date.parse(time), outcome, tokens, cost: tokens / 2 });
  }

  const read = (day?: string) => open().read(day, () => undefined);
  return { open, read, spend };
}

test('the calls of a UTC day add up, and the next day starts at zero', () => {
  const { read, spend } = openStore();
  spend('2030-01-01T00:00Z', 2);
  spend('2030-01-01T23:59Z', 4);
  expect(read('2030-01-01')).toMatchObject([{ calls: 2, tokens: 6, cost: 3, outcome: 'done' }]);
  expect(read('2030-01-02')).toMatchObject([{ calls: 0, tokens: 0, cost: 0 }]);

  spend('2030-01-02T00:00Z', 8);
  expect(read('2030-01-02')).toMatchObject([{ calls: 1, tokens: 8, cost: 4 }]);
  expect(read()).toMatchObject([{ calls: 3, tokens: 14, cost: 7 }]);
});

test('a call of yesterday that ends late counts only in the total', () => {
  const { read, spend } = openStore();
  spend('2030-01-02T00:01Z', 2);
  spend('2030-01-01T23:59Z', 4);

  expect(read('2030-01-02')).toMatchObject([{ calls: 1, tokens: 2 }]);
  expect(read()).toMatchObject([{ calls: 2, tokens: 6 }]);
});

test('a failed call is not stored', () => {
  const { open, spend } = openStore();
  spend('2030-01-01T12:00Z', 2, 'failed');
  expect(open().exists()).toBe(false);

  spend('2030-01-01T12:00Z', 2);
  expect(open().exists()).toBe(true);
});
