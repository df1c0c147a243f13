/** A program that prints one figure of a healthy mesh. `overhead.long.test.ts` also runs it on the code of 0.8.0. */
import { testMesh } from '../../../testing/index.ts';
import { runFleet } from '../roster/simulated-fleet.ts';
import { pause } from './scene.ts';
import { type Way, ways } from './sick-scene.ts';

const slowdowns = [1, 1, 2, 4];
const workers = [...slowdowns.keys()];
const slotsEach = 4;
const windowMs = 900_000;

/** Seconds of good work that are done under a full backlog. Tasks take 0.1 to 100 s, and every tenth fails everywhere. */
function measureThroughput(way: Way): Promise<number> {
  return testMesh({ nodes: 2, timeLimitMs: 1e7 }, async (mesh) => {
    const lengths = Array.from({ length: 10_000 }, (_, at) => 0.1 * 1_000 ** ((at * Math.SQRT2) % 1));
    async function work(worker: number, input: string): Promise<string> {
      await pause(1_000 * lengths[Number(input)]! * slowdowns[worker]!);
      if (Number(input) % 10 === 0) throw new Error('The input is bad');
      return 'weighed';
    }
    const run = await way(mesh, workers, work, slotsEach);
    await mesh.sleep(3_000);

    const endsAt = Date.now() + windowMs;
    let taskCount = 0;
    let doneSeconds = 0;
    async function keepAsking(): Promise<void> {
      while (Date.now() < endsAt) {
        const task = taskCount++;
        const [{ status }] = await Promise.allSettled([run(String(task))]);
        if (status === 'fulfilled' && Date.now() < endsAt) doneSeconds += lengths[task]!;
      }
    }
    await Promise.all(Array.from({ length: 2 * slotsEach * workers.length }, keepAsking));
    return doneSeconds;
  });
}

function measureIdleBytes(): Promise<number> {
  let byteCount = 0;
  const onPeer: NonNullable<Parameters<typeof runFleet>[0]['onPeer']> = (_, { transport }) => {
    const start = transport.start.bind(transport);
    transport.start = (listener) =>
      start((event) => {
        if ('bytes' in event) byteCount += event.bytes.length;
        return listener(event);
      });
  };

  return runFleet({ hostCount: 100, onPeer }, async () => {
    await pause(120_000);
    byteCount = 0;
    await pause(300_000);
    return byteCount;
  });
}

/** CPU microseconds of a call, in the cheapest of ten rounds. It covers both clients and both nodes, but no sockets. */
function measureCallCpu(): Promise<number> {
  return testMesh({ nodes: 2, timeLimitMs: 1e7 }, async (mesh) => {
    const run = await ways.call(mesh, workers, async () => 'weighed');
    const rounds = [];
    for (let round = 0; round < 10; round++) {
      const before = process.cpuUsage();
      for (let batch = 0; batch < 250; batch++) await Promise.all(workers.map(() => run('')));
      const { user, system } = process.cpuUsage(before);
      rounds.push((user + system) / 1_000);
    }
    return Math.min(...rounds);
  });
}

const figure = process.argv[2]!;
const measure = { idle: measureIdleBytes, cpu: measureCallCpu }[figure];
console.log(await (measure?.() ?? measureThroughput(ways[figure as keyof typeof ways])));
