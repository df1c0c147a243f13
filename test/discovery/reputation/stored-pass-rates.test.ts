/** A node keeps the pass rates of its requesters. */
import { expect, test } from 'vitest';
import { readPassRates, storePassRates } from '../../../node/runtime/messaging/stored-pass-rates.ts';
import { localAgent, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const ratesOf = (skill: string) => partial<Parameters<typeof storePassRates>[2]>({ skill, tallies: [{}] });
const withAccess = (access: object) => localAgent(1, 'ann', { link: { access } });

test('pass rates belong to a name, a token and a skill, and not to a key', () => {
  const { core, run } = openLoneCore();
  storePassRates(core, localAgent(1), ratesOf('draft'));
  run();

  expect(readPassRates(core, localAgent(2), 'draft')).toHaveLength(1);
  expect(readPassRates(core, localAgent(1), 'review')).toEqual([]);
  expect(readPassRates(core, localAgent(1, 'ben'), 'draft')).toEqual([]);
  expect(readPassRates(core, withAccess({ hash: 'h', name: 'team' }), 'draft')).toEqual([]);
});

test('a guest stores none', () => {
  const { core, run } = openLoneCore();
  const guest = withAccess({ limits: {} });
  storePassRates(core, guest, ratesOf('draft'));
  run();

  expect(readPassRates(core, guest, 'draft')).toEqual([]);
});

test('beyond 1,000 rows, the 100 that were written least recently go', () => {
  const { core, run } = openLoneCore();
  const requester = localAgent(1);
  for (const skill of [...Array(1_000).keys(), 0, 1_000]) {
    storePassRates(core, requester, ratesOf(String(skill)));
    run(1);
  }

  const isKept = (skill: number) => readPassRates(core, requester, String(skill)).length > 0;
  expect([0, 1, 100, 101, 1_000].filter(isKept)).toEqual([0, 101, 1_000]);
});
