/** Who breaks a tie, and for how long it may. Agent 1 is the leader. */
import { expect, test } from 'vitest';
import { answerBallotQuery } from '../../../node/runtime/decisions/direct-ballots.ts';
import { closeDecision, type TieBreak, verifyBallotCertificate } from '../../../protocol/decisions/index.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { partial } from '../../harness/partial.ts';
import { codeOf, decision, dids, keys, openVote, space, VoteNodes } from './vote-nodes.ts';

const tie = (asked: object = {}) => openVote('ab', asked, 2);

test('the leader chooses among the tied options', () => {
  const nodes = tie();
  expect(nodes.events[1]).toMatchObject([
    { kind: 'tie', asker: dids[0], options: ['a', 'b'], deadlineAt: 10_000 },
  ]);
  expect([nodes.vote(1, 'c'), nodes.vote(1, 'a'), nodes.result()]).toEqual(['AMP-1855', 'ok', 'a']);
});

test.for(['majority', 'weighted', 'approval', 'ranked'])(
  '`tieBreak: false` leaves a tie under %s, and in its certificate',
  (rule) => {
    const nodes = tie({ rule, tieBreak: false });
    expect(nodes.result()).toBe('tied');

    const tieBreak = partial<TieBreak>(nodes.sign(1, 'tie-break', { option: 'a', leader: dids[1] }));
    const count = closeDecision(keys, { decision: nodes.record, ballots: [], tieBreak });
    expect(codeOf(verifyBallotCertificate(keys, count))).toBe('AMP-1855');
  },
);

test("only the leader's signed choice for this tie ends it", () => {
  const nodes = tie();
  const send = (signer: number, fields: object) =>
    nodes.send(1, 0, {
      kind: 'tie-break',
      tieBreak: nodes.sign(signer, 'tie-break', { option: 'a', leader: dids[1], ...fields }),
    });
  send(0, {});
  send(0, { leader: dids[0] });
  send(1, { option: 'c' });
  send(1, { decision: '0'.repeat(64) });
  nodes.send(2, 0, { kind: 'tie-abandoned' });
  expect(nodes.result()).toBe('open');

  send(1, {});
  expect(nodes.result()).toBe('a');
});

test("only the requester's node can ask for a tie-break", () => {
  const nodes = openVote('');
  nodes.send(2, 1, { kind: 'tie', leader: dids[1], options: ['a', 'b'] });
  expect(nodes.events[1]).toEqual([]);
});

test('a ballot that arrives during a tie-break does not count', () => {
  const nodes = openVote('ab').runUntil(11_000);
  nodes.send(2, 0, { kind: 'ballot', ballot: nodes.signBallot(2, 'a') });
  nodes.vote(1, '');
  expect(nodes.result()).toBe('tied');
});

test('nobody breaks a tie if one of the missing voters has not joined', () => {
  const nodes = openVote('abc', { invited: [dids[4]] }, 4);
  expect(nodes.resultsAround(10_500)).toEqual(['open', 'too-few-joined']);
});

test.for<[object, number[], number]>([
  [{}, [], 10_000],
  [{ extendsUntil: 60_000 }, [1_000, 3_000], 13_000],
  [{ extendsUntil: 12_000 }, [3_000], 12_000],
  [{ deadlineAt: 1_000, extendsUntil: 2_000 }, [], 2_000],
])('with %j and the extensions %j, a silent leader has %i ms', ([asked, extensions, atMs]) => {
  const nodes = tie(asked);
  for (const extraMs of extensions) nodes.ask({ extraMs });
  expect(nodes.resultsAround(atMs)).toEqual(['open', 'tied']);
});

test("an older requester's tie-break ends 12 s after the deadline", () => {
  const nodes = openVote('ab', {
    rule: 'approval',
    tieBreak: undefined,
    deadlineAt: 20_000,
    closeEarly: { waitForLive: true },
  });
  expect(nodes.resultsAround(32_000)).toEqual(['open', 'tied']);
});

test('a tie waits for a suspect leader, but not for a lost one', () => {
  const nodes = tie();
  nodes.verdicts.set(1, 'suspect');
  nodes.runUntil(3_000).verdicts.set(1, 'lost');
  expect(nodes.resultsAround(4_000)).toEqual(['open', 'tied']);
  expect(nodes.liveness.expect).toHaveBeenCalledWith(dids[1]);
});

test('a direct vote omits invalid ballots, and gives a tie to the first option', () => {
  const nodes = new VoteNodes();
  function query(at: number, filter: object, isMember = false) {
    const parts = {
      core: nodes.core(at),
      presence: { registry: { locate: () => undefined } },
      spaces: { machine: { isMember: () => isMember } },
    };
    const answer = answerBallotQuery(partial(parts), nodes.agent(at), filter);
    return fieldsOf(answer).value ?? codeOf(answer);
  }
  const voters = nodes.members.map((did) => ({ did, weight: 1 }));
  const open = {
    step: 'open',
    space,
    id: decision,
    question: 'Which?',
    options: ['a', 'b'],
    closesAt: 9,
    voters,
  };
  const record = query(0, open);
  const cast = (at: number, option: string, of = record) =>
    query(at, { step: 'cast', decision: of, choice: [option] });
  expect([query(4, open), query(0, open, true), cast(4, 'a')]).toEqual(['AMP-1857', 'AMP-1857', 'AMP-1855']);

  const ballots = [
    cast(0, 'b'),
    cast(1, 'a'),
    { ...cast(2, 'a'), choice: ['b'] },
    cast(2, 'b', { ...record, closesAt: 8 }),
  ];
  expect(query(0, { step: 'count', decision: record, ballots })).toMatchObject({
    outcome: { option: 'a' },
    ballots: { length: 2 },
  });
});
