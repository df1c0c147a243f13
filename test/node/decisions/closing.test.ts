import { expect, test, vi } from 'vitest';
import { findCount } from '../../../protocol/decisions/index.ts';
import { verifyCertificateFile } from '../../../server/verify-certificate.ts';
import { pause } from '../liveness/scene.ts';
import { inCommittee } from './committee.ts';

const bft = { rule: 'byzantine' } as const;

test.for([
  ['yes@20 yes@20 yes@20 yes@20', bft, { outcome: 'yes', seconds: 20 }],
  ['yes yes yes no no no@20 no@20', bft, { outcome: 'no', missing: [] }],
  ['yes yes no no@1.9 no@1.9', { ...bft, timeoutMs: 2_000 }, { outcome: 'no', missing: [] }],
  ['yes yes - yes@2', bft, { outcome: 'yes', seconds: 2 }],
  ['yes yes yes no@20', bft, { outcome: 'yes', seconds: 1 }],
  ['yes yes yes yes@6', { ...bft, machinesMin: 4 }, { outcome: 'yes', seconds: 6 }],
  ['yes yes yes@6', { machinesMin: 3 }, { outcome: 'yes', machineCount: 3 }],
  ['yes yes no@6', { timeoutMs: 60_000 }, { ballots: { voter2: ['no'] }, seconds: 6 }],
  ['yes no yes@2.1', { timeoutMs: 2_000, tieBreak: false }, { reason: 'tied', missing: ['voter2'] }],
  ['yes no yes@20', { rule: 'unanimity' }, { reason: 'missed', seconds: 4 }],
  ['yes@20 no@20', { tieBreak: true }, { reason: 'tie-break', seconds: 40 }],
  ['yes no - - -', { tieBreak: false }, { outcome: 'undecided', reason: 'tied', seconds: 0 }],
] as const)('the ballots %s with %j give %j, and prove their voters', ([ballots, init, expected]) =>
  inCommittee(ballots, {}, async ({ vote, voters, world }) => {
    const result = await vote(init);
    expect(result).toMatchObject(expected);

    const dids = voters.map(({ did }) => did);
    expect(verifyCertificateFile(JSON.stringify(result.certificate), world.agentKeys, dids)).toMatchObject({
      ok: true,
    });
  }),
);

test('the wait for the last voter of a settled vote grows with the latest ballot, not the first', () =>
  inCommittee('yes@1 yes@3 no@7', { nodes: 3 }, async ({ vote }) => {
    expect(await vote()).toMatchObject({ outcome: 'yes', missing: [], seconds: 7 });
  }));

test('one of three machines cannot decide a majority vote, even if only two ballots are counted', () =>
  inCommittee('yes yes no@6', { nodes: 3 }, async ({ vote }) => {
    const { missing, warning } = await vote();
    expect([missing, warning]).toEqual([['voter2'], undefined]);
  }));

test('a leader that abstains ends the wait for a tie-break', () =>
  inCommittee('yes no - - -', { nodes: 2 }, async ({ vote }) => {
    const ends = await Promise.all(Array.from({ length: 10 }, () => vote({ tieBreak: true })));
    expect(new Set(ends.map(({ reason, seconds }) => `${reason} ${seconds}`))).toEqual(
      new Set(['tied 0', 'tie-break 0']),
    );
  }));

test.for([
  ['yes no no', [2], {}],
  ['yes no no', [1, 2], {}],
  ['yes no - no', [3], { rule: 'approval' }],
  ['yes no no - no', [2], bft],
] as const)('of the ballots %s, those of the stalled machines %j count', ([ballots, stalled, init]) =>
  inCommittee(ballots, { nodes: 5 }, async ({ vote, machines }) => {
    for (const node of stalled) machines.freeze(node);
    const voting = vote(init);
    await pause(8_000);
    for (const node of stalled) machines.thaw(node);

    expect(await voting).toMatchObject({ outcome: 'no', missing: [], seconds: 8 });
  }),
);

test('the certificate lists a voter that never joined, and nobody breaks a tie without it', () =>
  inCommittee('yes no no', { nodes: 3 }, async ({ vote, machines }) => {
    machines.crash(2);
    const { reason, certificate } = await vote({ tieBreak: true });

    expect(reason).toBe('too-few-joined');
    expect(findCount(certificate)).toMatchObject({
      decision: { voters: { length: 3 } },
      outcome: { type: 'tied' },
    });
  }));

test("the terms of a vote survive a restart of the requester's node", () =>
  inCommittee('yes yes@1 no@9', { nodes: 3 }, async ({ vote, crash, world }) => {
    const voting = vote({ timeoutMs: 60_000 });
    await pause(2_000);
    crash(0);
    world.boot(0);

    expect(await voting).toMatchObject({ outcome: 'yes', missing: [] });
  }));

test('a requester gets the outcome that was reached while it was disconnected', () =>
  inCommittee('yes yes@2 yes@2', { nodes: 3 }, async ({ vote, peers, chair, crash, world }) => {
    const voting = vote();
    await pause(1_000);
    // The socket loses what the node writes just before its end.
    vi.spyOn(peers[0]!.local.get(chair.did)!.link!, 'send').mockReturnValue();
    await pause(2_000);

    crash(0);
    world.boot(0);
    expect(await voting).toMatchObject({ outcome: 'yes', missing: [] });
  }));
