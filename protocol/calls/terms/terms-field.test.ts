import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readTraceContext } from '../trace-context.ts';
import { outliveAccount, toAccountAddress, toLimitedId } from './account.ts';
import { parseChain } from './chain.ts';
import { didOfUser } from './origin.ts';
import type { RequestTerms } from './request-terms.ts';
import { readTerms, writeTerms } from './terms-field.ts';

const did = didOfUser('sender');
const sender = { from: did, name: 'planner' };
const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
const id = '019b76da-bf82-7d62-8c92-8b899ddddc4a';

const flags = { isLimited: true, isAwaited: false, isOfReply: true, isLastTry: true };
const account = { requester: did, id, ...flags, heir: did };
const pass = { user: 'u'.repeat(64), signer: did, expiresAt: Date.UTC(2050, 0), sig: 's'.repeat(86) };
const takes = { takesEvents: true, takesQuestions: true, isLasting: true, readsStored: true };
const listener = { id: 'i'.repeat(12), did, ...takes, run: 'r'.repeat(8), call: 'c'.repeat(8) };
const longest: RequestTerms = {
  account,
  origin: { pass, listener },
  chain: parseChain(`0123456789abcdef/999999999${`/${'n'.repeat(24)}`.repeat(6)}`),
  consent: true,
  requestId: 'f'.repeat(32),
};

const ownEntries = writeTerms(longest, did, 'text').tracestate!.split(',');
const entry = fc.oneof(
  fc.constantFrom(...ownEntries, 'ampmesh-chain=0123456789abcdef/1', `ampmesh-show=${did.slice(-5)}`),
  fc.string({ maxLength: 256, size: 'max' }).map((value) => `vendor=${value}`),
  fc.string(),
);
const header = fc.array(entry, { maxLength: 40 }).map((entries) => entries.join());

test('no header sets, changes or displaces a term', async () => {
  const property = fc.property(
    header,
    fc.constantFrom<RequestTerms>({}, { account }, longest),
    fc.constantFrom('typed', 'both'),
    (given, terms, form) => {
      const { tracestate } = readTraceContext({ traceparent, tracestate: given });
      const carried = writeTerms({ ...terms, tracestate }, did, form);

      expect(carried.tracestate?.length ?? 0).toBeLessThanOrEqual(512);
      expect({ ...readTerms(carried, sender), tracestate: undefined }).toEqual(terms);
      if (form === 'typed') expect(readTerms(carried, sender).tracestate).toBe(tracestate);
    },
  );
  await fc.assert(property, { seed: 1 });
});

test('the text form holds the longest account, user and listener, and other vendors yield', () => {
  const terms = { account, origin: { pass, listener } };
  const carried = writeTerms({ ...terms, tracestate: `vendor=${'v'.repeat(200)}` }, did, 'text');

  expect(carried.terms).toBeUndefined();
  expect(readTerms(carried, sender)).toEqual(terms);
});

test('the text form keeps at most 32 entries and 512 characters', () => {
  const write = (tracestate?: string) => writeTerms({ account, tracestate }, did, 'text').tracestate!;
  const many = Array.from({ length: 32 }, (_, at) => `v${at}=1`).join();
  const filling = 'a='.padEnd(511 - write().length, 'x');

  expect(write(many).split(',')).toHaveLength(32);
  expect(write(filling)).toHaveLength(512);
  expect(write(`${filling}x`)).toBe(write());
});

test('an id alone shows whether its account has a budget', () => {
  expect(toLimitedId(id)).toHaveLength(id.length);
  expect(toAccountAddress(did, toLimitedId(id)).isLimited).toBe(true);
  expect(toAccountAddress(did, id).isLimited).toBe(false);
});

test('a call that outlives its caller keeps everything but the budget', () => {
  expect(outliveAccount(account, false)).toEqual({ ...account, isLimited: false, isOfReply: undefined });
  expect(outliveAccount(account, true)).toEqual({
    ...account,
    isLimited: false,
    isOfReply: undefined,
    isAwaited: true,
  });
  expect(outliveAccount({ ...account, heir: undefined }, true)?.isAwaited).toBe(false);
});
