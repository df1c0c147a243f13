import { expect, test } from 'vitest';
import { accessActions, decide, type Resource } from './decide.ts';
import { type DailyUsage, Gate } from './gate.ts';
import type { Identity } from './identity.ts';
import { attachPartRule, splitPartToken } from './part-token.ts';

const office: Identity = { agent: 'a', signer: 'office', node: 'office', groups: [] };
const erik: Identity = { ...office, signer: 'token', person: 'erik', groups: ['finance'] };
const bob: Identity = { ...office, signer: 'laptop', node: 'laptop', person: 'bob', machineOwner: 'bob' };
const guest: Identity = { ...erik, limits: { folders: ['f'], agents: [], tools: [] } };
const open: Resource = { kind: 'queue', name: 'pay' };
const restricted: Resource = { ...open, audience: ['finance'] };

test.each<[Identity, Resource, string]>([
  [office, restricted, 'trusted-machine trusted-machine trusted-machine trusted-machine'],
  [
    office,
    { ...restricted, kind: 'agent' },
    '-not-in-audience trusted-machine trusted-machine trusted-machine',
  ],
  [erik, restricted, 'audience -reserved-name -not-trusted -not-trusted'],
  [{ ...erik, actsForOthers: true }, restricted, '-acts-for-others -reserved-name -not-trusted -not-trusted'],
  [{ ...erik, signer: undefined }, restricted, '-not-in-audience -reserved-name -not-trusted -not-trusted'],
  [erik, open, 'open open -not-trusted open'],
  [erik, { ...open, daily: 1 }, 'open open -not-trusted -not-trusted'],
  [bob, open, 'open open -personal-machine -personal-machine'],
  [bob, { ...open, isReserved: true }, 'open -reserved-name -personal-machine -personal-machine'],
  [bob, { ...restricted, owner: bob }, 'owner owner -personal-machine owner'],
  [guest, restricted, '-guest -guest -guest -guest'],
  [guest, { ...restricted, kind: 'folder', did: 'f' }, 'audience -guest -guest -guest'],
])('row %# names the rules for use, serve, store and administer', (who, resource, rules) => {
  const decisions = accessActions.map((action) => decide(who, action, resource));
  expect(decisions.map(({ isAllowed, rule }) => (isAllowed ? rule : `-${rule}`)).join(' ')).toBe(rules);
});

test('a daily budget counts for each person and day, and a new key does not renew it', () => {
  const saved: DailyUsage[] = [];
  const gate = new Gate({ load: () => saved.at(-1), save: (usage) => saved.push(usage) });
  const pass = (who: Identity, atMs = 0, count = 1) =>
    gate.pass(who, { ...open, daily: 2 }, atMs, count).isAllowed;

  expect([pass(bob, 0, 3), pass(bob, 0, 0), pass(bob), pass(bob), pass(bob, 0, 0)]).toEqual([
    false,
    true,
    true,
    true,
    false,
  ]);
  expect(pass({ ...bob, signer: 'new', person: undefined })).toBe(false);
  expect([pass(erik), pass(bob, 86_400_000)]).toEqual([true, true]);
});

test('a token carries its rule, and an empty audience is refused instead of being open', () => {
  const rule = { audience: ['a@b.org', 'it'], daily: 3 };
  expect(splitPartToken(attachPartRule('t', { with: rule.audience, daily: 3 }))).toEqual({
    token: 't',
    rule,
  });
  expect(attachPartRule('t', {})).toBe('t');
  expect(() => attachPartRule('t', { with: [] })).toThrow(expect.objectContaining({ code: 'AMP-1502' }));
});
