/** The gates `invite` and `accept` hold the votes that have no invitations. */
import { expect, test, vi } from 'vitest';
import { createApprovalService } from '../../../node/runtime/decisions/approval-service.ts';
import { voteTermsMark } from '../../../protocol/decisions/index.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { idOf, localAgent, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const asker = localAgent(1);
const first = {
  type: 'ballot',
  from: asker.did,
  space: 's',
  decision: 'first',
  ext: { [voteTermsMark]: { isSpaceKept: true } },
};
const next = { ...first, decision: 'next' };

function openGate(gate: string, entries: object[] = [{ type: 'invite' }, first]) {
  const errors: unknown[] = [];
  const voter = localAgent(2, 'ben', { link: { send: (text: string) => errors.push(JSON.parse(text)) } });
  const onVoteApproved = vi.fn();
  const approvals = createApprovalService(
    partial({
      core: openLoneCore().core,
      local: new Map([[voter.did, voter]]),
      speaker: { post: vi.fn() },
      findOperator: () => localAgent(0),
      listEntries: () => entries,
      onVoteApproved,
    }),
    { gates: [gate] },
  );

  const vote = (opening = next, by = voter) =>
    approvals.holdVote(by, partial({ decision: opening.decision }), partial(opening));
  return { approvals, vote, errors, onVoteApproved };
}

test.for([
  ['accept', 'holds a further ballot', next, true],
  [
    'accept',
    'holds a ballot without a space',
    { ...first, ext: { [voteTermsMark]: { isDirect: true } } },
    true,
  ],
  ['accept', 'passes the first ballot', first, false],
  ['accept', 'passes the requester’s own ballot', { ...next, from: standInDid(2) }, false],
  ['accept', 'passes a ballot outside a series', { ...next, ext: {} }, false],
  ['invite', 'passes a further ballot', next, false],
] as const)('the gate %s %s', ([gate, , opening, isHeld]) => {
  expect(openGate(gate).vote(partial(opening))).toEqual({ ok: true, value: isHeld });
});

test('the ballot that opens a series passes, because its invitations were held', () => {
  const { approvals } = openGate('invite', [{ type: 'invite' }]);
  expect(approvals.hold(asker, partial({ envelope: { ...first, id: idOf(0) }, text: '{}' }))).toBe(false);
});

test('a person is asked once for each voter, also if it repeats its ballot', () => {
  const { approvals, vote } = openGate('accept');

  expect([vote(), vote(), vote(next, localAgent(3))]).toEqual(Array(3).fill({ ok: true, value: true }));
  expect(approvals.list()).toHaveLength(2);
});

test('a person is asked once for each vote, also if its requester repeats it', () => {
  const { approvals } = openGate('invite');
  const hold = (decision: string, at: number) =>
    approvals.hold(asker, partial({ envelope: { ...first, decision, id: idOf(at) }, text: '{}' }));

  expect(['first', 'next', 'next', 'last'].map(hold)).toEqual([false, true, true, true]);
  expect(approvals.list()).toHaveLength(2);
});

test.for([
  ['approve', 1, []],
  ['deny', 0, [{ code: 'AMP-1860' }]],
] as const)('the answer %s casts %i ballots', ([verdict, castCount, expected]) => {
  const { approvals, vote, errors, onVoteApproved } = openGate('accept');
  vote();
  approvals.answer(approvals.list()[0]!.id, { verdict });

  expect(onVoteApproved).toHaveBeenCalledTimes(castCount);
  expect(errors).toMatchObject(expected);
});

test('a voter’s 101st waiting ballot is refused', () => {
  const { vote } = openGate('accept');
  for (let at = 0; at < 100; at++) expect(vote({ ...next, decision: idOf(at) }).ok).toBe(true);

  expect(vote()).toMatchObject({ refusal: { code: 'AMP-1861' } });
});
