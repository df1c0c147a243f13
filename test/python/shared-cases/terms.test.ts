/** `python/tests/test_terms.py` replays the same table. Release 0.13.0 has written its text forms. */
import { expect, test } from 'vitest';
import { type RequestTerms, readTerms, writeTerms } from '../../../protocol/calls/index.ts';
import cases from '../../../python/tests/shared_cases/terms.json' with { type: 'json' };

const sender = { from: cases.sender, name: 'desk' };
const by = cases.sender.slice(-8);
const sortEntries = (tracestate = '') => tracestate.split(',').sort();

/** The terms as the table writes them, where an account has all of its flags. */
function describe(terms: RequestTerms): unknown {
  const { by: _by, account, ...rest } = writeTerms(terms, cases.sender, 'typed').terms ?? {};
  const flags = { isLimited: false, isAwaited: false, isOfReply: false, isLastTry: false };
  const all = { ...rest, ...(account && { account: { ...flags, ...account } }) };
  return Object.keys(all).length === 0 ? null : all;
}

test.for(cases.written)('$name travels in both forms', ({ terms, text }) => {
  const typed = readTerms({ terms: { by, ...terms } }, sender);

  expect(describe(typed)).toEqual(terms);
  expect(describe(readTerms({ tracestate: text }, sender))).toEqual(terms);
  expect(sortEntries(writeTerms(typed, cases.sender, 'text').tracestate)).toEqual(sortEntries(text));
});

test.for(cases.read)('$name', ({ carried, terms }) => {
  expect(describe(readTerms(carried, sender))).toEqual(terms);
});
