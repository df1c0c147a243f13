/** A vote is held again if another replica can cast a missing ballot. */
import { expect, test } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { playMesh, sleep } from '../../crdt/long-histories/aging-mesh.ts';

/** The replicas of `judge` act in the order in which they are asked. */
function vote(acts: readonly string[]) {
  return playMesh({ nodes: 1 }, async (mesh) => {
    const left = [...acts];
    const ownBallots: string[] = [];
    mesh.boot(0);

    const judge = defineAgent({
      name: 'judge',
      async onBallot(_, self) {
        const act = left.shift();
        if (act === 'yes' || act === 'no') return act;

        if (act === 'leaves') self.agent.close();
        await sleep(100_000);
        return undefined;
      },
    });
    for (const _ of acts) await mesh.start(judge, 0);

    function onBallot() {
      ownBallots.push('yes');
      return 'yes';
    }
    const chair = await mesh.start(defineAgent({ name: 'chair', onBallot }), 0);
    await sleep(1_000);

    const startedAt = Date.now();
    const { outcome } = await chair.decide({
      question: 'Restart?',
      options: ['yes', 'no'],
      voters: ['chair', 'judge'],
      rule: 'unanimity',
      timeoutMs: 20_000,
    });
    return { outcome, ownBallots, left, ms: Date.now() - startedAt };
  });
}

test('two replicas that leave are replaced before the deadline, and the other voter is asked once', async () => {
  const result = await vote(['leaves', 'leaves', 'yes']);
  expect(result).toMatchObject({ outcome: 'yes', ownBallots: ['yes'] });
  expect(result.ms).toBeLessThan(20_000);
});

test('a replica that is silent until the deadline is replaced once, for half of the time', async () => {
  const result = await vote(['hangs', 'hangs', 'yes']);
  expect(result).toMatchObject({ outcome: 'undecided', left: ['yes'] });
  expect(Math.round(result.ms / 5_000) * 5).toBe(30);
});

test('a replica that dissents is not replaced', async () => {
  expect(await vote(['no', 'yes'])).toMatchObject({ outcome: 'undecided', left: ['yes'] });
});

test('a voter that begins to stop after it has accepted the invitation still casts its ballot', async () => {
  const { outcome, ms } = await playMesh({ nodes: 1 }, async (mesh) => {
    mesh.boot(0);
    const busyJudge = defineAgent({
      name: 'judge',
      onBallot: () => 'yes',
      async onMessage({ type }) {
        if (type !== 'invite') return;
        await sleep(0);
        void judge.stop(60_000);
        await sleep(50_000);
      },
    });
    const judge = await mesh.start(busyJudge, 0);
    const chair = await mesh.start(defineAgent({ name: 'chair' }), 0);
    await sleep(1_000);

    const startedAt = Date.now();
    const result = await chair.decide({ question: 'Restart?', options: ['yes', 'no'], voters: ['judge'] });
    return { outcome: result.outcome, ms: Date.now() - startedAt };
  });

  expect(outcome).toBe('yes');
  expect(ms).toBeLessThan(1_000);
});

test('a stopping voter waits for a ballot that begins during its other work', async () => {
  const outcome = await playMesh({ nodes: 1 }, async (mesh) => {
    mesh.boot(0);
    const slowJudge = defineAgent({
      name: 'judge',
      onBallot: (_, self) => self.sleep(3_000).then(() => 'yes'),
      async onMessage({ type }) {
        if (type !== 'invite') return;
        await sleep(0);
        void judge.stop(60_000);
        await sleep(1_000);
      },
    });
    const judge = await mesh.start(slowJudge, 0);
    const chair = await mesh.start(defineAgent({ name: 'chair' }), 0);
    await sleep(1_000);

    return (await chair.decide({ question: 'Restart?', options: ['yes', 'no'], voters: ['judge'] })).outcome;
  });

  expect(outcome).toBe('yes');
});
