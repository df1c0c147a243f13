/** Each row spoils one field of a valid record, and names the refusal. */
import { beforeAll, expect, test } from 'vitest';
import { checkReceivedBallot } from '../../../node/runtime/decisions/ballot-box.ts';
import { checkCount } from '../../../node/runtime/decisions/count-agreement.ts';
import {
  checkOpening,
  type OpenedDecision,
  type Opening,
} from '../../../node/runtime/decisions/decision-opening.ts';
import { decisionBucket } from '../../../node/runtime/decisions/index.ts';
import { findCount, findKeyProof, voteTermsMark } from '../../../protocol/decisions/index.ts';
import type { Checked } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { verifyCertificateFile } from '../../../server/verify-certificate.ts';
import { inCommittee } from './committee.ts';

const otherId = '01890a5d-ac96-774b-bcce-b302099a8057';
const otherSig = 'A'.repeat(86);

function holdVotes() {
  return inCommittee('yes yes no no', {}, async ({ vote, world, chair, voters, start }) => {
    const { certificate: agreement } = await vote({ rule: 'byzantine' });
    const other = findCount((await vote({ rule: 'byzantine' })).certificate)!;
    const certificate = findCount((await vote({ tieBreak: true })).certificate)!;
    const stranger = (await start(0, { name: 'stranger' })).did;

    const count = findCount(agreement)!;
    const saved = world.places[0]!.store!.get(decisionBucket, count.decision.id);
    const opening: Opening = JSON.parse(JSON.parse(String(saved)).text).record;

    const keys = world.agentKeys;
    const dids = voters.map(({ did }) => did);
    const open = (record: unknown, terms?: unknown) =>
      checkOpening(
        { keys, mesh: world.mesh },
        { record, from: chair.did, ext: { [voteTermsMark]: terms } },
        (did) => dids.includes(did),
      );
    const opened = fieldsOf(open(opening)).value as OpenedDecision;
    const verify = (value: unknown, expected = dids) =>
      verifyCertificateFile(JSON.stringify(value), keys, expected);

    const records = {
      ballot: count.ballots[0]!,
      opening,
      terms: opened.terms,
      count,
      certificate,
      agreement,
      expected: dids,
    };
    const checks: Record<keyof typeof records, (value: unknown) => Checked<unknown>> = {
      ballot: (value) => checkReceivedBallot(keys, opened, value),
      opening: open,
      terms: (value) => open(opening, value),
      count: (value) => checkCount(keys, opened, value),
      certificate: verify,
      agreement: verify,
      expected: (value) => verify(certificate, value as typeof dids),
    };
    return { ...records, checks, other, stranger, keys };
  });
}

type Held = Awaited<ReturnType<typeof holdVotes>>;
type Spoiled = string | number | boolean | undefined | readonly unknown[] | ((held: Held) => unknown);

const stranger = (held: Held) => held.stranger;
const tooFew = { type: 'undecided', reason: 'too-few-ballots' };

