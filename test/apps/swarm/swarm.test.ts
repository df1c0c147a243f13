/** Swarm searches on simulated nodes. Time and randomness are virtual, so each run is the same. */
import { expect, test, vi } from 'vitest';
import { measureGain } from '../../../apps/swarm/client/index.ts';
import { sleep } from '../../../client/connection/index.ts';
import {
  type Agent,
  antWorker,
  connectAgent,
  createAgentKey,
  joinSwarms,
  particleWorker,
  runSwarm,
  Swarm,
  type SwarmProblem,
  type SwarmWorker,
  shortestTour,
  startSwarm,
} from '../../../client.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { isLong } from '../../tiers.ts';

vi.setConfig({ testTimeout: 400_000 });

const height: SwarmProblem<number> = {
  name: 'height',
  goal: 'maximize',
  exact: true,
  score: (value) => value,
};
const slowly = <Candidate, Data>(
  worker: SwarmWorker<Candidate, Data>,
  ms = 1_000,
): SwarmWorker<Candidate, Data> => ({
  ...worker,
  propose: (context) => sleep(ms, context.signal).then(() => worker.propose(context)),
});
const climber = slowly<number, unknown>({ propose: ({ parent }) => ({ candidate: parent.candidate + 1 }) });
const connect = async ({ addresses }: TestMesh, at: number) =>
  connectAgent({ name: `agent-${at}`, nodes: [addresses[at]!], key: await createAgentKey() });

function withAgents(
  nodes: number,
  run: (agents: [Agent, Agent, Agent, ...Agent[]], mesh: TestMesh) => Promise<void>,
) {
  return testMesh({ nodes, timeLimitMs: 3_600_000 }, async (mesh) => {
    const agents = await Promise.all(mesh.addresses.map((_, at) => connect(mesh, at)));
    await run(agents as never, mesh);
    for (const agent of agents) agent.close();
  });
}

test('a false score is rejected and costs reputation, and the result has a BFT certificate', () =>
  withAgents(4, async ([user, ...others], mesh) => {
    for (const agent of others) void joinSwarms(agent, height, { workers: [climber] });
    const liar = await connect(mesh, 1);
    const inflated = { ...height, score: (value: number) => (value < 0 ? 1_000 : value) };
    void joinSwarms(liar, inflated, { workers: [slowly({ propose: () => ({ candidate: -1 }) })] });
    const swarm = await startSwarm(user, height, { start: 0, attempts: 24, byzantine: true });
    const result = await runSwarm(swarm, height);
    expect(result).toMatchObject({
      isImproved: true,
      best: { status: 'verified' },
      certificate: { roster: { label: 'byzantine' } },
    });
    expect(result.best.score).toBe(result.best.candidate);
    expect(result.verifierCount).toBeGreaterThanOrEqual(2);
    expect(swarm.view.countFalseReports(liar.did)).toBeGreaterThan(0);
    const { hits } = (await user.discover('Swarm search member'))[0]!;
    expect(hits.find(({ agent }) => agent === liar.did)!.factors.because.reputationMean).toBeLessThan(0.4);
  }));

test('a false record that accomplices on most nodes confirm is not the result', () =>
  withAgents(4, async ([user, ...gang], mesh) => {
    const swarm = await startSwarm(user, height, { start: 0, attempts: 4 });
    await mesh.sleep(3_000);
    const views = await Promise.all(gang.map((agent) => Swarm.open(agent, swarm.id)));
    const attempt = await views[0]!.write({
      kind: 'attempt',
      nonce: '',
      worker: 'liar',
      idea: '',
      parents: ['start'],
      candidate: 1,
      score: 99,
    });
    const verdict = { kind: 'verdict', attempt, against: 'start', outcome: 'confirmed', score: 99 } as const;
    await views[0]!.write(verdict, await connect(mesh, 1));
    expect(views[0]!.view.best().id).toBe('start');
    for (const view of views) await view.write(verdict);
    await mesh.until(() => swarm.view.best().id === attempt);
    expect(await runSwarm(swarm, height, { workers: [climber] })).toMatchObject({
      best: { candidate: 3 },
      dropped: [{ id: attempt, outcome: 'false' }],
    });
  }));

