/** What the nodes of a BFT vote bring to consensus, and what they make of its end. */
import { expect, test, vi } from 'vitest';
import { type Agreement, ConsensusService } from '../../../node/runtime/decisions/consensus-service.ts';
import type { Did } from '../../../protocol/brand.ts';
import {
  addKeyProofs,
  type Ballot,
  closeDecision,
  type TieBreak,
} from '../../../protocol/decisions/index.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { partial } from '../../harness/partial.ts';
import { decision, dids, keys, openVote, VoteNodes } from './vote-nodes.ts';

const rule = 'byzantine';
const closed = (letters: string, asked: object = {}) =>
  openVote(letters, { rule, ...asked }, 4).runUntil(10_500);

test.for<[string, boolean, number]>([
  ['aab', true, 20_000],
  ['aa', false, 12_000],
])(
  'with the ballots %s of four, a node proposes a count: %s, and waits until %i',
  ([letters, hasCount, atMs]) => {
    const { candidate, deadlineAtMs } = closed(letters).agreements.get(1)!;
    expect([candidate !== undefined, deadlineAtMs]).toEqual([hasCount, atMs]);
  },
);

test('the quorum counts only joined voters, and even a heavy voter waits for it', () => {
  expect(closed('aaa', { invited: [dids[4]] }).agreements.get(0)!.candidate).toBeDefined();
  expect(openVote('aa', { rule, weights: { [dids[0]!]: 9 } }, 4).runUntil(9_000).agreements.size).toBe(0);
});

test('a count needs a quorum, has no tie-break, and is unwanted if it omits a decisive ballot', () => {
  const nodes = openVote('aaabb', { rule }, 5);
  const { isValid, isUnwanted } = nodes.agreements.get(0)!;
  const all = [...'aaabb'].map((letter, at) => nodes.signBallot(at, letter));
  const tieBreak = partial<TieBreak>(nodes.sign(1, 'tie-break', { option: 'a', leader: dids[1] }));
  const count = (ballots: Ballot[], more = {}) =>
    closeDecision(keys, { decision: nodes.record, ballots, ...more });
  const equivocation = nodes.signBallot(0, 'b');

  const counts = [
    count(all.slice(1)),
    count([...all.slice(0, 4), equivocation]),
    count(all.slice(2)),
    count(all, { tieBreak }),
  ];
  expect(counts.map(isValid)).toEqual([true, true, false, false]);
  expect(
    [all.slice(1), all.slice(0, 4), [...all, equivocation]].map((some) => isUnwanted!(count(some))),
  ).toEqual([true, false, false]);
});

test('only consensus ends a BFT vote, and a decision replaces `undecided` but never the reverse', () => {
  const nodes = closed('aaaa');
  const { candidate, onDecision, onUndecided } = nodes.agreements.get(1)!;
  nodes.services[1]!.onEntry(partial({ type: 'decided', decision, from: dids[0], certificate: candidate }));
  onUndecided('claimed', partial({}));
  expect(nodes.result(1)).toBe('no-agreement');

  onDecision(partial({ proposed: { value: candidate } }), partial({}));
  onUndecided('conclusive', partial({}));
  expect(nodes.result(1)).toBe('a');
});

test('a node joins consensus at once if it has signed before, or if the others have decided', () => {
  const nodes = openVote('', { rule }, 4);
  nodes.consensus.hasLog.mockReturnValue(true);
  nodes.restart(2);
  expect([...nodes.agreements.keys()]).toEqual([2]);

  nodes.consensus.isDecidedElsewhere.mockReturnValue(true);
  expect(nodes.runUntil(1_000).agreements.size).toBe(4);
});

test.for([3, 4])(
  'node %i is no witness while it is unreachable, and the other gets the extension',
  (down) => {
    const nodes = new VoteNodes();
    nodes.cut.add(down);
    nodes.ask({ rule, extendsUntil: 60_000 });
    nodes.ask({ extraMs: 1_000 });
    for (const at of [0, 1]) nodes.vote(at, 'a');
    expect(nodes.runUntil(2_000).agreements.get(down === 3 ? 4 : 3)?.deadlineAtMs).toBe(21_000);
  },
);

test("the requester's node is in the committee, also if it has no voter", () => {
  const nodes = openVote('', { rule, voters: dids.slice(1) }, 5);
  expect(nodes.runUntil(10_500).agreements.has(0)).toBe(true);
});

