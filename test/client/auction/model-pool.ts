/** Workers that hold one model each. Loading another takes 20 s, a request takes 3 s, and only a worker knows what it holds. */
import { defineAgent, defineSkill } from '../../../client.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { testMesh } from '../../../testing/index.ts';
import { timeJobs } from './serve-workload.ts';
import { range, type Times } from './workload.ts';

export interface PoolInit {
  readonly seed: number;
  readonly modelCount: number;
  /** The mean time between two requests. */
  readonly gapMs: number;
  /** Halfway through, the least popular model becomes the most popular. */
  readonly shifts?: boolean;
}

interface Worker {
  model: number;
  freeAt: number;
}

const workerCount = 6;
const requestCount = 120;
const infer = defineSkill({ name: 'infer', description: 'Runs a model', readOnly: true, bidsSeeInput: true });

const costOf = (worker: Worker, model: number) => (worker.model === model ? 3_000 : 23_000);
const makeWorkers = ({ modelCount }: PoolInit) =>
  range(workerCount, (at): Worker => ({ model: at % modelCount, freeAt: 0 }));

function use(worker: Worker, model: number): number {
  const costMs = costOf(worker, model);
  worker.model = model;
  return costMs;
}

function drawRequests({ seed, modelCount, gapMs, shifts }: PoolInit) {
  const next = createRandom(seed);
  let atMs = 0;
  return range(requestCount, (at) => {
    atMs -= gapMs * Math.log(1 - next());
    const rank = Math.floor(modelCount * next() ** 1.6);
    return { atMs, model: shifts && at >= requestCount / 2 ? modelCount - 1 - rank : rank };
  });
}

/** `hash` is perfect: it spreads the models evenly, and balances among the workers of one model. No router has a deadline. */
export function route(kind: 'queue' | 'hash' | 'earliest', init: PoolInit): Times {
  const workers = makeWorkers(init);
  const bucketCount = Math.min(workerCount, init.modelCount);

  return drawRequests(init).map(({ atMs, model }) => {
    const ranks = workers.map((worker, at) => {
      if (kind === 'earliest') return Math.max(atMs, worker.freeAt) + costOf(worker, model);
      return kind === 'queue' || at % bucketCount === model % bucketCount ? worker.freeAt : Infinity;
    });
    const worker = workers[ranks.indexOf(Math.min(...ranks))]!;
    worker.freeAt = Math.max(atMs, worker.freeAt) + use(worker, model);
    return worker.freeAt - atMs;
  });
}

export function auction(bidsBy: 'confidence' | 'time', init: PoolInit): Promise<Times> {
  const definitions = makeWorkers(init).map((worker, at) =>
    defineAgent({
      name: `gpu${at}`,
      concurrency: 1,
      skills: [infer.handle((model, self) => self.sleep(use(worker, Number(model))).then(() => 'done'))],
      onBid({ input }) {
        if (bidsBy === 'time') return { confidence: 0.7, timeMs: 1.25 * costOf(worker, Number(input)) };
        return worker.model === Number(input) ? 0.9 : 0.35;
      },
    }),
  );

  return testMesh({ nodes: 2, seed: init.seed, timeLimitMs: 1e7 }, async (mesh) => {
    await mesh.start(...definitions);
    return timeJobs(mesh, drawRequests(init), (requester, { model }) =>
      requester.formCoalition({ goal: 'Answer a request', parts: { reply: infer.with(String(model)) } }),
    );
  });
}
