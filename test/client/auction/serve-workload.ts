/** Serves a workload with coalitions, on the real node code in virtual time. */
import { defineAgent, defineSkill, type Self } from '../../../client.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { meanSizeMs, range, speeds, type Times, type Workload } from './workload.ts';

export interface ServeInit {
  readonly seed: number;
  /** Each worker has done a few tasks of the mean size before. */
  readonly isTried: boolean;
  /** A faster worker is more confident. By default, all bid the same. */
  readonly bidsBySpeed?: boolean;
}

const render = defineSkill({ name: 'render', description: 'Renders a frame of a film', readOnly: true });
const triedCount = 5;

/** Starts each job at its time, from five requesters in turn. */
export async function timeJobs<Job extends { readonly atMs: number }>(
  mesh: TestMesh,
  jobs: readonly Job[],
  run: (requester: Self, job: Job) => Promise<unknown>,
): Promise<Times> {
  const requesters = await mesh.start(...range(5, (at) => defineAgent({ name: `studio${at}` })));

  async function time(job: Job, at: number): Promise<number | undefined> {
    await mesh.sleep(job.atMs);
    const startedAt = Date.now();
    const [end] = await Promise.allSettled([run(requesters[at % requesters.length]!, job)]);
    return end.status === 'fulfilled' ? Date.now() - startedAt : undefined;
  }
  return Promise.all(jobs.map(time));
}

export function serveWorkload(
  { jobs, timeoutMs }: Workload,
  { seed, isTried, bidsBySpeed }: ServeInit,
): Promise<Times> {
  const definitions = speeds.map((speed, at) =>
    defineAgent({
      name: `gpu${at}`,
      concurrency: 1,
      skills: [render.handle((size, self) => self.sleep(Number(size) / speed).then(() => 'done'))],
      onBid: () => (bidsBySpeed ? 0.9 - 0.04 * at : 0.6),
    }),
  );

  return testMesh({ seed, timeLimitMs: 1e7 }, async (mesh) => {
    // The order of their start must not reveal their speeds.
    const workers = await mesh.start(...definitions.toSorted(() => Math.random() - 0.5));
    for (let round = 0; isTried && round < triedCount; round++) {
      await Promise.all(workers.map((to) => mesh.user.call(render, String(meanSizeMs), { to })));
    }

    return timeJobs(mesh, jobs, (requester, { sizes }) => {
      const parts = Object.fromEntries(sizes.map((size, at) => [`p${at}`, render.with(String(size))]));
      return requester.formCoalition({ goal: 'Make a scene', parts, timeoutMs });
    });
  });
}
