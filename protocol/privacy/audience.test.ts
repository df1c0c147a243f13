import { expect, test } from 'vitest';
import {
  type AudienceRule,
  coversRule,
  findHostedFault,
  findReaderFault,
  isInAudience,
  isSamePerson,
  isTrustedMachine,
  readAudienceTags,
  toAudienceTags,
  unadmittedHosted,
  unlistedReader,
} from './audience.ts';
import type { Identity } from './identity.ts';

const office: Identity = { agent: 'a', signer: 'office', node: 'office', groups: [] };
const erik: Identity = { ...office, signer: 'token', person: 'erik', groups: ['finance'] };
const parties = { owner: { signer: 'owner' }, requester: { signer: 'other', person: 'rita' } };
const team = { audience: ['finance'], admitsTeam: true };
const forbidden = 'uses a hosted model, which the folder forbids';

test.each([
  [undefined, true],
  [['a'], true],
  [['token'], true],
  [['erik'], true],
  [['legal', 'finance'], true],
  [['office'], false],
  [[], false],
])('the audience %j has Erik: %s, but not without a credential', (audience, isIn) => {
  expect(isInAudience({ audience }, erik)).toBe(isIn);
  expect(isInAudience({ audience }, { ...erik, signer: undefined })).toBe(audience === undefined);
});

test.each<[string, AudienceRule, Identity, string | undefined]>([
  ['no credential', { readers: ['a'] }, { ...erik, signer: undefined }, 'has no valid credential'],
  ['the owner', {}, { ...office, signer: 'owner' }, undefined],
  ['the requester', {}, { ...erik, person: 'rita' }, undefined],
  ['a listed reader', { readers: ['finance'] }, erik, undefined],
  ['the audience, without the team', { audience: ['finance'] }, erik, unlistedReader],
  ['the audience', team, erik, undefined],
  ['the audience on its own machine', team, { ...erik, machineOwner: 'erik' }, undefined],
  ['the audience on another’s machine', team, { ...erik, machineOwner: 'bob' }, unlistedReader],
  ['a guest', team, { ...erik, limits: { folders: [], agents: [], tools: [] } }, unlistedReader],
  ['a trusted machine', team, office, undefined],
  ['an outsider’s trusted machine', team, { ...office, person: 'bob' }, unlistedReader],
  ['an outsider’s token', team, { ...office, signer: 'token' }, unlistedReader],
  ['a local model, if hosted ones are forbidden', { ...team, allowsHosted: false }, erik, undefined],
  ['a local outsider, if hosted ones are forbidden', { allowsHosted: false }, erik, unlistedReader],
])('a reader with %s may read, or gets its reason', (_, rule, reader, fault) => {
  expect(findReaderFault(rule, parties, reader)).toBe(fault);
});

test.each<[AudienceRule, string]>([
  [team, unadmittedHosted],
  [{ allowsHosted: false }, forbidden],
  [{ allowsHosted: true }, unlistedReader],
])('under the rule %j, a hosted reader %s', (rule, fault) => {
  expect(findReaderFault(rule, parties, { ...erik, isHosted: true })).toBe(fault);
});

test.each<[AudienceRule, boolean, string | undefined]>([
  [{}, false, undefined],
  [team, false, unadmittedHosted],
  [team, true, undefined],
  [{ ...team, allowsHosted: true }, false, undefined],
  [{ ...team, readers: ['erik'] }, false, undefined],
  [{ readers: ['erik'], allowsHosted: false }, true, forbidden],
])(
  'under the rule %j, a hosted model that is admitted (%s) has the fault: %s',
  (rule, mayUseHosted, fault) => {
    expect(findHostedFault(rule, { ...erik, mayUseHosted })).toBe(fault);
  },
);

test('only the built-in token of a machine that belongs to nobody is trusted', () => {
  const unsigned = { agent: 'a', groups: [] };
  const identities = [office, erik, { ...office, machineOwner: 'bob' }, unsigned];
  expect(identities.map(isTrustedMachine)).toEqual([true, false, false, false]);
});

test('two identities are one person by a signer or a name, and not by lacking both', () => {
  const others = [{ signer: 'token' }, { person: 'erik' }, { signer: 'x', person: 'y' }];
  expect(others.map((other) => isSamePerson(other, erik))).toEqual([true, true, false]);
  expect(isSamePerson({}, { agent: 'a', groups: [] })).toBe(false);
});

test.each<[AudienceRule, AudienceRule, boolean]>([
  [{ audience: undefined, allowsHosted: false }, {}, true],
  [{}, { audience: undefined }, false],
  [{}, { audience: ['a'] }, true],
  [{}, { audience: ['a', 'c'] }, false],
  [{ readers: ['r', 's'] }, { readers: ['r'] }, true],
  [{ readers: ['r'] }, { readers: ['r', 's'] }, false],
  [{}, { readers: ['r'] }, false],
  [{}, { admitsTeam: true }, false],
  [{ admitsTeam: true }, { admitsTeam: true }, true],
  [{ admitsTeam: true }, {}, false],
  [{ admitsTeam: true }, { admitsTeam: true, allowsHosted: true }, false],
  [{ admitsTeam: true }, { allowsHosted: false }, true],
  [{ admitsTeam: true, allowsHosted: true }, {}, true],
  [{ admitsTeam: true, allowsHosted: false }, { admitsTeam: true }, false],
])('for one audience, the rule %j covers %j: %s', (outer, inner, isCovered) => {
  const audience = ['a', 'b'];
  expect(coversRule({ audience, ...outer }, { audience, ...inner })).toBe(isCovered);
});

test('tags hold an audience of up to 28 names with up to 60 characters, or nothing of it', () => {
  const audience = Array.from({ length: 28 }, (_, at) => String(at).padEnd(60, 'x'));
  const tags = ['skill:pay', 'with:bob', ...toAudienceTags(audience)];

  expect(readAudienceTags(tags)).toEqual({ audience });
  expect(readAudienceTags(tags, 'with:')).toEqual({ audience: ['bob'] });
  expect(readAudienceTags(['skill:pay'])).toEqual({ audience: undefined });
  expect(toAudienceTags([...audience, 'more'])).toEqual([]);
  expect(toAudienceTags(['ada', 'x'.repeat(61)])).toEqual([]);
});
