/** Votes beyond the thresholds of nodes, voters and sizes. */
import { expect, test } from 'vitest';
import { connectAgent, onBallot } from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { isLong } from '../../tiers.ts';
import { pause } from '../liveness/scene.ts';
import { type LargeMesh, onLargeMesh, range } from './large-mesh.ts';
import { chinese } from './texts.ts';

const asked = { question: 'Go?', options: ['yes', 'no'] };

function startVoters(mesh: LargeMesh, count: number, waitMsOf = (_at: number) => 0) {
  return mesh.start(
    range(count, (at) => ({ name: `w${at}`, onBallot: () => pause(waitMsOf(at)).then(() => 'yes') })),
  );
}

/** One such voter makes the vote use a space. */
const startReader = (mesh: LargeMesh) =>
  mesh.start([{ name: 'reader', onBallot: () => 'yes', onMessage: () => undefined }]);

test.for([
  [33, 'with'],
  [34, 'with'],
  [34, 'without'],
] as const)(
  'on %i nodes %s a space, every ballot of a unanimous vote counts, also with a long question',
  ([nodes, space]) =>
    onLargeMesh({ nodes }, async (mesh) => {
      const voters = [
        ...(await startVoters(mesh, nodes)),
        ...(space === 'with' ? await startReader(mesh) : []),
      ];

      for (const question of ['Go?', 'x'.repeat(56_000), chinese(45_000)]) {
        const result = await mesh.user.decide({ ...asked, question, voters, rule: 'unanimity' });
        expect(result).toMatchObject({ outcome: 'yes', missing: [] });
      }
    }),
);

test('lost lists of members delay the opening of a vote, and lose no ballot', () =>
  onLargeMesh({ nodes: 34 }, async (mesh) => {
    const voters = [...(await startVoters(mesh, 40)), ...(await startReader(mesh))];

    mesh.traffic.lostKind = 'space/members';
    const voting = mesh.user.decide({ ...asked, voters, rule: 'unanimity' });
    await pause(1_000);
    mesh.traffic.lostKind = undefined;

    expect(await voting).toMatchObject({ outcome: 'yes', missing: [] });
  }));

test('a vote of 100 on 30 nodes sends at most 4 MB and writes 10 MB, or 16 MB each with BFT', async () => {
  for (const count of isLong ? [10, 30, 100] : [100]) {
    for (const rule of ['majority', 'byzantine'] as const) {
      await onLargeMesh({ nodes: 30 }, async (mesh) => {
        const voters = await startVoters(mesh, count);

        const { value, megabytes, ms, written } = await mesh.measure(() =>
          mesh.user.decide({ ...asked, voters, rule }),
        );
        const writtenMegabytes = Object.values(written).reduce((sum, bytes) => sum + bytes) / 1e6;
        if (isLong) console.log({ count, rule, megabytes, ms, writtenMegabytes, written });
        expect(value).toMatchObject({ outcome: 'yes', missing: [] });
        expect(megabytes).toBeLessThan(rule === 'majority' ? 4 : 16);
        expect(writtenMegabytes).toBeLessThan(rule === 'majority' ? 10 : 16);
      });
    }
  }
});

test('in a slow BFT vote, each ballot crosses each link once', () =>
  onLargeMesh({ nodes: 10 }, async (mesh) => {
    const voters = await startVoters(mesh, 20, (at) => 1_013 * at);

    const { value, packets } = await mesh.measure(() =>
      mesh.user.decide({ ...asked, voters, rule: 'byzantine' }),
    );
    expect(value.outcome).toBe('yes');
    expect(packets['decision/ballot']).toBeLessThanOrEqual(20 * 9);
  }));

test('40 long rankings give an outcome, although their certificate fits no message', () =>
  onLargeMesh({ nodes: 4 }, async (mesh) => {
    const options = range(32, (at) => `${at}`.padEnd(200, '.'));
    const voters = await mesh.start(range(40, (at) => ({ name: `w${at}`, onBallot: () => options })));

    const result = await mesh.user.decide({ question: 'Which?', options, voters, rule: 'ranked' });
    expect(result).toMatchObject({ outcome: options[0], missing: [] });
  }));

test('a BFT vote whose ballots fit no proposal ends within seconds, and says why', () =>
  onLargeMesh({ nodes: 4 }, async (mesh) => {
    const options = range(32, (at) => `${at}${chinese(254)}`);
    const opinion = chinese(1_000);
    const voters = await Promise.all(
      range(150, async (at) => {
        const voter = await connectAgent({ name: `w${at}`, nodes: [addressOfPlace(at % 4)] });
        onBallot(voter, () => ({ choice: options[0]!, opinion }));
        return voter.did;
      }),
    );
    await pause(3_000);

    const { value, ms } = await mesh.measure(() =>
      mesh.user.decide({ question: 'Which?', options, voters, rule: 'byzantine' }),
    );
    expect(value).toMatchObject({ outcome: 'undecided', reason: 'ballots-too-large' });
    expect(ms).toBeLessThan(4_000);
  }));

test.runIf(isLong).for(['unanimity', 'byzantine'] as const)(
  '256 voters on 34 nodes vote by %s, and a refusal names the longest question',
  (rule) =>
    onLargeMesh({ nodes: 34 }, async (mesh) => {
      const voters = await startVoters(mesh, 257);
      const vote = (question: string, count = 256) =>
        mesh.user.decide({ ...asked, question, rule, voters: voters.slice(0, count) });

      await expect(vote('Go?', 257)).rejects.toThrow('256');
      const refusal = await vote('x'.repeat(65_536)).catch((error: unknown) => error);
      expect(refusal).toMatchObject({ code: 'AMP-1002', facts: { path: 'question' } });

      const lengthMax = Number(/at most (\d+)/.exec(String(refusal))![1]);
      expect(await vote('x'.repeat(lengthMax))).toMatchObject({ outcome: 'yes', missing: [] });
    }),
);
