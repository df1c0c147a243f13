/** What a large vote sends again, and what it saves. */
import { expect, test, vi } from 'vitest';
import { BallotReceipts } from '../../../node/runtime/decisions/ballot-receipts.ts';
import { ValueHolders } from '../../../node/runtime/decisions/value-holders.ts';
import { isAheadOfMembers, isInLargeVote } from '../../../node/runtime/spaces/vote-members.ts';
import { voteTermsMark } from '../../../protocol/decisions/index.ts';
import { localAgent, nodeOf, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const peer = nodeOf(1);

function openReceipts() {
  const { core, run } = openLoneCore();
  const send = vi.fn();
  const known = {
    opened: { decision: { id: 'd' } },
    ballots: new Map([
      ['ann', []],
      ['ben', []],
    ]),
  };
  return { core, run, send, known, receipts: new BallotReceipts({ core, send }, partial(known)) };
}

test('the ballots of 250 ms share one receipt for each node', () => {
  const { receipts, run, send } = openReceipts();
  const receiptOf = (...voters: string[]) => ({ kind: 'ballots-stored', decision: 'd', voters });

  receipts.confirm(peer, 'ann');
  run(249);
  receipts.confirm(peer, 'ben');
  receipts.confirm(nodeOf(2), 'cy');
  run(1);
  expect(send.mock.calls).toEqual([
    [peer, receiptOf('ann', 'ben')],
    [nodeOf(2), receiptOf('cy')],
  ]);

  receipts.confirm(peer, 'dan');
  run(250);
  expect(send.mock.calls.slice(2)).toEqual([[peer, receiptOf('dan')]]);
});

test('a vote that has ended sends no receipts', () => {
  const { receipts, run, send, known } = openReceipts();
  receipts.confirm(peer, 'ann');
  Object.assign(known, { outcome: {} });

  run(1_000);
  expect(send).not.toHaveBeenCalled();
});

test('a ballot is repeated only once its receipt is overdue', () => {
  const { core, receipts, run } = openReceipts();
  core.travelMs = () => 300;
  receipts.noteCast('ann');

  run(799);
  expect(receipts.needsResend(peer, 'ann')).toBe(false);
  run(1);
  expect(receipts.needsResend(peer, 'ann')).toBe(true);
});

test('a receipt ends the repetitions only for its sender, and for the cast ballots that it names', () => {
  const { receipts } = openReceipts();
  receipts.admitReceipt(peer, ['ann', 'cy']);
  receipts.admitReceipt(peer, null);

  expect(['ann', 'ben', 'cy'].filter((voter) => receipts.needsResend(peer, voter))).toEqual(['ben', 'cy']);
  expect(receipts.needsResend(nodeOf(2), 'ann')).toBe(true);
});

test.for([
  { member: 'is silent', votes: [], proposals: [true, true], values: [false, true] },
  { member: 'has voted for the value', votes: [[1, 'v']], proposals: [true, false], values: [false, false] },
  { member: 'has voted for another', votes: [[1, 'w']], proposals: [true, true], values: [true, true] },
  { member: 'lags with the value', votes: [[0, 'v']], proposals: [true, true], values: [false, false] },
  { member: 'lags with another', votes: [[0, 'w']], proposals: [true, true], values: [false, true] },
  {
    member: 'has a delayed vote',
    votes: [
      [2, 'w'],
      [1, 'v'],
    ],
    proposals: [true, true],
    values: [true, true],
  },
  {
    member: 'has caught up',
    votes: [
      [1, 'w'],
      [1, 'v'],
    ],
    proposals: [true, false],
    values: [false, false],
  },
])(
  'a member that $member gets only what it may lack, at first and on repetition',
  ({ votes, proposals, values }) => {
    const holders = new ValueHolders();
    for (const [round, value] of votes) holders.noteVote(peer, partial({ round, value }));

    const sendTwice = (message: object) =>
      [message, message].map((copy) => holders.planBroadcast(partial(copy))(peer));
    const proposal = { round: 1, value: 'v' };
    expect(sendTwice({ type: 'proposal', proposal }).map(Boolean)).toEqual(proposals);

    for (const kind of ['prevote', 'precommit']) {
      const sent = sendTwice({ type: 'certificate', certificate: { kind, ...proposal }, proposed: {} });
      expect(sent.map((message) => 'proposed' in message!)).toEqual(values);
    }
  },
);

test.for([
  ['waits for a voter that is no known member', ['ann', 'new'], 0, 999, true],
  ['passes if all voters are members', ['ann'], 0, 999, false],
  ['does not wait for a voter that is only invited', ['ann', 'new'], 1, 999, false],
  ['waits for the others beside an invited voter', ['new', 'ann'], 1, 999, true],
  ['passes at its deadline', ['ann', 'new'], 0, 1_000, false],
] as const)('the opening of a vote %s', ([, voters, invitedCount, nowMs, isAhead]) => {
  const spaces = { isAuthor: (_: string, did: string) => did === 'ann' };
  const opening = {
    type: 'ballot',
    deadlineAt: 1_000,
    record: { decision: { voters: voters.map((did) => ({ did })) } },
    ext: { [voteTermsMark]: { invitedCount } },
  };

  expect(isAheadOfMembers(partial(spaces), partial(opening), nowMs)).toBe(isAhead);
});

test.for([
  ['vote', 16, false],
  ['vote', 17, true],
  ['job', 17, false],
] as const)('the space of a %s with %i members is a large vote: %s', ([space, count, isLarge]) => {
  const voter = localAgent(1, 'ann', { link: { voteOnlySpaces: new Set(['vote']) } });

  expect(isInLargeVote(voter, partial({ space, members: Array(count) }))).toBe(isLarge);
});
