import { expect, test } from 'vitest';
import type { Did, SpaceId } from '../../../protocol/brand.ts';
import type { Checked } from '../../../protocol/errors.ts';
import type { Draft } from '../../../protocol/messages.ts';
import { ownServeOnlyRefusal, privacyGuarantee } from '../../../protocol/privacy/index.ts';
import { type Access, agentAccess } from '../../permissions/index.ts';
import type { LocalAgent } from '../presence/index.ts';
import { PermissionService } from './permission-service.ts';

const asker: Access = { name: 'asker', may: ['ask'] };
const guest: Access = { ...asker, limits: { folders: [], agents: ['helper', 'old'], tools: [] } };
const toAgent = (did: string, access?: Access) => ({ did, link: { access } }) as LocalAgent;
const codeOf = (checked: Checked<unknown>) => (checked.ok ? 'ok' : checked.refusal.code);

/** The spaces `team` and `private` have one owner and one member. The owner has also formed `coalition`, which has none. */
function openService({ isServeOnly = false, isFull = false } = {}) {
  const exists = (space: string) => ['team', 'private'].includes(space);
  const work = (space: string, agent: string) => ({ kind: 'work', space, agent });
  const guarantees: Record<string, string[][]> = { helper: [[], [privacyGuarantee]], old: [[]] };

  return new PermissionService({
    core: {
      servers: { hasSelf: isServeOnly },
      store: { isFull },
      clock: { nowMs: () => 0 },
      privateSpaces: { covers: ({ space }: { space: string }) => space === 'private' },
      events: { since: () => [work('coalition', 'owner'), work('team', 'member')] },
    },
    spaces: {
      machine: {
        members: (space: string) => (exists(space) ? { owners: ['owner'] } : undefined),
        isMember: (space: string, did: string) => exists(space) && ['owner', 'member'].includes(did),
      },
    },
    capabilities: {
      index: {
        recordsOf: (did: string) => (guarantees[did] ?? []).map((own) => ({ body: { guarantees: own } })),
      },
    },
    presence: { local: new Map([['member', toAgent('member', asker)]]) },
    deciding: { made: { takesPart: (vote: string) => vote === 'own' } },
  } as never);
}

const judge = (agent: LocalAgent, message: object, node = {}) =>
  codeOf(openService(node).judge(agent, message as Draft, 100));

test.each([
  [{ type: 'claim', space: 'team' }, 'AMP-1401 ok ok'],
  [{ type: 'claim', space: 'commons' }, 'ok ok ok'],
  [{ type: 'claim' }, 'ok ok ok'],
  [{ type: 'claim', space: 'private' }, 'AMP-1401 AMP-1212 AMP-1212'],
  [{ type: 'deposit', space: 'private' }, 'AMP-1401 ok ok'],
  [{ type: 'sync', body: { space: 'team' } }, 'AMP-1401 ok ok'],
  [{ type: 'retract', space: 'team' }, 'AMP-1401 ok ok'],
  [{ type: 'retract', space: 'team', erase: true }, 'ok ok ok'],
  [{ type: 'moderate', space: 'team', erase: true }, 'AMP-1404 AMP-1404 ok'],
  [{ type: 'moderate', space: 'coalition', erase: true }, 'AMP-1404 AMP-1404 ok'],
  [{ type: 'moderate', space: 'coalition' }, 'AMP-1404 AMP-1404 AMP-1404'],
  [{ type: 'scope', space: 'coalition', erase: true }, 'AMP-1404 AMP-1404 AMP-1404'],
  [{ type: 'query', what: 'graph', filter: { space: 'team' } }, 'AMP-1401 ok ok'],
  [{ type: 'query', what: 'space', text: 'team' }, 'AMP-1401 ok ok'],
  [{ type: 'query', what: 'space' }, 'AMP-1401 AMP-1401 AMP-1401'],
  [{ type: 'query', what: 'quarantine', filter: { space: 'team' } }, 'AMP-1404 AMP-1404 ok'],
  [{ type: 'subscribe', filter: { topic: 'graph', space: 'team' } }, 'AMP-1401 ok ok'],
  [{ type: 'subscribe', filter: { topic: 'builds/*' } }, 'ok ok ok'],
  [{ type: 'subscribe', filter: {} }, 'ok ok ok'],
  [{ type: 'invite', to: 'old' }, 'ok ok ok'],
])('for %j, a stranger, a member and an owner get: %s', (message, codes) => {
  expect(['stranger', 'member', 'owner'].map((did) => judge(toAgent(did), message)).join(' ')).toBe(codes);
});

test('an agent has the permissions of its token, and the node has all for an agent that is away', () => {
  const agents = [toAgent('a', asker), toAgent('a'), { did: 'a' } as LocalAgent];
  expect(agents.map((agent) => judge(agent, { type: 'bid' }))).toEqual(['AMP-1212', 'ok', 'ok']);
  expect(agents.map((agent) => judge(agent, { type: 'approve' }))).toEqual(['AMP-1212', 'AMP-1212', 'ok']);
});

test.each([
  [{ type: 'invite', to: 'helper' }, 'ok'],
  [{ type: 'invite', to: 'guest' }, 'ok'],
  [{ type: 'invite', to: 'old' }, 'AMP-1212'],
  [{ type: 'question', to: 'helper' }, 'AMP-1212'],
  [{ type: 'broadcast' }, 'AMP-1212'],
  [{ type: 'broadcast', space: 'job' }, 'ok'],
  [{ type: 'ping' }, 'ok'],
])('for %j, a guest gets %s', (message, code) => {
  expect(judge(toAgent('guest', guest), message)).toBe(code);
});

test.each([
  [{ type: 'queue' }, true],
  [{ type: 'claim' }, true],
  [{ type: 'retract', space: 'commons' }, true],
  [{ type: 'deposit' }, true],
  [{ type: 'claim', space: 'team' }, false],
  [{ type: 'sense' }, false],
])('a serve-only node refuses %j: %s', (message, isRefused) => {
  expect(judge(toAgent('member'), message, { isServeOnly: true })).toBe(
    isRefused ? ownServeOnlyRefusal.code : 'ok',
  );
});

test('a node with a full disk takes only messages that it need not store', () => {
  const codes = ['claim', 'ping', 'call'].map((type) => judge(toAgent('a'), { type }, { isFull: true }));
  expect(codes).toEqual(['AMP-1301', 'ok', 'ok']);
});

test('a write counts against the daily quota', () => {
  const checked = openService().judge(toAgent('a', asker), { type: 'claim' } as never, 2 ** 30);
  expect(codeOf(checked)).toBe('AMP-1708');
});

test('an operation in a space needs the role that it names', () => {
  const service = openService();
  const mayInvite = (did: string) => service.may(toAgent(did), 'space invite', 'team' as SpaceId).ok;
  expect(['member', 'owner'].map(mayInvite)).toEqual([false, true]);
});

test('a viewer has its token’s permissions, its spaces and its votes', () => {
  const service = openService();
  const { access, isMember, takesPart } = service.viewer('member' as Did);

  expect([access, service.viewer('away' as Did).access]).toEqual([asker, agentAccess]);
  expect(['team', 'other'].map(isMember)).toEqual([true, false]);
  expect(['own', 'other'].map(takesPart!)).toEqual([true, false]);
});