const rows: readonly (readonly [field: string, value: Spoiled, refusal: string])[] = [
  ['ballot.record', 'approval', 'AMP-1005 record'],
  ['ballot.mesh', 'other', 'AMP-1855 decision'],
  ['ballot.space', otherId, 'AMP-1855 decision'],
  ['ballot.decision', '0'.repeat(64), 'AMP-1855 decision'],
  ['ballot.voter', stranger, 'AMP-1855 voter'],
  ['ballot.voter', ({ expected }) => expected[1], 'AMP-1101 sig'],
  ['ballot.choice', ['maybe'], 'AMP-1855 choice'],
  ['ballot.choice', ['yes', 'yes'], 'AMP-1855 choice'],
  ['ballot.choice', ['no'], 'AMP-1101 sig'],
  ['ballot.leader', stranger, 'AMP-1101 sig'],
  ['ballot.opinion', 'Gladly', 'AMP-1101 sig'],
  ['ballot.sig', otherSig, 'AMP-1101 sig'],

  ['opening.rule', 'majority', 'AMP-1857 rule'],
  ['opening.rule', 'approval', 'AMP-1851 roster'],
  ['opening.decision.record', 'ballot', 'AMP-1005 decision.record'],
  ['opening.decision.mesh', 'other', 'AMP-1105 mesh'],
  ['opening.decision.space', otherId, 'AMP-1101 sig'],
  ['opening.decision.id', otherId, 'AMP-1101 sig'],
  ['opening.decision.question', 'Delete?', 'AMP-1101 sig'],
  ['opening.decision.options', ['no', 'yes'], 'AMP-1101 sig'],
  ['opening.decision.rule.method', 'ranked', 'AMP-1857 rule'],
  ['opening.decision.voters.0.did', stranger, 'AMP-1857 voters'],
  ['opening.decision.voters.0.key', stranger, 'AMP-1101 sig'],
  ['opening.decision.voters.0.weight', 9, 'AMP-1101 sig'],
  ['opening.decision.closesAt', 1, 'AMP-1101 sig'],
  ['opening.decision.tieBreak', false, 'AMP-1101 sig'],
  ['opening.decision.asker', stranger, 'AMP-1857 asker'],
  ['opening.decision.askerKey', stranger, 'AMP-1101 sig'],
  ['opening.decision.sig', otherSig, 'AMP-1101 sig'],
  ['opening.roster', undefined, 'AMP-1851 roster'],
  ['opening.roster.instance', otherId, 'AMP-1851 roster'],
  ['opening.roster.members.0.key', stranger, 'AMP-1851 roster'],
  ['opening.attachments', [], 'AMP-1104 attachments'],
  ['opening.attachments.0.sessionKey', stranger, 'AMP-1104 attachments'],
  ['opening.attachments.0.sig', otherSig, 'AMP-1104 attachments'],
  // The signature of the envelope covers these three.
  ['opening.openedAt', 'now', 'AMP-1005 openedAt'],
  ['opening.escalate', 'yes', 'AMP-1005 escalate'],
  ['terms.patience', 'endless', 'AMP-1005 patience'],

  ['count', ({ other }) => other, 'AMP-1852 decision'],
  [
    'count',
    ({ count }) => ({ ...count, ballots: count.ballots.slice(2), outcome: tooFew }),
    'AMP-1852 ballots',
  ],
  ['count.certificate', 'agreement', 'AMP-1852 certificate'],
  ['count.decision.question', 'Delete?', 'AMP-1855 decision'],
  ['count.ballots.0', ({ other }) => other.ballots[0], 'AMP-1855 decision'],
  ['count.ballots.0.sig', otherSig, 'AMP-1101 ballot'],
  ['count.ballots.4', ({ ballot }) => ballot, 'AMP-1852 ballots'],
  ['count.equivocations', ({ ballot }) => [[ballot, ballot]], 'AMP-1852 ballots'],
  ['count.tieBreak', ({ certificate }) => certificate.tieBreak, 'AMP-1855 tieBreak'],
  ['count.outcome', () => ({ type: 'decided', option: 'yes' }), 'AMP-1856 outcome'],

  ['certificate.certificate', 'other', 'AMP-1852 certificate'],
  ['certificate.decision.voters.1.did', ({ expected }) => expected[0], 'AMP-1852 voters'],
  ['certificate.ballots.0.choice', ['no'], 'AMP-1101 ballot'],
  ['certificate.ballots.0.choice', ['yes', 'no'], 'AMP-1855 choice'],
  ['certificate.equivocations', undefined, 'AMP-1852 certificate'],
  ['certificate.tieBreak', undefined, 'AMP-1856 outcome'],
  ['certificate.tieBreak.option', 'maybe', 'AMP-1101 tie-break'],
  ['certificate.tieBreak.leader', stranger, 'AMP-1101 tie-break'],
  ['certificate.outcome.option', 'maybe', 'AMP-1856 outcome'],
  ['certificate.attachments', undefined, 'AMP-1852 attachments'],
  ['certificate.attachments.0', ({ opening }) => opening.attachments[1], 'AMP-1852 attachments'],
  ['certificate.attachments.0.name', 'boss', 'AMP-1104 attachments'],

  ['agreement.roster.instance', otherId, 'AMP-1853'],
  ['agreement.attachments', [], 'AMP-1104 attachments'],
  ['agreement.messages.0.certificate.votes.length', 2, 'AMP-1852 certificate'],
  ['agreement.messages.0.certificate.votes.0.sig', otherSig, 'AMP-1101 sig'],
  ['agreement.messages.0.proposed.value', ({ other }) => other, 'AMP-1852 proposed'],

  ['expected.length', 3, 'AMP-1852 voters'],
  ['expected.4', stranger, 'AMP-1852 voters'],
];

let held: Held;
beforeAll(async () => {
  held = await holdVotes();
});

test.for(rows.map(([field, value, refusal]) => ({ field, value, refusal })))(
  'a spoiled $field is refused with $refusal',
  ({ field, value, refusal }) => {
    const path = field.split('.');
    const kind = path[0] as keyof Held['checks'];
    const copy = JSON.parse(JSON.stringify({ [kind]: held[kind] }));
    expect(held.checks[kind](copy[kind]).ok).toBe(true);

    const parent = path.slice(0, -1).reduce((part, key) => part[key], copy);
    parent[path.at(-1)!] = typeof value === 'function' ? value(held) : value;

    const checked = held.checks[kind](copy[kind]);
    expect(checked.ok ? 'accepted' : `${checked.refusal.code} ${checked.refusal.path}`.trim()).toBe(refusal);
  },
);

test('a record proves only the key, the agent, the mesh and the scope that it names', () => {
  const proof = held.opening.attachments[0]!;
  const signer = { did: proof.agent, key: proof.sessionKey };
  const changes = [
    {},
    { sessionKey: held.stranger },
    { agent: held.stranger },
    { mesh: 'other' },
    { scopes: [] },
  ];

  const found = changes.filter((change) => findKeyProof([{ ...proof, ...change }], proof.mesh, signer));
  expect(found).toEqual([{}]);
});

test('a certificate without proofs verifies, and calls no voter proven', () => {
  const checked = verifyCertificateFile(
    JSON.stringify({ ...held.certificate, attachments: undefined }),
    held.keys,
  );
  const voters = held.expected.map((did) => ({ did, isProven: false }));
  expect(checked).toMatchObject({ value: { vote: { isProven: false, voters } } });
});
