/** The rules of `docs/reference/permissions.md`, one row for each reason of a refusal. */
import { expect, test } from 'vitest';
import type { Checked } from '../../protocol/errors.ts';
import {
  type Access,
  agentAccess,
  hasRight,
  noAccess,
  operatorAccess,
  readRights,
  rightNames,
} from './access.ts';
import { authorize, authorizeJoin, mayRole, type Role, roles, type SpaceRole } from './authorize.ts';
import { mayGuestAddress, maySeeAgent } from './guests.ts';
import { type Operation, operations } from './operations.ts';

const limits = { folders: ['folder'], agents: ['helper'], tools: [] };
const asker: Access = { name: 'asker', may: ['ask'] };
const tokens = {
  none: noAccess,
  asker,
  watcher: { name: 'watcher', may: ['watch'] },
  agent: agentAccess,
  operator: operatorAccess,
  guest: { ...asker, limits },
  skills: { ...asker, skills: ['chat'] },
} satisfies Record<string, Access>;

const codeOf = (checked: Checked<unknown>) => (checked.ok ? 'ok' : checked.refusal.code);
const forAnyToken = Object.entries(operations).find(([, { right }]) => right === 'any token')![0];

test.each<[keyof typeof tokens, string, string]>([
  ['none', 'GET /livez', 'ok'],
  ['none', 'GET /agents', 'AMP-1212'],
  ['none', forAnyToken, 'AMP-1212'],
  ['watcher', forAnyToken, 'ok'],
  ['operator', 'say welcome', 'AMP-1005'],
  ['guest', 'GET /agents', 'ok'],
  ['guest', 'GET /events', 'AMP-1212'],
  ['skills', 'POST /skills/:name', 'ok'],
  ['skills', 'GET /agents', 'AMP-1212'],
  ['asker', 'say scope', 'AMP-1404'],
  ['asker', 'say claim', 'ok'],
])('the token "%s" gets for %s: %s', (token, operation, code) => {
  expect(codeOf(authorize(tokens[token], operation))).toBe(code);
});

test.each<[SpaceRole, string]>([
  ['stranger', 'ok AMP-1401 AMP-1404'],
  ['member', 'ok ok AMP-1404'],
  ['owner', 'ok ok ok'],
])('a %s of a space gets for anybody’s, a member’s and an owner’s operation: %s', (role, codes) => {
  const checks = ['say ping', 'say claim', 'say scope'].map((name) =>
    authorize(operatorAccess, name, () => role),
  );
  expect(checks.map(codeOf).join(' ')).toBe(codes);
});

test.each([
  ['hear gossip', 'filter.topic', '"gossip" is not one of messages, events, graph, document.'],
  ['query secrets', 'what', 'agents, machines'],
  ['say hello', 'type', 'invite'],
])('the refusal of the unknown "%s" names the field %s, and the known values', (operation, path, text) => {
  const refusal = { code: 'AMP-1005', path, message: expect.stringContaining(text) };
  expect(authorize(operatorAccess, operation)).toMatchObject({ refusal });
});

test.each<[keyof typeof tokens, string, boolean | undefined, string]>([
  ['asker', 'ada', undefined, 'ok'],
  ['asker', 'ada', true, 'AMP-1212'],
  ['agent', 'ada', true, 'ok'],
  ['watcher', 'ada', false, 'AMP-1212'],
  ['agent', 'operator', false, 'AMP-1212'],
  ['operator', 'operator', true, 'ok'],
])('the token "%s" joins as %s, with offers %s: %s', (token, name, offers, code) => {
  expect(codeOf(authorizeJoin(tokens[token], name, offers))).toBe(code);
});

test.each<[Operation, string]>([
  ['say bid', 'agent member owner operator'],
  ['say claim', 'member owner'],
  ['GET /mail', 'operator'],
])('%s is for these columns of the table: %s', (operation, allowed) => {
  expect((Object.keys(roles) as Role[]).filter((role) => mayRole(role, operation)).join(' ')).toBe(allowed);
});

test('a token has each of its permissions, and those that they include', () => {
  const access: Access = { name: 'both', may: readRights(['watch', 'fly', 'join']) };
  expect(access.may).toEqual(['join', 'watch']);
  expect(rightNames.filter((right) => hasRight(access, right))).toEqual(['ask', 'join', 'watch']);
});

test('a guest sees only the folders and agents of its token', () => {
  expect(['folder', 'helper', 'other'].map((did) => maySeeAgent(limits, did))).toEqual([true, true, false]);
  expect(maySeeAgent(undefined, 'other')).toBe(true);
});

test.each([
  [{ type: 'question', to: 'folder' }, true],
  [{ type: 'question', to: 'helper' }, false],
  [{ type: 'invite', to: 'helper' }, true],
  [{ type: 'invite', to: 'folder' }, false],
  [{ type: 'invite', to: 'own' }, true],
  [{ type: 'invite', to: 'other', space: 'job' }, false],
  [{ type: 'invite', to: 'helper', space: 'commons' }, false],
  [{ type: 'broadcast', space: 'job' }, true],
  [{ type: 'broadcast' }, false],
])('a guest may send %j: %s', (message, isAllowed) => {
  expect(mayGuestAddress(limits, 'own', message)).toBe(isAllowed);
});
