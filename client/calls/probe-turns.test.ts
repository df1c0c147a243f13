import { expect, test } from 'vitest';
import { hasTurn } from './probe-turns.ts';

const worker = { state: 'alive', instance: 'a', sent: { size: 1_000 } };

test.each([
  ['a lasting call among 1,000', {}, 1],
  ['a lasting call among 100', { worker: { ...worker, sent: { size: 100 } } }, 10],
  ['a new call', { sentAt: 60_000 }, 10],
  ['a call of a process that has ended', { instance: 'b' }, 10],
  ['a call of a silent worker', { worker: { ...worker, state: 'silent' } }, 10],
])('%s (%j) is named in %i of ten probes', (_, fields, count) => {
  const call = { worker, number: 7, instance: 'a', sentAt: 0, ...fields };
  const turns = Array.from({ length: 10 }, (_, second) => hasTurn(call, 60_000 + 1_000 * second));
  expect(turns.filter(Boolean)).toHaveLength(count);
});
