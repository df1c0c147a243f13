/** The limits under "Large votes" in `docs/reference/limits.md`. */
import { expect, test } from 'vitest';
import { fitsProposal, whyQuestionTooLong } from '../../../node/runtime/decisions/vote-size.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { partial } from '../../harness/partial.ts';

function check(rule: string, voterCount: number, questionLength: number, options = ['yes', 'no']) {
  const question = 'q'.repeat(questionLength);
  const voters = Array(voterCount).fill({ did: standInDid(1), key: standInDid(2), weight: 1 });
  const opening = { rule, decision: { question, options, voters } };
  return whyQuestionTooLong({ question, record: opening }, partial(opening));
}

const longOptions = ['a'.repeat(256), 'b'.repeat(256)];

test('the longest question fits a small BFT vote, and a large vote of another rule', () => {
  expect(check('byzantine', 4, 65_536, longOptions)).toBeUndefined();
  expect(check('majority', 256, 65_536, longOptions)).toBeUndefined();
});

test.for([
  ['the ballots of many voters', 'byzantine', 200, 65_536],
  ['its second copy in the opening', 'majority', 4, 140_000],
] as const)(
  'a question that leaves no room for %s is refused with the length that fits',
  ([, rule, voterCount, length]) => {
    const refusal = check(rule, voterCount, length, longOptions);
    expect(refusal).toMatchObject({ code: 'AMP-1002', path: 'question' });

    const stated = Math.min(...refusal!.message.match(/\d{4,}/g)!.map(Number));
    expect(check(rule, voterCount, stated, longOptions)).toBeUndefined();
    expect(check(rule, voterCount, stated + 1, longOptions)).toBeDefined();
  },
);

test('the options are refused if no question would fit, unless one of them is short', () => {
  const escaped = ['"'.repeat(256), '\n'.repeat(256)];

  expect(check('byzantine', 256, 10, escaped)).toMatchObject({ code: 'AMP-1002', path: 'options' });
  expect(check('byzantine', 256, 10, [...escaped, 'no'])).toBeUndefined();
});

test('a proposal takes a count of up to 196,608 characters', () => {
  const opinions = Array(3).fill('o'.repeat(60_000));
  const room = 196_608 - JSON.stringify({ opinions, question: '' }).length;

  expect(fitsProposal(partial({ opinions, question: 'q'.repeat(room) }))).toBe(true);
  expect(fitsProposal(partial({ opinions, question: 'q'.repeat(room + 1) }))).toBe(false);
});

test('a short count with too many items fits no proposal', () => {
  expect(fitsProposal(partial({ ballots: Array(90_000).fill(0) }))).toBe(false);
});