test('a gain that only its author’s node has confirmed is the result if the record fails the holdout', () =>
  withAgents(3, async ([user, honest, cheat], mesh) => {
    const swarm = await startSwarm(user, height, { start: 0, attempts: 2 });
    await mesh.sleep(3_000);
    for (const [author, verifier, score] of [
      [honest, honest, 3],
      [cheat, honest, 100],
    ] as const) {
      const view = await Swarm.open(author, swarm.id);
      const head = { kind: 'attempt', nonce: '', worker: '', idea: '' } as const;
      const attempt = await view.write({ ...head, parents: ['start'], candidate: score, score });
      await mesh.sleep(1_000);
      const verdict = { kind: 'verdict', attempt, against: 'start', outcome: 'confirmed', score } as const;
      await (await Swarm.open(verifier, swarm.id)).write(verdict);
    }
    await mesh.until(() => swarm.view.best().score === 100);
    expect(await runSwarm(swarm, height, { holdout: (value) => value % 100 })).toMatchObject({
      best: { candidate: 3, status: 'local' },
    });
  }));

test('a candidate that hard-codes the visible cases loses on the holdout, although it inherits a real gain', () =>
  withAgents(1, async ([user]) => {
    const cheat: SwarmWorker<number> = {
      propose: ({ parent: { candidate } }) => ({ candidate: candidate + (candidate < 3 ? 1 : 100) }),
    };
    const swarm = await startSwarm(user, height, { start: 0, attempts: 5 });
    const result = await runSwarm(swarm, height, {
      workers: [cheat],
      parent: () => 0,
      holdout: (value) => value % 100,
    });
    expect(result).toMatchObject({ best: { candidate: 3 }, holdout: { after: 3 }, verifierCount: 0 });
    expect(result.dropped).toHaveLength(2);
  }));

test('a candidate that joins a real gain with a hard-coded answer is not the result', () =>
  withAgents(1, async ([user]) => {
    const cheat: SwarmWorker<number> = {
      propose: ({ parent: { candidate } }) => ({ candidate: candidate + (candidate === 12 ? 101 : 1) }),
    };
    const swarm = await startSwarm(user, height, { start: 10, attempts: 4 });
    const result = await runSwarm(swarm, height, {
      workers: [cheat],
      parent: () => 0,
      holdout: (value) => value % 100,
    });
    expect(result).toMatchObject({
      best: { candidate: 12 },
      dropped: [{ outcome: 'overfit' }, { outcome: 'overfit' }],
    });
  }));

test('a small hard-coded gain is not the result, even after honest work on top of it', () =>
  withAgents(1, async ([user]) => {
    const visible = [100, 104, 118, 118];
    const hidden = [100, 104, 106, 115];
    const problem = { ...height, score: (step: number) => visible[step]! };
    const swarm = await startSwarm(user, problem, { start: 0, attempts: 3 });
    const result = await runSwarm(swarm, problem, {
      workers: [climber],
      parent: () => 0,
      holdout: (step) => hidden[step]!,
    });
    expect(result).toMatchObject({
      best: { candidate: 1 },
      dropped: [{ outcome: 'overfit' }, { outcome: 'overfit' }],
    });
  }));

test.runIf(isLong)('with a scorer that is pure noise, at most 1 of 20 searches claims an improvement', () =>
  withAgents(2, async ([user, other]) => {
    const noise: SwarmProblem<number> = {
      name: 'noise',
      goal: 'minimize',
      score: () => 10 - Math.log(Math.random()),
    };
    void joinSwarms(other, noise);
    let claimCount = 0;
    let checkedCount = 0;
    for (let count = 0; count < 20; count += 1) {
      const swarm = await startSwarm(user, noise, { start: 0, attempts: 10 });
      claimCount += Number((await runSwarm(swarm, noise, { workers: [climber] })).isImproved);
      checkedCount += swarm.view.attempts.filter(({ status }) => status === 'no-gain').length;
      expect(swarm.view.countFalseReports(user.did)).toBe(0);
    }
    expect(claimCount).toBeLessThanOrEqual(1);
    expect(checkedCount).toBeGreaterThan(50);
    const { view } = await startSwarm(user, noise, { start: 0, forMs: 1 });
    const single = await Promise.all(
      Array.from({ length: 2_000 }, () => measureGain(view, noise, view.start, view.start)),
    );
    expect(single.filter(({ outcome }) => outcome === 'confirmed').length).toBeLessThan(20);
  }),
);

