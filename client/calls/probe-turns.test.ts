import { expect, test } from 'vitest';
import { hasTurn } from './probe-turns.ts';

const worker = { state: 'alive', instance: 'a', sent: { size: 1_000 } };
const crowded = { ...worker, sent: { size: 2_000 } };

test.each([
  ['a lasting call among 1,000', {}, 1],
  ['a lasting call among 100', { worker: { ...worker, sent: { size: 100 } } }, 10],
  ['a new call', { sentAt: 60_000 }, 10],
  ['a new call in a crowd', { worker: crowded, sentAt: 60_000, quietSince: 60_000 }, 10],
  ['a new call in a crowd after its first probe', { worker: crowded, number: 15, sentAt: 59_000 }, 1],
  ['a call of a process that has ended', { instance: 'b' }, 10],
  ['a call of a silent worker', { worker: { ...worker, state: 'silent' } }, 10],
])('%s (%j) is named in %i of ten probes', (_, fields, count) => {
  const call = { worker, number: 7, instance: 'a', sentAt: 0, quietSince: 60_000, ...fields };
  const turns = Array.from({ length: 10 }, (_, second) => hasTurn(call, 60_000 + 1_000 * second));
  expect(turns.filter(Boolean)).toHaveLength(count);
});
