import { expect, test } from 'vitest';
import type { Identity } from '../../../../protocol/privacy/index.ts';
import { chooseScope } from './find-scope.ts';

const identify = (fields: Partial<Identity>): Identity => ({ agent: 'asker', groups: [], ...fields });
const owner = identify({ signer: 'office', node: 'office', person: 'eve' });

test.for<[string, Partial<Identity>, string | undefined]>([
  ['the owner', { signer: 'token', person: 'eve' }, 'all'],
  ['a trusted machine', { signer: 'lab', node: 'lab' }, 'all'],
  ['a person', { signer: 'token', node: 'office', person: 'ada' }, 'person:ada'],
  ['a person’s trusted machine', { signer: 'lab', node: 'lab', person: 'ada' }, 'person:ada'],
  ['a token', { signer: 'token', node: 'office' }, 'token'],
  ['an agent that works for others', { signer: 'office', node: 'office', actsForOthers: true }, undefined],
  ['an unknown requester', {}, undefined],
])('the memory of %s', ([, requester, expected]) => {
  expect(chooseScope(identify(requester), owner)).toBe(expected);
});