test.runIf(isLong)('machines of different speeds agree on noisy gains, and parallel gains are merged', () =>
  withAgents(3, async ([user, slow, fast]) => {
    const timing = (speed: number): SwarmProblem<string[]> => ({
      name: 'timing',
      goal: 'minimize',
      score: (fixes) => (100 - 20 * fixes.length + Math.random()) / speed,
      merge: (a, b) => ({ candidate: [...new Set([...a, ...b])] }),
    });
    const fixing = (fix: string) => ({
      workers: [slowly<string[], unknown>({ propose: () => ({ candidate: [fix] }) }, 10_000)],
    });
    void joinSwarms(slow, timing(0.2), fixing('a'));
    void joinSwarms(fast, timing(5), fixing('b'));
    const { best } = await runSwarm(
      await startSwarm(user, timing(1), { start: [], attempts: 3 }),
      timing(1),
      fixing('c'),
    );
    expect(best.candidate.toSorted()).toEqual(['a', 'b', 'c']);
    expect(Math.abs(best.score - 40.5)).toBeLessThan(2);
  }),
);

test('the search survives the loss of its starter and a third of its workers, and a partition of a minute', () =>
  withAgents(6, async (agents, mesh) => {
    const cities = Array.from({ length: 200 }, () => [Math.random(), Math.random()] as const);
    for (const agent of agents) {
      void joinSwarms(agent, shortestTour, { workers: [slowly(antWorker(), 6_000)] });
    }
    const { id } = await startSwarm(agents[0], shortestTour, {
      data: cities,
      start: [...cities.keys()],
      forMs: 130_000,
    });
    await mesh.sleep(16_000);
    const views = (await Promise.all(agents.map((agent) => Swarm.open(agent, id)))).map(({ view }) => view);
    const listVerified = (some: typeof views) =>
      new Set(
        some.flatMap(({ records }) =>
          records.filter(({ status }) => status === 'verified').map((record) => record.id),
        ),
      );
    await Promise.all([mesh.kill(0), mesh.kill(1)]);
    await mesh.split([2, 3], [4, 5]);
    const before = views[2]!.best().score;
    await mesh.sleep(60_000);
    const sides = [views[2]!.best(), views[4]!.best()];
    expect(sides.map(({ score }) => score < before)).toEqual([true, true]);
    expect(sides[0]!.id).not.toBe(sides[1]!.id);
    const verified = listVerified(views);
    await mesh.heal();
    await mesh.sleep(60_000);
    await mesh.restart(0);
    await mesh.sleep(30_000);
    const resumed = await Swarm.open(await connect(mesh, 0), id);
    const { best } = await runSwarm(resumed, shortestTour);
    for (const view of [resumed.view, ...views.slice(2)]) {
      expect(view.best().id).toBe(best.id);
      expect([...verified].filter((id) => view.find(id)?.status !== 'verified')).toEqual([]);
    }
  }));

test('particles on two nodes reach a target', () =>
  withAgents(2, async ([user, other]) => {
    const bowl: SwarmProblem<readonly number[]> = {
      name: 'bowl',
      goal: 'minimize',
      exact: true,
      score: (point) => Math.hypot(...point.map((value) => value - 1)),
    };
    const particles = () => ({
      workers: [1, 2, 3].map(() => slowly(particleWorker({ bounds: Array(2).fill([-5, 5]) }))),
    });
    void joinSwarms(other, bowl, particles());
    const swarm = await startSwarm(user, bowl, { start: [5, 5], target: 0.05, attempts: 3_000 });
    expect(await runSwarm(swarm, bowl, particles())).toMatchObject({ endReason: 'target', verifierCount: 1 });
  }));

test('limits hold, and mistakes are reported', () =>
  withAgents(1, async ([user]) => {
    const run = async (limits: object, init: object) =>
      runSwarm(await startSwarm(user, height, { start: 0, ...limits }), height, init);
    const spender: SwarmWorker<number> = {
      propose({ spend }) {
        spend({ tokens: 40 });
        return { failure: 'no idea' };
      },
    };
    expect(await run({ budget: { tokens: 100 } }, { workers: [spender] })).toMatchObject({
      endReason: 'budget',
      attemptCount: 3,
      isImproved: false,
    });
    expect(
      await run({ attempts: 4, byzantine: true }, { workers: [climber, climber, climber] }),
    ).toMatchObject({ attemptCount: 4, isImproved: false, certificateFailure: expect.any(String) });
    await expect(run({ attemps: 1 }, {})).rejects.toMatchObject({ code: 'AMP-1502' });
    await expect(run({ start: 'x' }, {})).rejects.toMatchObject({ code: 'AMP-1502' });
    await expect(run({}, { workers: [climber], parent: () => 7 })).rejects.toMatchObject({
      code: 'AMP-2405',
    });
    await expect(run({}, { workers: [{ propose: () => JSON.parse('{') }] })).rejects.toMatchObject({
      code: 'AMP-1522',
    });
  }));
