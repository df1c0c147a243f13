/** The edges of the rules of BFT consensus. */
import { expect, test } from 'vitest';
import { checkCertificate } from '../../../protocol/consensus/certificate.ts';
import { isAmnesia, isDoubleProposal, isDoubleVote } from '../../../protocol/consensus/evidence.ts';
import { choosePrevote, undecidedLevel } from '../../../protocol/consensus/rules.ts';
import { dueAtMs, timeoutsForDelay } from '../../../protocol/consensus/timeouts.ts';
import { realEngine } from '../../../sim/consensus/engine.ts';
import { partial } from '../../harness/partial.ts';
import { Lone } from '../../protocol/consensus/harness/lone.ts';

test.for<[number, string, string]>([
  [4, '-', 'claimed'],
  [4, '--', 'witnessed'],
  [4, '---', 'conclusive'],
  [4, 'a--', 'witnessed'],
  [5, '---', 'witnessed'],
  [5, 'ab--', 'conclusive'],
  [5, 'aab-', 'witnessed'],
])('among %i members, undecided records with the locks %s are %s', ([length, locks, level]) => {
  const records = [...locks].map((lock) => ({ lockedValue: lock === '-' ? null : lock }));
  expect(undecidedLevel(partial({ faultMax: 1, members: { length } }), partial(records))).toBe(level);
});

test.for<[string, number, string | null, number]>([
  ['a', -1, 'a', 2],
  ['a', 0, 'a', 2],
  ['a', 3, 'a', 3],
  ['b', -1, null, -1],
  ['b', 1, null, -1],
  ['b', 2, 'b', 2],
])(
  'locked on a in round 2, a member answers %s from round %i with %s from round %i',
  ([proposed, round, value, validRound]) => {
    const prevote = choosePrevote(
      partial({ round: 2, value: 'a' }),
      partial({ value: proposed, validRound: round }),
      true,
    );
    expect(prevote).toEqual({ value, validRound });
  },
);

test('a member that restarts in a later round keeps the round of its lock, so a newer polka overrides it', () => {
  const before = new Lone(realEngine);
  before.lockOn('a', 0);
  before.endRound(0);
  before.endRound(1);

  const member = new Lone(realEngine, { memory: { type: 'restored', rows: before.rows() } });
  member.votes(3, 'prevote', 1, 'b');
  member.propose(2, 'b', 1);
  expect([before.saidValue('precommit', 0), member.saidValue('prevote', 2)]).toEqual(['a', 'b']);
});

const signed = { voter: 'ada', proposer: 'ada', type: 'precommit', round: 1, value: 'a', validRound: -1 };

test('amnesia is a later prevote for another value, without a polka since the lock', () => {
  const prevote = { ...signed, type: 'prevote', round: 2, value: 'b', validRound: 0 };
  const changes = [
    {},
    { voter: 'bo' },
    { type: 'precommit' },
    { round: 1 },
    { value: 'a' },
    { value: null },
    { validRound: 1 },
  ];
  expect(changes.filter((change) => isAmnesia(partial(signed), partial({ ...prevote, ...change })))).toEqual([
    {},
  ]);
  expect(
    [{ value: null }, { type: 'prevote' }].filter((change) =>
      isAmnesia(partial({ ...signed, ...change }), partial(prevote)),
    ),
  ).toEqual([]);
});

test.for<[object, boolean]>([
  [{}, false],
  [{ value: 'b' }, true],
  [{ validRound: 0 }, true],
  [{ value: 'b', round: 2 }, false],
  [{ value: 'b', voter: 'bo', proposer: 'bo' }, false],
])('a second vote or proposal with %j is an equivocation: %s', ([changes, expected]) => {
  expect(isDoubleVote(partial(signed), partial({ ...signed, ...changes }))).toBe(expected);
  expect(isDoubleProposal(partial(signed), partial({ ...signed, ...changes }))).toBe(expected);
});

test.for([1, 5])('the timeouts of round %i outlast a round trip, and the round before', (round) => {
  const timeouts = timeoutsForDelay(100);
  expect(dueAtMs(timeouts, 'propose', round, 0)).toBeGreaterThan(
    200 + dueAtMs(timeouts, 'precommit', round - 1, 0),
  );
  for (const step of ['prevote', 'precommit'] as const) {
    expect(dueAtMs(timeouts, step, round - 1, 50)).toBeGreaterThan(250);
  }
});

test('a decision certificate needs a quorum of distinct members with the same precommit for a value', () => {
  const member = new Lone(realEngine);
  const valid = member.certificate('decision', 0, 'a');
  const [first, ...rest] = valid.votes;
  const accepts = (changes: object) => checkCertificate(member.instance, { ...valid, ...changes }).ok;

  const changes = [
    {},
    { instance: 'other' },
    { type: 'prevote' },
    { round: 1 },
    { value: null },
    { voter: 'stranger' },
    { voter: rest[1]!.voter },
  ];
  expect(changes.filter((change) => accepts({ votes: [{ ...first, ...change }, ...rest] }))).toEqual([{}]);

  const nil = { value: null, votes: valid.votes.map((vote) => ({ ...vote, value: null })) };
  expect([{ votes: rest }, { kind: 'round' }, nil].filter(accepts)).toEqual([]);
});

test('a member repeats its decision at doubling intervals, and answers a lagging one once per interval', () => {
  const member = new Lone(realEngine, { limits: { resendMs: 100 } });
  member.lockOn('a', 0);
  member.votes(3, 'precommit', 0, 'a');
  member.fire('resend');
  member.fire('resend');
  expect(member.timerSet('resend')).toBe(400);

  const answerCounts = [99, 100, 199, 200].map((nowMs) => {
    member.nowMs = nowMs;
    member.votes(1, 'prevote', 1, null);
    return member.count('send-to');
  });
  expect(answerCounts).toEqual([0, 1, 1, 2]);
});
