/** What `decide` of a defined agent refuses and reports. */
import { expect, test } from 'vitest';
import { verifyCertificateFile } from '../../../server/verify-certificate.ts';
import { pause } from '../liveness/scene.ts';
import { inCommittee } from './committee.ts';

test('a result counts each voter and machine once, and gives the errors of failed voters', () =>
  inCommittee('yes yes -', { nodes: 1 }, async ({ vote, voters, start }) => {
    expect(await vote({ machinesMin: 2 })).toMatchObject({
      outcome: 'undecided',
      reason: 'too-few-machines',
      machineCount: 1,
    });
    expect(await vote({ voters: [...voters, 'voter2'] })).toMatchObject({
      outcome: 'yes',
      ballots: { voter2: [] },
    });

    const failing = await start(0, { name: 'failing', onBallot: () => Promise.reject(new Error('No data')) });
    const { reason, abstentions } = await vote({ voters: [...voters, failing], machinesMin: 2 });
    expect([reason, abstentions]).toEqual(['missed', { failing: expect.stringContaining('No data') }]);

    const namesake = await start(0, { name: 'voter0', onBallot: () => 'no' });
    expect(Object.keys((await vote({ voters: [...voters, namesake] })).ballots)).toHaveLength(4);
  }));

test('a verified certificate names the voter that broke its tie', () =>
  inCommittee('yes no', { nodes: 1 }, async ({ vote, voters, world }) => {
    const { outcome, certificate } = await vote({ tieBreak: true });
    const breaker = voters[outcome === 'yes' ? 0 : 1]!.did;
    expect(verifyCertificateFile(JSON.stringify(certificate), world.agentKeys)).toMatchObject({
      value: { text: expect.stringContaining(`tie-break: ${breaker} chose ${outcome}`) },
    });
  }));

test('an invalid ranking abstains, and its error asks for a list', () =>
  inCommittee('yes yes', { nodes: 1 }, async ({ vote, voters, start }) => {
    const unsure = await start(0, { name: 'unsure', onBallot: () => ['yes', 'maybe'] });
    const { abstentions } = await vote({ voters: [...voters, unsure], rule: 'ranked' });
    expect(abstentions).toEqual({ unsure: expect.stringContaining('must return a list') });
  }));

test('a vote that cannot work fails before anybody is asked', () =>
  inCommittee('yes yes', { nodes: 1 }, async ({ vote, voters, chair, asked, start }) => {
    const deaf = await start(0, { name: 'deaf' });
    for (const init of [
      { machinesMin: 3 },
      { options: ['yes', 'undecided'] },
      { voters: [chair] },
      { voters: [...voters, deaf] },
    ]) {
      expect(await vote(init).catch((error: unknown) => error)).toBeInstanceOf(Error);
    }
    expect(asked).toEqual([]);
  }));

test('ballots get half of the timeout, however long the invitations took', () =>
  inCommittee('yes@3 yes@3 no@60 yes@3', { nodes: 2 }, async ({ vote, machines }) => {
    machines.freeze(1);
    const voting = vote({ timeoutMs: 10_000 });
    await pause(9_000);
    machines.thaw(1);
    expect(await voting).toMatchObject({ outcome: 'yes', missing: ['voter2'] });
  }));

test('a vote starts as soon as more than half have joined', () =>
  inCommittee('yes yes no', { nodes: 3 }, async ({ vote, machines }) => {
    for (const node of [1, 2]) machines.freeze(node);
    const voting = vote();
    await pause(5_000);
    machines.thaw(1);
    expect(await voting).toMatchObject({ outcome: 'yes', seconds: 5 });
  }));

test.for([0, 2])('after %i votes, the next fails if half of its voters are gone', (count) =>
  inCommittee('yes yes', { nodes: 2 }, async ({ vote, machines }) => {
    for (let at = 0; at < count; at++) await vote();
    machines.crash(1);
    expect(await vote().catch(({ code }) => code)).toBe('AMP-1857');
  }),
);
