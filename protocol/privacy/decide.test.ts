import { expect, test, vi } from 'vitest';
import { searchSkill } from '../own-marks.ts';
import { accessActions, decide, type Resource } from './decide.ts';
import { type DailyUsage, Gate } from './gate.ts';
import type { Identity } from './identity.ts';
import { attachPartRule, splitPartToken } from './part-token.ts';

const office: Identity = { agent: 'a', signer: 'office', node: 'office', groups: [] };
const erik: Identity = { ...office, signer: 'token', person: 'erik', groups: ['finance'] };
const bob: Identity = { ...office, signer: 'laptop', node: 'laptop', person: 'bob', machineOwner: 'bob' };
const guest: Identity = { ...erik, limits: { folders: ['f'], agents: [], tools: [] } };
const guestOfAgent: Identity = { ...erik, limits: { folders: [], agents: ['h'], tools: [] } };
const server: Identity = { ...office, isServeOnly: true };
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
  [guest, { ...open, kind: 'folder', did: 'g' }, '-guest -guest -guest -guest'],
  [guest, { ...open, kind: 'agent', did: 'f' }, '-guest -guest -guest -guest'],
  [guestOfAgent, { ...open, kind: 'agent', did: 'h' }, 'open -guest -guest -guest'],
  [guestOfAgent, { ...open, kind: 'skill', did: 'h' }, '-guest -guest -guest -guest'],
  [erik, { ...open, kind: 'agent' }, 'open open -not-trusted -not-trusted'],
  [erik, { ...restricted, owner: bob }, 'audience -reserved-name -not-trusted -not-trusted'],
  [server, open, '-serve-only -serve-only -serve-only -serve-only'],
  [server, { ...open, kind: 'directory' }, 'open -serve-only -serve-only -serve-only'],
  [server, { ...open, kind: 'question' }, 'open -serve-only -serve-only -serve-only'],
  [server, { ...open, kind: 'folder' }, '-serve-only owner -serve-only -serve-only'],
  [server, { kind: 'skill', name: searchSkill }, '-serve-only owner -serve-only -serve-only'],
  [server, { kind: 'skill', name: 'amp-source-logs' }, '-serve-only owner -serve-only -serve-only'],
  [server, { kind: 'skill', name: 'pay' }, '-serve-only -serve-only -serve-only -serve-only'],
  [server, { kind: 'queue', name: searchSkill }, '-serve-only -serve-only -serve-only -serve-only'],
])('row %# names the rules for use, serve, store and administer', (who, resource, rules) => {
  const decisions = accessActions.map((action) => decide(who, action, resource));
  expect(decisions.map(({ isAllowed, rule }) => (isAllowed ? rule : `-${rule}`)).join(' ')).toBe(rules);
});

const folder: Resource = { kind: 'folder', name: 'pay', audience: ['legal'], owner: bob };
const question: Resource = { ...folder, kind: 'question', audience: ['finance'] };

test.each<[string, Identity, Resource, string]>([
  ['a folder’s owner', bob, folder, '-not-in-audience'],
  ['a folder’s owner, with the team', bob, { ...folder, admitsTeam: true }, 'owner'],
  ['another person, with the team', erik, { ...folder, admitsTeam: true }, '-not-in-audience'],
  ['a question’s requester', bob, question, 'owner'],
  ['its audience', { ...erik, actsForOthers: true }, question, 'audience'],
  ['its audience on another’s machine', { ...erik, machineOwner: 'cy' }, question, '-not-in-audience'],
  ['a trusted machine', office, question, 'trusted-machine'],
  ['an outsider’s trusted machine', { ...office, person: 'cy' }, question, '-not-in-audience'],
  ['an outsider’s token', { ...office, signer: 'token' }, question, '-not-in-audience'],
])('the use by %s has its rule', (_, who, resource, expected) => {
  const { isAllowed, rule } = decide(who, 'use', resource);
  expect(isAllowed ? rule : `-${rule}`).toBe(expected);
});

test('a gate charges neither a refused request, nor a question about the budget, nor an unlimited resource', () => {
  const save = vi.fn();
  const gate = new Gate({ load: () => undefined, save });

  expect(gate.pass(bob, { ...folder, daily: 2 }, 0).rule).toBe('not-in-audience');
  expect(gate.pass(bob, { ...open, daily: 2 }, 0, 0).isAllowed).toBe(true);
  expect(gate.pass(bob, open, 0).isAllowed).toBe(true);
  expect(save).not.toHaveBeenCalled();

  gate.pass(office, { ...open, daily: 2 }, 2 * 86_400_000 - 1);
  expect(save.mock.calls).toEqual([[{ day: 1, counts: { 'for office': 1 } }]]);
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
