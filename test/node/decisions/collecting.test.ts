/** How nodes open a vote, collect its ballots and keep its outcome. */
import { expect, test } from 'vitest';
import { createDecisionStore } from '../../../node/runtime/decisions/decision-store.ts';
import { closeDecision } from '../../../protocol/decisions/index.ts';
import { partial } from '../../harness/partial.ts';
import { decision, dids, keys, openVote, otherId, space, VoteNodes } from './vote-nodes.ts';

/** Resumes the vote as one in a kept space, which release 0.13.0 has stored. Its voters got no invitations. */
function markAsKept(nodes: VoteNodes): VoteNodes {
  for (const rows of nodes.rows[0]!.buckets.values()) {
    for (const [key, row] of rows) {
      rows.set(key, String(row).replace('\\"ballotsCloseAt', '\\"isSpaceKept\\":true,$&'));
    }
  }
  nodes.restart(0);
  return nodes;
}

test.for<[string, object, number, string]>([
  ['with an unknown rule', { rule: 'dice' }, 0, 'AMP-1857'],
  ['that is due now', { deadlineAt: 0 }, 0, 'AMP-1857'],
  ['with a repeated option', { options: ['a', 'a'] }, 0, 'AMP-1857'],
  ['among strangers', { voters: dids }, 0, 'AMP-1857'],
  ['of a stranger', {}, 4, 'AMP-1401'],
  ['to which a mere member invites', { invited: [] }, 1, 'AMP-1401'],
])('a vote %s is refused', ([, asked, at, code]) => {
  expect(new VoteNodes().ask(asked, at)).toBe(code);
});

test('a repeated request or an extension opens no second vote', () => {
  const nodes = openVote('');
  nodes.ask();
  nodes.ask({ decision: otherId, extraMs: 0 });
  expect(nodes.posted).toHaveLength(1);
});

test.for<[number, number[]]>([
  [0, [0, 1]],
  [2, [0, 2]],
])('if agent %i asks, and 1 to 3 are replicas, %j vote', ([asker, expected]) => {
  const nodes = new VoteNodes();
  for (const did of dids.slice(1, 4)) nodes.identities.set(did, 'same');
  nodes.ask(asker === 0 ? { invited: [dids[3]] } : {}, asker);
  expect(nodes.record.voters.map(({ did }) => did)).toEqual(expected.map((at) => dids[at]));
});

test.for<[string, string, string]>([
  ['two-thirds', 'aab', 'a'],
  ['two-thirds', 'aaabb', 'missed'],
])('under %s, every node reads %s as %s', ([rule, letters, expected]) => {
  const nodes = openVote(letters, { rule }, letters.length);
  expect([nodes.result(), nodes.result(2)]).toEqual([expected, expected]);
});

test('a voter may repeat its ballot, but neither change it nor miss the deadline', () => {
  const nodes = openVote('a').runUntil(9_999);
  expect([nodes.vote(0, 'a'), nodes.vote(0, 'b'), nodes.vote(1, 'x'), nodes.vote(1, 'a')]).toEqual([
    'ok',
    'AMP-1855',
    'AMP-1855',
    'ok',
  ]);
  expect(nodes.runUntil(10_000).vote(2, 'a')).toBe('AMP-1858');
  expect(nodes.resultsAround(10_500)).toEqual(['open', 'a']);
});

test('a vote waits three times as long as its slowest ballot, reports each once, and then takes none', () => {
  const nodes = openVote('a', { closeEarly: {} }).runUntil(2_000);
  nodes.vote(1, 'a');
  expect(nodes.resultsAround(6_000)).toEqual(['open', 'a']);
  expect(nodes.vote(2, 'b')).toBe('AMP-1858');

  const reports = dids.slice(0, 2).map((did) => ({ voters: [did], isFragile: false }));
  expect(nodes.events[0]!.filter(({ kind }) => kind === 'ballots')).toMatchObject(reports);
  expect(nodes.liveness.expect).toHaveBeenLastCalledWith(dids[2]);
  expect(nodes.services[2]!.listVoters(decision).map(({ isCounted }) => isCounted)).toEqual([
    true,
    true,
    false,
  ]);
});

test('a vote waits for a ballot that it needs against the absent weight', () => {
  expect(
    openVote('aa', { closeEarly: { absentWeight: 1 } })
      .runUntil(9_000)
      .result(),
  ).toBe('open');
});

test('two ballots of one voter void each other, also after a restart', () => {
  const nodes = openVote('a', { closeEarly: {} });
  for (const letter of 'abc') nodes.send(1, 0, { kind: 'ballot', ballot: nodes.signBallot(1, letter) });
  nodes.restart(0);
  expect(nodes.runUntil(9_000).result()).toBe('open');

  nodes.vote(2, '');
  expect([nodes.result(), nodes.rows[0]!.buckets.get('ballots')?.size]).toEqual(['missed', 4]);
});

test('a ballot is stored and resent until the extended deadline', () => {
  const nodes = openVote('aa', { extendsUntil: 60_000 });
  nodes.cut.add(0);
  nodes.vote(2, 'a');
  nodes.restart(2);
  nodes.ask({ extraMs: 9_000 });
  nodes.runUntil(15_000).cut.clear();
  expect(nodes.resultsAround(16_000)).toEqual(['open', 'a']);
});

