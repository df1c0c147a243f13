/** The times and conditions on which ballots close. */
import { expect, test } from 'vitest';
import { assumeTerms, writeTerms } from '../../../node/runtime/decisions/vote-terms.ts';
import {
  judgeClosing,
  type MissingVoter,
  type OpenVote,
  type Patience,
  planTieBreakMs,
} from '../../../protocol/decisions/index.ts';
import { partial } from '../../harness/partial.ts';
import { type Method, readBallots } from './paper-ballots.ts';

type Facts = Partial<OpenVote & MissingVoter & { method: Method }>;

function open(
  text: string,
  { method, state = 'alive', isReached = true, travelMs = 0, ...rest }: Facts,
): OpenVote {
  const { electorate, ballots, missing } = readBallots(text, method);
  return {
    electorate,
    ballots,
    missing: missing.map((did) => ({ did, state, isReached, travelMs })),
    machineOf: (voter) => voter,
    patience: 'timely',
    ballotsMin: 0,
    machinesMin: 0,
    absentWeight: 0,
    leftMs: 10_000,
    openMs: 20_000,
    slowestMs: 0,
    ...rest,
  };
}

test.for<[string, Facts, string]>([
  ['a b', { leftMs: -9_000 }, 'complete'],
  ['a b ?', { leftMs: -599, travelMs: 100 }, 'open'],
  ['a b ?', { leftMs: -600, travelMs: 100 }, 'deadline'],
  ['a b ?', { state: 'down' }, 'open'],
  ['a b ?', { isReached: false, state: 'suspect' }, 'open'],
  ['a b ?', { isReached: false, state: 'down', ballotsMin: 3 }, 'settled'],
  ['a a ?', { patience: 'all', state: 'down' }, 'open'],
  ['a a ?', { patience: 'all', isReached: false }, 'settled'],
  ['a a ?', { patience: 'live' }, 'open'],
  ['a a ?', { patience: 'live', state: 'suspect' }, 'settled'],
  ['a a ?', { openMs: 0, state: 'suspect' }, 'settled'],
  ['a a ?', { ballotsMin: 3 }, 'open'],
  ['a a ?', { ballotsMin: 2 }, 'settled'],
  ['a a ?', { machinesMin: 2 }, 'settled'],
  ['a a ?', { machinesMin: 3 }, 'open'],
  ['a a ?', { machinesMin: 4 }, 'settled'],
  ['a b ?', { machinesMin: 3, method: 'unanimity' }, 'settled'],
  ['a a a ?', { absentWeight: 1 }, 'settled'],
  ['a a a ?', { absentWeight: 2 }, 'open'],
  ['a*300 ?', { absentWeight: 298, method: 'weighted' }, 'settled'],
  ['a*300 ?', { absentWeight: 299, method: 'weighted' }, 'open'],
])('the ballots %s with %j are judged as %s', ([text, facts, expected]) => {
  expect(judgeClosing(open(text, facts)) ?? 'open').toBe(expected);
});

test.for<[Facts, number]>([
  [{}, 4_000],
  [{ slowestMs: 2_000 }, 6_000],
  [{ travelMs: 300 }, 4_300],
  [{ patience: 'none', slowestMs: 2_000 }, 3_000],
])('with %j, a settled vote closes after %i ms', ([facts, ms]) => {
  expect([ms - 1, ms].map((openMs) => judgeClosing(open('a a ?', { ...facts, openMs })))).toEqual([
    undefined,
    'settled',
  ]);
});

test('one distant, live voter keeps the ballots open', () => {
  const vote = open('a a a ? ?', { patience: 'live', state: 'suspect', leftMs: -500 });
  const missing = vote.missing.with(1, { did: '4', state: 'alive', isReached: true, travelMs: 1 });
  expect(judgeClosing({ ...vote, missing })).toBeUndefined();
});

test('voters that share a machine count once for `machinesMin`', () => {
  const machineOf = (voter: string) => (voter === '2' ? 'other' : 'shared');
  expect(judgeClosing(open('a a ?', { machinesMin: 2, machineOf }))).toBeUndefined();
});

test.for<[Patience, number, number]>([
  ['timely', 0, 10_000],
  ['timely', 5_000, 15_500],
  ['timely', 20_000, 30_500],
  ['live', 0, 30_500],
])(
  'in a %s vote of 30 s whose slowest ballot took %i ms, a tie-break gets %i ms',
  ([patience, slowestMs, expected]) => {
    expect(planTieBreakMs(open('a b', { patience, slowestMs }))).toBe(expected);
  },
);

test.for<[object, object, object]>([
  [{ closeEarly: { machinesMin: 2 } }, {}, { patience: 'timely', machinesMin: 2 }],
  [{ closeEarly: { waitForLive: true } }, {}, { patience: 'live' }],
  [{ rule: 'byzantine' }, {}, { patience: 'none' }],
  [{ extendsUntil: 1_001 }, {}, { extendsUntil: 1_001 }],
  [{ extendsUntil: 1_000 }, {}, {}],
  [{ tieBreak: undefined }, {}, { tieBreakEndsAt: 13_000 }],
  [{ space: undefined }, {}, { isDirect: true }],
  [{ keepSpace: true }, { invitedCount: 1, absentWeight: 1 }, {}],
])('the request %j with %j sets the terms %j', ([asked, facts, expected]) => {
  const terms = writeTerms(
    partial({ space: 's', deadlineAt: 1_000, tieBreak: true, ...asked }),
    partial(facts),
  );
  expect(terms).toEqual({ ballotsCloseAt: 1_000, patience: 'all', ...facts, ...expected });
});

test("an older node's BFT vote keeps its last 4 s for consensus, and at most 40 %", () => {
  expect(assumeTerms('byzantine', 1_000, 31_000)).toEqual({ ballotsCloseAt: 26_500, patience: 'none' });
  expect(assumeTerms('byzantine', 1_000, 6_000).ballotsCloseAt).toBe(3_500);
  expect(assumeTerms('majority', 1_000, 6_000)).toEqual({
    ballotsCloseAt: 6_000,
    patience: 'all',
    tieBreakEndsAt: 18_000,
  });
});
