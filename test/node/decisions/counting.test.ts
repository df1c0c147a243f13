/** The edges of each counting rule, and the reasons for an undecided vote. */
import { expect, test } from 'vitest';
import { haveTooFewJoined } from '../../../client/decisions/absent-voters.ts';
import { listBallots } from '../../../client/decisions/index.ts';
import { describeOutcome } from '../../../node/runtime/decisions/describe-outcome.ts';
import { electLeader, listCertifiedVoters, planTier, tally } from '../../../protocol/decisions/index.ts';
import { isTallySettled } from '../../../protocol/decisions/settled.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { partial } from '../../harness/partial.ts';
import { type Method, readBallots } from './paper-ballots.ts';

function count(text: string, method?: Method) {
  const { electorate, ballots } = readBallots(text, method);
  return { decision: electorate, ballots, outcome: tally(electorate, ballots) };
}

test.for<[Method, string, string]>([
  ['majority', 'a b ? ?', 'too-few-ballots'],
  ['majority', 'a a - - -', 'missed'],
  ['majority', '- - -', 'missed'],
  ['majority', 'a b - - -', 'a,b'],
  ['weighted', 'a*2 b b', 'a,b'],
  ['weighted', 'a a ?*2', 'too-few-ballots'],
  ['weighted', 'a*2 b*2 ? ? ?', 'a,b'],
  ['supermajority', 'a*9 b b', 'b'],
  ['unanimity', 'a b', 'missed'],
  ['unanimity', 'a a -', 'missed'],
  ['approval', 'a a - -', 'too-few-ballots'],
  ['approval', 'a a b - -', 'a'],
  ['approval', 'a*3 b b', 'a'],
  ['approval', 'a a ?*2', 'too-few-ballots'],
  ['approval', 'a*3 ? ?', 'a'],
  ['ranked', 'ab*3 ba ba', 'a'],
  ['ranked', 'abc bca cab', 'a,b,c'],
  ['ranked', 'abc cab', 'a,c'],
  ['ranked', 'abc*4 bca*3 cab*2', 'a'],
])('under %s, the ballots %s give %s', ([method, text, expected]) => {
  const { option, options, reason } = fieldsOf(count(text, method).outcome);
  expect(String(option ?? options ?? reason)).toBe(expected);
});

test('only the first ballot of a listed voter counts', () => {
  const { electorate, ballots } = readBallots('a');
  const more = ['0', 'stranger'].map((voter) => ({ voter, choice: ['b'] }));
  expect(tally(electorate, [...ballots, ...more])).toEqual({ type: 'decided', option: 'a' });
});

test.for<[Method, string, boolean]>([
  ['majority', 'a b', true],
  ['majority', 'a b ?', false],
  ['majority', 'a a ?', true],
  ['majority', 'a a - - - ?', true],
  ['majority', '- - - ? ?', false],
  ['majority', 'a - - - ? ?', false],
  ['weighted', 'a*2 -*9 ?*2 ?*2', false],
  ['weighted', 'a*5 -*9 ?*2 ?*2', true],
  ['unanimity', 'a b ?', true],
  ['approval', 'a a b ?', false],
  ['approval', 'a - - - ?', true],
  ['ranked', 'ab ab ?', true],
  ['ranked', 'abc*40 bca*30 cab*20 ?', false],
])('under %s, the ballots %s are settled: %s', ([method, text, expected]) => {
  const { electorate, ballots, missing } = readBallots(text, method);
  expect(isTallySettled(electorate, ballots, missing)).toBe(expected);
});

test.for<[string, string[], string]>([
  ['the most weight', ['2', '1', '1'], '2'],
  ['nominations, of which those for strangers are void', ['stranger', '1'], '1'],
  ['the lowest hash, if nobody is nominated', [], '0'],
])('the leader is the voter with %s', ([, nominees, expected]) => {
  const ballots = nominees.map((leader, at) => ({ voter: `${at}`, leader }));
  expect(
    electLeader({ hash: (bytes) => bytes }, partial(count('a*3 a a').decision), '', partial(ballots)),
  ).toBe(expected);
});

test.for<[string, string[], { roster?: object; tieBreak?: false }, string | undefined]>([
  ['a a ?', ['2'], {}, undefined],
  ['a a b ?', ['3'], {}, 'too-few-joined'],
  ['a a b ?', [], {}, 'missed'],
  ['a a b -', ['3'], {}, 'missed'],
  ['a - - ?', ['3'], {}, 'missed'],
  ['a b', [], {}, 'tied'],
  ['a b ?', ['2'], {}, 'too-few-joined'],
  ['a b ?', ['2'], { tieBreak: false }, 'tied'],
  ['a b ?', ['2'], { roster: { record: {} } }, 'tied'],
])(
  'the ballots %s with the unreached voters %j and %j have the reason %s',
  ([text, unreached, { roster, tieBreak }, expected]) => {
    const file = count(text);
    const opened = {
      roster,
      decision: { ...file.decision, tieBreak },
      terms: {},
      opening: { attachments: [] },
    };
    expect(describeOutcome(partial(opened), partial({ file, count: file }), unreached).reason).toBe(expected);
  },
);

test('a vote is not held if half of the weight is absent', () => {
  const attendance = { joined: ['a', 'b'], absent: ['c'] };
  expect([1, 2].map((c) => haveTooFewJoined(partial({ weights: { c } }), partial(attendance)))).toEqual([
    false,
    true,
  ]);
});

test("a certificate shows each voter's choice, and proves a voter that signs with its own key", () => {
  const { ballots } = readBallots('ba -');
  const voters = ['0', '1', '2'].map((did) => ({ did, key: '0' }));
  const listed = listCertifiedVoters(partial({ decision: { voters }, ballots }), []);

  expect(listed.map(({ choice, isProven }) => [choice, isProven])).toEqual([
    [['b', 'a'], true],
    [[], false],
    [undefined, false],
  ]);
  expect(listBallots({ ballots, equivocations: [ballots] })).toEqual([
    { voter: '0', choice: 'b' },
    { voter: '1' },
  ]);
});

test('a tactical vote that reaches two thirds needs no debate', () => {
  const outcome = { type: 'decided', option: 'a' } as const;
  expect(planTier('tactical', [])).toMatchObject({ rule: { numerator: 2, denominator: 3 } });
  expect(planTier('tactical', [{ type: 'ballot-closed', rule: 'supermajority', outcome }])).toEqual({
    type: 'finish',
    outcome,
  });
});
