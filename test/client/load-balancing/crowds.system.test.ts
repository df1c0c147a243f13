/** Many callers, requesters or parts at once, in virtual time. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { type AgentDefinition, defineAgent, defineSkill, getDone, type Self } from '../../../client.ts';
import type { TestMesh } from '../../../testing/index.ts';
import { isLong } from '../../tiers.ts';
import { hour, play, range, report, type Scene, settle, sleep, tally } from './scene.ts';
import { drawArrivals, mean, serveCentrally } from './workload.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

async function time(work: () => Promise<unknown>): Promise<number> {
  const startedAt = Date.now();
  await work();
  return Date.now() - startedAt;
}

describe('distant workers', () => {
  const far = { nodes: 4, roundTripMs: 200 };
  const workerCount = isLong ? 100 : 30;
  const callerCount = workerCount / 2;
  const call = (self: Self, input: string) => self.call(report, input);
  const coalition = (self: Self, input: string) =>
    self.formCoalition({ goal: 'Write', parts: { one: report.with(input) } });

  async function startCrowd(scene: Scene) {
    const define = (at: number): AgentDefinition => ({
      ...scene.worker(`w${at}`),
      onBid: () => 0.5 + (0.2 * at) / workerCount,
    });
    await scene.mesh.start(...range(workerCount, (at) => defineAgent(define(at))));
    return scene.mesh.start(...range(callerCount, (at) => defineAgent({ name: `c${at}` })));
  }

  test.each([
    ['calls', call],
    ['coalitions', coalition],
  ])('a burst of %s, one for each worker, uses at least half of them', (name, send) =>
    play(far, async (scene) => {
      const callers = await startCrowd(scene);
      const times = await Promise.all(
        range(workerCount, (at) => time(() => send(callers[at % callerCount]!, '2000'))),
      );
      console.log(`burst of ${name}: ${mean(times)} ms on ${Object.keys(scene.counts).length} workers`);
      expect(Object.keys(scene.counts).length).toBeGreaterThanOrEqual(workerCount / 2);
      expect(mean(times)).toBeLessThan(3_500);
    }),
  );

  test('a stream of coalitions at 80 % load takes little longer than in a central queue', () =>
    play(far, async (scene) => {
      const callers = await startCrowd(scene);
      const load = {
        ...far,
        workerCount,
        callerCount,
        callCount: 2 * workerCount,
        meanMs: 2_000,
        load: 0.8,
        spread: 1,
      };
      const arrivals = drawArrivals(load, 101);

      const times = arrivals.map(async ({ atMs, caller, sizeMs }) => {
        await sleep(atMs);
        return time(() => coalition(callers[caller]!, String(sizeMs)));
      });
      const ratio = mean(await Promise.all(times)) / mean(serveCentrally(load, arrivals, 101));
      console.log(`stream of coalitions: ${ratio} times a central queue`);
      // Bids and tickets cost a coalition two round trips more than a call.
      expect(ratio).toBeLessThan(1.6);
    }));
});

test.each<[string, (self: Self, input: string) => Promise<unknown>]>([
  ['durable calls', (self, input) => self.call(report, input, { ...hour, durable: true })],
  [
    'tasks',
    ({ agent }, input) =>
      getDone(agent, { capability: report.description }, input, {
        deadlineMs: hour.timeoutMs,
        skill: 'report',
      }),
  ],
])('at 80 %% load, %s take at most 1.25 times as long as in a central queue', (name, send) =>
  play({}, async (scene) => {
    const load = {
      workerCount: 6,
      callerCount: 5,
      callCount: 100,
      meanMs: 5_000,
      load: 0.8,
      spread: 1,
      roundTripMs: 40,
    };
    await scene.pool(load.workerCount);
    const callers = await scene.callers(load.callerCount);
    const arrivals = drawArrivals(load, 101);

    const times = arrivals.map(async ({ atMs, caller, sizeMs }) => {
      await sleep(atMs);
      return time(() => send(callers[caller]!, String(sizeMs)));
    });
    const ratio = mean(await Promise.all(times)) / mean(serveCentrally(load, arrivals, 101));
    console.log(`${name}: ${ratio} times a central queue`);
    expect(ratio).toBeLessThan(1.25);
  }),
);

describe('calls', () => {
  test('first calls also spread after coalitions and named calls', () =>
    play({}, async (scene) => {
      await scene.pool(8);
      const callers = await scene.callers(10);
      for (const caller of callers) {
        await caller.formCoalition({ goal: 'Write', parts: { one: report.with('0') } });
        for (let at = 0; at < 8; at++) await caller.call(report, '0', { to: `w${at}` });
      }

      scene.runs.length = 0;
      for (const caller of callers) await caller.call(report, '50');
      expect(Object.keys(scene.counts).length).toBeGreaterThanOrEqual(4);
    }));

  test('a hanging replica with free places attracts few calls', () =>
    play({}, async (scene, mesh) => {
      const hang = report.handle((_, __, { signal }) => sleep(1e6, signal).then(() => 'ok'));
      await Promise.all([mesh.startOn(1, defineAgent({ name: 'hanging', skills: [hang] })), scene.pool(3)]);
      const ends: string[] = [];

      async function callInTurn(caller: Self): Promise<void> {
        for (let at = 0; at < 15; at++) {
          ends.push(
            ...Object.keys((await settle([caller.call(report, '1000', { timeoutMs: 20_000 })])).ends),
          );
        }
      }
      await Promise.all((await scene.callers(8)).map(callInTurn));
      // Each caller must find out for itself, which costs it two calls.
      expect(tally(ends).ok).toBeGreaterThanOrEqual(8 * (15 - 2));
    }));

  test('the queue of a crashed machine ends as unknown, and none of it runs elsewhere', () =>
    play({ nodes: 3 }, async (scene, mesh) => {
      await Promise.all([1, 2].map((node) => mesh.startOn(node, scene.worker(`w${node}`))));
      const ending = settle(range(10, (at) => mesh.user.call(report, `5000 ${at}`)));
      await sleep(1_000);
      await mesh.crash(2);
      expect([(await ending).ends, scene.counts]).toEqual([
        { ok: 5, unknown: 5 },
        { w1: 5, w2: 1 },
      ]);
    }));
});

describe('parts for experts', () => {
  const read = defineSkill({ name: 'read', description: 'Reads a letter', bidsSeeInput: true });

  interface Expert {
    readonly partCount: number;
    readonly workMs: number;
  }

  interface Letters {
    /** Each expert's bid for the parts of others. By default, it declines them. */
    readonly otherBid?: number;
    /** All parts of one expert have the same input. */
    readonly areEqual?: boolean;
  }

  /** The parts are sorted by their expert. */
  async function readLetters(
    mesh: TestMesh,
    experts: readonly Expert[],
    { otherBid, areEqual }: Letters = {},
  ) {
    let bidCount = 0;
    const define = ({ workMs }: Expert, at: number) =>
      defineAgent({
        name: `e${at}`,
        concurrency: 1,
        skills: [read.handle((text) => sleep(workMs).then(() => String(Number.parseInt(text, 10) === at)))],
        onBid({ input }) {
          bidCount += 1;
          return Number.parseInt(String(input), 10) === at ? 0.9 : otherBid;
        },
      });
    await mesh.start(...experts.map(define));

    const parts = experts.flatMap(({ partCount }, at) =>
      range(
        partCount,
        (number) => [`p${at}x${number}`, read.with(areEqual ? `${at}` : `${at} ${number}`)] as const,
      ),
    );
    const startedAt = Date.now();
    const { results } = await mesh.user.formCoalition({
      goal: 'Read',
      parts: Object.fromEntries(parts),
      ...hour,
    });
    const rightCount = Object.values(results).filter((result) => result === 'true').length;
    return { bidCount, rightCount, seconds: (Date.now() - startedAt) / 1_000 };
  }

  test('an expert does not idle while the parts of a slower one are listed first', () =>
    play({ roundTripMs: 10 }, async (_, mesh) => {
      const experts = [
        { partCount: 40, workMs: 2_000 },
        { partCount: 80, workMs: 1_000 },
      ];
      expect((await readLetters(mesh, experts)).seconds).toBeLessThan(1.05 * 80);
    }));

  test('parts with equal inputs share their bids, and each reaches its expert', () =>
    play({ nodes: 4, roundTripMs: 20 }, async (_, mesh) => {
      const count = isLong ? 100 : 20;
      const experts = range(count, () => ({ partCount: 10, workMs: 2_000 }));
      const { bidCount, rightCount, seconds } = await readLetters(mesh, experts, {
        otherBid: 0.3,
        areEqual: true,
      });

      // Each expert bids once for each input, and renews its bid when a part has waited for it.
      expect(bidCount).toBeLessThanOrEqual(count * count + 2 * 10 * count);
      expect(rightCount).toBe(10 * count);
      expect(seconds).toBeLessThan(1.1 * 20);
    }));
});
