import { expect, test } from 'vitest';
import type { Did } from '../brand.ts';
import { outliveAccount, readAccount, toAccountAddress, toLimitedId, writeAccount } from './thinking.ts';

const requester = 'did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK' as Did;
const outer = { requester, id: '01900000-0000-7000-8000-aaaaaaaaaaaa' };
const inner = { requester, id: '01900000-0000-7000-8000-bbbbbbbbbbbb' };

test.each([
  {},
  { isLimited: true, isLastTry: false },
  { isLimited: false, isLastTry: true },
  { isLimited: false, isLastTry: false, heir: 'bill' },
  { isLimited: true, isLastTry: true, heir: 'ann' },
])('an account keeps the terms %j in a tracestate', (terms) => {
  expect(readAccount(writeAccount({ ...outer, ...terms }))).toEqual({ ...outer, ...terms });
});

test.each([undefined, 7, 'vendor=1', 'ampmesh=a@nobody', `ampmesh=@${requester}`])(
  '%j names no account',
  (state) => {
    expect(readAccount(state)).toBeUndefined();
  },
);

test('an inner account replaces the outer one and its terms, before the entries of others', () => {
  const state = writeAccount({ ...outer, isLimited: true }, 'a=1, b=2');
  expect(writeAccount(inner, state)).toBe(`ampmesh=${inner.id}@${requester},a=1,b=2`);
});

test('the terms that release 0.10.0 passes on do not apply to its own account', () => {
  const state = writeAccount({ ...outer, isLimited: true }).replace(outer.id, inner.id);
  expect(readAccount(state)).toEqual(inner);
});

test('a tracestate keeps at most 32 entries and 512 characters', () => {
  const many = Array.from({ length: 32 }, (_, at) => `v${at}=1`).join();
  expect(writeAccount(outer, many).split(',')).toHaveLength(32);

  const own = writeAccount(outer);
  const longest = 'a='.padEnd(511 - own.length, 'x');
  expect(writeAccount(outer, longest)).toHaveLength(512);
  expect(writeAccount(outer, `${longest}x`)).toBe(own);
});

test('an id alone shows whether its account has a budget', () => {
  const id = toLimitedId(outer.id);

  expect(id).toHaveLength(outer.id.length);
  expect(toAccountAddress(requester, id).isLimited).toBe(true);
  expect(toAccountAddress(requester, outer.id).isLimited).toBe(false);
});

test('a call that outlives its caller keeps everything but the budget', () => {
  const account = { ...outer, isLastTry: true, heir: 'ann' };

  expect(outliveAccount(writeAccount({ ...account, isLimited: true }, 'a=1'))).toBe(
    writeAccount(account, 'a=1'),
  );
  expect(outliveAccount('a=1')).toBe('a=1');
});
