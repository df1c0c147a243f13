import { expect, test } from 'vitest';
import { type Rollout, rollOut } from './roll-out.ts';

/** The hosts are letters. */
async function run({ upgraded = '', faulty = '', unreachable = '' }, init: Partial<Rollout> = {}) {
  const batches: string[] = [];
  const answers = await rollOut({
    installations: [...'abcdefghijkl'].map((host) => ({
      host,
      before: upgraded.includes(host) ? 'new' : 'old',
    })),
    release: 'new',
    wasReached: () => true,
    onProgress: () => undefined,
    async start(hosts) {
      batches.push(hosts.join(''));
      return hosts.map((host) => ({
        health: { host, parts: [], faults: (faulty + unreachable).includes(host) ? ['It fails.'] : [] },
        isReached: !unreachable.includes(host),
      }));
    },
    ...init,
  });
  return [batches.join(' '), answers.map(({ health }) => (health.isSkipped ? health.host : '')).join('')];
}

test('an upgrade takes a tenth at a time, and passes a host that is off', async () => {
  expect(await run({ unreachable: 'c' })).toEqual(['ab cd ef gh ij kl', '']);
});

test('a fault stops an upgrade, and repeating the command does not spread it', async () => {
  expect(await run({ faulty: 'c' })).toEqual(['ab cd', 'efghijkl']);
  expect(await run({ faulty: 'c', upgraded: 'abcd' })).toEqual(['abcd', 'efghijkl']);
  expect(await run({ faulty: 'c', upgraded: 'abcd' }, { batchSize: 12 })).toEqual(['abcdefghijkl', '']);
});

test('new hosts start together', async () => {
  expect(await run({ faulty: 'a' }, { wasReached: () => false })).toEqual(['abcdefghijkl', '']);
});