test('ballots that overtake their question count', () => {
  const nodes = new VoteNodes();
  const same = openVote('');
  for (const at of [0, 1, 2]) nodes.send(at, 0, { kind: 'ballot', ballot: same.signBallot(at, 'b') });
  nodes.ask();
  expect(nodes.result()).toBe('b');
});

test.for<[number | undefined, number[], number]>([
  [undefined, [3_000], 10_000],
  [60_000, [1_000, 3_000, 2_000], 13_000],
  [12_000, [3_000], 12_000],
])('with the limit %s, the extensions %j move the deadline to %i', ([extendsUntil, extensions, atMs]) => {
  const nodes = openVote('a', { extendsUntil });
  for (const extraMs of extensions) nodes.ask({ extraMs });

  // Only the requester extends.
  nodes.send(1, 0, { kind: 'extend', extraMs: 30_000 });
  nodes.services[0]!.decide(nodes.agent(1), partial({ decision, extraMs: 30_000 }));

  nodes.runUntil(atMs - 1).vote(1, 'a');
  expect(nodes.resultsAround(atMs + 500)).toEqual(['open', 'a']);
});

test('after a restart, the requester has 5 s to repeat its extension', () => {
  const nodes = openVote('aa', { extendsUntil: 60_000 });
  nodes.nowMs = 20_000;
  nodes.restart(0);
  expect(nodes.resultsAround(25_500)).toEqual(['open', 'a']);
});

test.for<[string, 'suspect' | 'lost', number[], string]>([
  ['suspect', 'suspect', [], 'open'],
  ['suspect and disconnected', 'suspect', [2], 'too-few-joined'],
  ['lost', 'lost', [], 'too-few-joined'],
])(
  'a kept space gives a silent machine 3 s, and more only while it may return: %s',
  ([, verdict, cut, expected]) => {
    const nodes = markAsKept(openVote('aa', { rule: 'unanimity' }));
    nodes.verdicts.set(2, verdict);
    for (const at of cut) nodes.cut.add(at);
    expect(nodes.resultsAround(3_000)).toEqual(['open', expected]);
  },
);

test.for([true, false])(
  'a machine that is lost after it got the question is awaited (kept space: %s)',
  (isKept) => {
    const nodes = openVote('aa', { rule: 'unanimity' });
    if (isKept) markAsKept(nodes).liveness.silentMsOf.mockReturnValue(0);
    nodes.runUntil(1_000).verdicts.set(2, 'lost');
    expect(nodes.resultsAround(10_500)).toEqual(['open', 'missed']);
  },
);

test('a settled vote waits for an invited voter only once it has joined', () => {
  const asked = { invited: [dids[2]] };
  expect(openVote('aa', asked, 2).result()).toBe('a');

  const nodes = openVote('a', asked, 2);
  nodes.members.push(dids[2]!);
  nodes.vote(1, 'a');
  expect(nodes.result()).toBe('open');
});

test("a node adopts only its requester's correct count of this vote", () => {
  const nodes = openVote('');
  const valid = openVote('aaa').posted[1]!;
  const miscounted = {
    ...closeDecision(keys, { decision: nodes.record, ballots: [] }),
    outcome: { type: 'decided', option: 'b' },
  };
  const entries = [
    { ...valid, from: dids[2] },
    { ...valid, certificate: miscounted },
    openVote('bbb', { question: 'Other?' }).posted[1]!,
    valid,
  ];

  const results = entries.map((entry) => {
    nodes.services[1]!.onEntry(partial(entry));
    return nodes.result(1);
  });
  expect(results).toEqual(['open', 'open', 'open', 'a']);
});

test.for<[number, object, number]>([
  [86_410_000, {}, 1],
  [86_410_001, {}, 0],
  [0, { decision: otherId }, 0],
  [0, { space: otherId }, 0],
])('an opening that arrives at %i with %j opens %i votes', ([nowMs, changes, count]) => {
  const nodes = new VoteNodes().runUntil(nowMs);
  nodes.services[1]!.onEntry(partial({ ...openVote('').posted[0], ...changes }));
  expect(nodes.services[1]!.list()).toHaveLength(count);
});

test('a person is asked only on request, about an undecided vote', () => {
  const count = (letters: string, escalate?: true) =>
    openVote(letters, { rule: 'unanimity', escalate }).queueDecision.mock.calls.length;
  expect([count('aab', true), count('aaa', true), count('aab')]).toEqual([1, 0, 0]);
});

test('an outcome survives a restart and a replay, until its space is erased', () => {
  const nodes = openVote('aaa');
  nodes.restart(1);
  const service = nodes.services[1]!;
  service.onEntry(partial(nodes.posted[0]!));
  service.erase(otherId);
  expect(nodes.result(1)).toBe('a');

  service.erase(space);
  expect([service.list().length, ...[...nodes.rows[1]!.buckets.values()].map(({ size }) => size)]).toEqual([
    0, 0, 0,
  ]);
});

test('beyond 1,000 votes, a node forgets the oldest that has ended', () => {
  const store = createDecisionStore(new VoteNodes().core(0), () => undefined);
  for (let at = 0; at <= 1_000; at++) {
    const known = store.open(partial({ decision: { id: `${at}` }, terms: {} }), '');
    if (at > 0) store.conclude(known, partial({}));
  }
  expect(['0', '1', '2'].filter((id) => store.get(id))).toEqual(['0', '2']);
});