test('a small committee reports that it is fragile', () => {
  const nodes = new VoteNodes();
  nodes.cut.add(3).add(4);
  nodes.ask({ rule });
  nodes.vote(0, 'a');
  nodes.runUntil(10_500).agreements.get(0)!.onUndecided('claimed', partial({}));
  expect(nodes.events[0]).toMatchObject([{ kind: 'asked' }, { isFragile: true }, {}]);
});

test('more than 31 proofs of keys travel in a further message', () => {
  const add = (count: number) =>
    addKeyProofs(partial({ certificate: 'agreement', messages: [{ proposed: {} }] }), Array(count).fill({}));
  expect(add(31)).toMatchObject({ attachments: { length: 31 } });
  expect(add(32)).toMatchObject({ messages: [{}, { value: { attachments: { length: 32 } } }] });
});

/** Four consensus services. Member `at` proposes the value `at`. */
function openCommittee() {
  const { roster } = openVote('aaaa', { rule }, 4).agreements.get(0)!;
  const nodes = new VoteNodes();
  const services: ConsensusService[] = [0, 1, 2, 3].map((at) => {
    const send = (to: Did, bytes: Uint8Array) =>
      services[dids.indexOf(to)]!.onPacket(dids[at]!, JSON.parse(Buffer.from(bytes).toString()).body);
    const decoding = { readBody: (body: JsonObject, read: (body: JsonObject) => unknown) => read(body) };
    return new ConsensusService(partial({ ...nodes.core(at), decoding, transport: { send } }));
  });
  const calls = { onDecision: vi.fn(), onUndecided: vi.fn(), onEvidence: vi.fn(), onFinish: vi.fn() };
  nodes.runUntil(1e6);

  function join(members: number[], more: Partial<Agreement> = {}) {
    const base = {
      roster,
      attachments: [],
      isValid: () => true,
      openedAtMs: 1e6,
      deadlineAtMs: 1e6 + 60_000,
      ...calls,
    };
    for (const at of members) services[at]!.open({ ...base, self: dids[at]!, candidate: at, ...more });
  }
  return {
    ...calls,
    roster,
    service: services[3]!,
    join,
    runUntil: (ms: number) => nodes.runUntil(1e6 + ms),
  };
}

test('an unwanted count is agreed only after each member has had its turn', () => {
  const { join, runUntil, onDecision } = openCommittee();
  join([0, 1, 2, 3], { isUnwanted: () => true });
  runUntil(20_000);
  expect(onDecision.mock.calls.map(([{ certificate }]) => certificate.round)).toEqual([4, 4, 4, 4]);
});

test('a late member decides from buffered messages, and logs are deleted in the end', () => {
  const { join, runUntil, onDecision, onFinish, service } = openCommittee();
  join([0, 1, 2]);
  runUntil(3_000);
  expect(service.hasLog(decision)).toBe(false);

  join([3, 3]);
  expect([onDecision.mock.calls.length, service.hasLog(decision)]).toEqual([4, true]);
  runUntil(200_000);
  expect([onFinish.mock.calls.length, service.hasLog(decision)]).toEqual([4, false]);
});

test('two of four members report once that they are undecided, with both records', () => {
  const { join, runUntil, onUndecided } = openCommittee();
  join([0, 1]);
  runUntil(65_000);
  expect(onUndecided.mock.calls.map(([level]) => level)).toEqual(['witnessed', 'witnessed']);
});

test('a decision elsewhere is believed from more members than may be faulty', () => {
  const { service, roster } = openCommittee();
  const announcements = [
    [0, 'decision'],
    [0, 'decision'],
    [4, 'decision'],
    [1, 'polka'],
    [1, 'decision'],
  ] as const;
  const beliefs = announcements.map(([at, kind]) => {
    service.onPacket(dids[at]!, { instance: decision, message: { certificate: { kind } } });
    return service.isDecidedElsewhere(roster);
  });
  expect(beliefs).toEqual([false, false, false, false, true]);
});

test('each message that is dropped before its instance opens is counted', () => {
  const countIgnored = vi.fn();
  const service = new ConsensusService(partial({ ...new VoteNodes().core(0), countIgnored }));
  const deliver = (instance: string) => service.onPacket(dids[1]!, { instance, message: {} });

  // An instance buffers 155 messages, and a node buffers 32 instances.
  for (let at = 0; at < 200; at += 1) deliver('first');
  for (let at = 0; at < 31; at += 1) deliver(`other-${at}`);
  expect(countIgnored).toHaveBeenCalledTimes(45);

  deliver('last');
  expect(countIgnored.mock.calls).toEqual(Array(200).fill(['consensus', 'unknown-instance']));
});
