/** What a search concludes from its scorer's runs, and how many it needs. Time and randomness are virtual. */
import { expect, test, vi } from 'vitest';
import { sleep } from '../../../client/connection/index.ts';
import {
  connectAgent,
  defineAgent,
  joinSwarms,
  runSwarm,
  type SwarmInit,
  type SwarmProblem,
  type SwarmWorker,
  startSwarm,
} from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

vi.setConfig({ testTimeout: 400_000 });

const value: SwarmProblem<number> = {
  name: 'value',
  goal: 'maximize',
  exact: true,
  score: (candidate) => candidate,
};
const adding = (step: number): SwarmWorker<number> => ({
  propose: ({ parent }) => ({ candidate: parent.candidate + step }),
});

function search(
  problem: SwarmProblem<number>,
  init: SwarmInit<number>,
  workers: SwarmWorker<number>[],
  seed = 1,
) {
  return testMesh({ nodes: 1, seed, timeLimitMs: 36_000_000 }, async ({ addresses }) => {
    const agent = await connectAgent({ name: 'user', nodes: [...addresses] });
    const swarm = await startSwarm(agent, problem, init);
    const startedAtMs = Date.now();
    const result = await runSwarm(swarm, problem, { workers });
    agent.close();
    return { ...result, view: swarm.view, tookMs: Date.now() - startedAtMs };
  });
}

test('a gain counts only from the smallest gain on, but small gains add up', async () => {
  const init = { start: 2.6311, attempts: 3 };
  expect(await search(value, init, [adding(1e-8)])).toMatchObject({ isImproved: false });
  expect(await search(value, { ...init, minGain: 0.5 }, [adding(0.1)])).toMatchObject({ isImproved: false });
  expect(await search(value, { ...init, minGain: 0.25 }, [adding(0.1)])).toMatchObject({ isImproved: true });
  expect(await search(value, { start: 1e8, attempts: 1 }, [adding(1)])).toMatchObject({ isImproved: true });
});

test('no reported score exceeds the maximum of a noisy scorer', async () => {
  const bounded = {
    ...value,
    exact: false,
    score: (candidate: number) => Math.min(2, candidate) - 0.6 * Math.random(),
  };
  for (const seed of [1, 2, 3, 4, 5]) {
    const { view, isImproved } = await search(bounded, { start: 1, attempts: 15 }, [adding(0.6)], seed);
    expect(isImproved).toBe(true);
    expect(Math.max(...view.attempts.flatMap(({ score, claimed }) => [score, claimed]))).toBeLessThanOrEqual(
      2,
    );
  }
});

test('a candidate that hangs does not keep the search past its time', async () => {
  const hanging = {
    ...value,
    score: (candidate: number) => (candidate > 1 ? sleep(600_000).then(() => 0) : candidate),
  };
  const { best, tookMs } = await search(hanging, { start: 0, forMs: 20_000 }, [adding(1)]);
  expect(best.candidate).toBe(1);
  expect(tookMs).toBeLessThan(25_000);
});

test('three noisy attempts, each a record, take at most 25 runs', async () => {
  let runs = 0;
  const score = (candidate: number) => {
    runs += 1;
    return candidate + Math.random();
  };
  const { best } = await search({ ...value, exact: false, score }, { start: 100, attempts: 3 }, [adding(10)]);
  expect(best.candidate).toBe(130);
  expect(runs).toBeLessThanOrEqual(25);
});

test('a thorough search runs every possible record again, however small its gain', async () => {
  const noisy = { ...value, exact: false, score: (candidate: number) => candidate + Math.random() };
  const listSkipped = async (thorough: boolean) => {
    const { view } = await search(noisy, { start: 100, attempts: 10, thorough }, [adding(0)]);
    return view.attempts.flatMap(({ id }) => view.verdictsOn(id)).filter(({ score }) => score === undefined);
  };
  expect(await listSkipped(true)).toEqual([]);
  expect(await listSkipped(false)).not.toEqual([]);
});

test('a gain is found although the machine became slower after the start was measured', async () => {
  let runs = 0;
  const score = (time: number) => time * (++runs > 3 ? 2 : 1) + Math.random();
  const timed: SwarmProblem<number> = { name: 'time', goal: 'minimize', score };
  const { best, view } = await search(timed, { start: 100, attempts: 1 }, [adding(-20)]);
  expect(best.candidate).toBe(80);
  expect(view.attempts[0]!.score).toBeCloseTo(80, -1);
});

test('defined agents certify a search, and their own ballot handlers are not asked', () =>
  testMesh({ nodes: 4 }, async (mesh) => {
    const onBallot = vi.fn(() => 'no');
    for (const at of [1, 2, 3]) {
      const [helper] = await mesh.startOn(
        at,
        defineAgent({ name: `helper-${at}`, ...(at > 1 && { onBallot }) }),
      );
      void joinSwarms(helper.agent, value);
    }
    const swarm = await startSwarm(mesh.user.agent, value, { start: 0, attempts: 2, byzantine: true });
    await mesh.until(async () => (await swarm.listMembers()).length === 3);
    const result = await runSwarm(swarm, value, { workers: [adding(1)] });
    expect(result.certificateFailure).toBeUndefined();
    expect(result.certificate).toMatchObject({ roster: { label: 'byzantine' } });
    expect(onBallot).not.toHaveBeenCalled();
  }));
