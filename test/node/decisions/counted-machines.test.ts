/** What a count proves about the machines that cast its ballots. */
import { expect, test } from 'vitest';
import { describeOutcome } from '../../../node/runtime/decisions/describe-outcome.ts';
import {
  closeDecision,
  decisionDomains,
  describeMachines,
  hashDecision,
  judgeCount,
} from '../../../protocol/decisions/index.ts';
import { signObject } from '../../../protocol/signing/signing.ts';
import { verifyCertificateFile } from '../../../server/verify-certificate.ts';
import { verifyVote } from '../../../server/verify-vote.ts';
import { createStandInKeys, standInDid } from '../../../sim/discovery/stand-ins.ts';
import { attachmentOf, idOf } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const keys = createStandInKeys();

/** @param machines a letter for the machine of each voter, or `?` if that is unknown */
function countVote(machines: string, { min = 1, castCount = machines.length, isRecorded = true } = {}) {
  const nodes = [...machines].map((letter) => (letter === '?' ? undefined : letter));
  const voters = nodes.map((_, at) => ({ did: standInDid(at), key: standInDid(at), weight: 1 }));
  const asker = standInDid(99);
  const decision = signObject(keys, asker, decisionDomains.decision, {
    record: 'decision' as const,
    mesh: 'm',
    space: 'commons',
    id: idOf(1),
    question: 'Ship it?',
    options: ['yes', 'no'],
    rule: { method: 'majority' as const },
    voters,
    closesAt: 1_000,
    asker,
    ...(isRecorded && { machines: describeMachines(nodes, min) }),
  });

  const ballots = voters.slice(0, castCount).map(({ did }) =>
    signObject(keys, did, decisionDomains.ballot, {
      record: 'ballot' as const,
      mesh: 'm',
      space: 'commons',
      decision: hashDecision(keys, decision),
      voter: did,
      choice: ['yes'],
    }),
  );
  return closeDecision(keys, { decision, ballots });
}

test.for([
  { machines: 'abcd', committee: 4, machineCount: 4, toleratedFaults: 1 },
  { machines: 'abcd', committee: 0, machineCount: 4, toleratedFaults: 0 },
  { machines: 'abc', committee: 4, machineCount: 3, toleratedFaults: 1 },
  { machines: 'abcc', committee: 4, machineCount: 3, toleratedFaults: 0 },
  { machines: 'abcdef', committee: 6, machineCount: 6, toleratedFaults: 1 },
  { machines: 'abcdefg', committee: 7, machineCount: 7, toleratedFaults: 2 },
  { machines: 'abcdefffggg', committee: 7, machineCount: 7, toleratedFaults: 1 },
  { machines: 'a??', committee: 0, machineCount: 1, toleratedFaults: 0 },
])(
  'voters on $machines with a committee of $committee tolerate $toleratedFaults faults',
  ({ machines, committee, ...expected }) => {
    expect(judgeCount(countVote(machines), [], committee)).toMatchObject(expected);
  },
);

test.for([
  { min: 3, castCount: 3, outcome: { type: 'decided' } },
  { min: 3, castCount: 2, outcome: { type: 'undecided', reason: 'too-few-machines' } },
  { min: 2, castCount: 2, outcome: { type: 'decided' } },
])('ballots from $castCount machines of $min needed are $outcome.type', ({ outcome, ...terms }) => {
  const verified = verifyCertificateFile(JSON.stringify(countVote('abc', terms)), keys);

  expect(verified).toMatchObject({
    value: { vote: { outcome, machineCount: terms.castCount, machinesMin: terms.min } },
  });
});

test('a vote without a winner keeps its own reason', () => {
  const count = countVote('abc', { min: 3, castCount: 1 });

  expect(judgeCount(count, [], 0).outcome).toEqual(count.outcome);
});

test('the voters’ own records win over the requester’s list, if all have one', () => {
  const proofs = [0, 1, 2].map((voter) => attachmentOf(voter, 1));

  expect(judgeCount(countVote('abc'), proofs, 0).machineCount).toBe(1);
  expect(judgeCount(countVote('abc'), proofs.slice(1), 0).machineCount).toBe(3);
});

const tooFew = { ok: false, refusal: { code: 'AMP-1852', path: 'machines' } };

test.for([
  ['accepts more machines than it demands', 1, true, { ok: true }],
  ['accepts exactly the machines that it demands', 2, true, { ok: true }],
  ['refuses one machine less than it demands', 3, true, tooFew],
  ['with a demand refuses an unknown number of machines', 1, false, tooFew],
  ['without a demand accepts an unknown number of machines', undefined, false, { ok: true }],
] as const)('a verifier %s', ([, demanded, isRecorded, expected]) => {
  const file = JSON.stringify(countVote('aab', { isRecorded }));

  expect(verifyCertificateFile(file, keys, undefined, demanded)).toMatchObject(expected);
});

test('enough machines do not excuse other voters than the expected ones', () => {
  const file = JSON.stringify(countVote('ab'));

  expect(verifyCertificateFile(file, keys, [standInDid(0), standInDid(1)], 2).ok).toBe(true);
  expect(verifyCertificateFile(file, keys, [standInDid(0), standInDid(2)], 2).ok).toBe(false);
});

test.for([
  { reason: 'too-few-machines', hasCount: true, isTooLarge: false },
  { reason: 'ballots-too-large', hasCount: false, isTooLarge: true },
  { reason: 'no-agreement', hasCount: false, isTooLarge: false },
])('the requester learns the reason $reason', ({ reason, hasCount, isTooLarge }) => {
  const count = countVote('aab', { min: 3 });
  const opened = { decision: count.decision, opening: { attachments: [] }, terms: {} };
  const end = { file: count, isTooLarge, ...(hasCount && { count }) };

  expect(describeOutcome(partial(opened), end, [])).toMatchObject({
    outcome: 'undecided',
    reason,
    toleratedFaults: 0,
  });
});

test.for([
  [0, true],
  [1, false],
  [1.5, true],
] as const)(
  '`verifyVote` refuses the minimum of %d machines as an option: %s',
  ([machinesMin, isRefused]) => {
    const wrongOption = expect.objectContaining({ code: 'AMP-1502' });
    const verifying = expect(() => verifyVote({}, { machinesMin }));
    (isRefused ? verifying : verifying.not).toThrow(wrongOption);
  },
);
