/** Compares the swarm with other uses of the same number of attempts. */
import { describe } from '../../../analysis/intervals.ts';
import { meanOf } from '../../../analysis/statistics.ts';
import { shortestTour, type WorkerPort } from '../../../apps/swarm/client/index.ts';
import { atLeast, type BenchPart, round } from '../report.ts';
import type { Instance } from './problems.ts';
import { type BenchMesh, openPrivatePort, runWorker, searchOnMesh, withoutTraces } from './run-workers.ts';

const workerCount = 8;

export async function measureQuality(
  { connect, isTiny, progress }: BenchMesh,
  instance: Instance,
): Promise<BenchPart> {
  const [seedCount, attempts] = isTiny ? [1, 2] : [10, 25];
  const agents = await connect(workerCount);
  const { gain, start } = (await openPrivatePort(instance)).view;
  const openPorts = (count: number) =>
    Promise.all(Array.from({ length: count }, () => openPrivatePort(instance)));
  const bestOf = (ports: WorkerPort[]) =>
    ports.map(({ view }) => view.byClaim[0]!.score).sort((a, b) => gain(b, a))[0]!;
  const rows: Record<string, number>[] = [];
  for (let seed = 1; seed <= seedCount; seed += 1) {
    const run = (ports: WorkerPort[]) =>
      Promise.all(
        ports.map((port, at) =>
          runWorker(port, instance, (attempts * workerCount) / ports.length, `${seed} ${at}`),
        ),
      );
    const onMesh = async (change: (port: WorkerPort, at: number) => WorkerPort) =>
      (await searchOnMesh(agents, instance, (ports) => run(ports.map(change)))).best.score;
    const [isolated, single, unshared] = [
      await openPorts(workerCount),
      await openPorts(1),
      await openPorts(workerCount),
    ];
    await run(isolated);
    await run(single);
    await onMesh(({ deposit, sense }, at) => ({ ...unshared[at]!, deposit, sense }));
    rows.push({
      swarm: await onMesh((port) => port),
      'no traces': await onMesh(withoutTraces),
      'no shared memory': bestOf(unshared),
      isolated: bestOf(isolated),
      'one long run': bestOf(single),
    });
    progress?.(`${instance.name}, seed ${seed}: ${JSON.stringify(rows.at(-1))}`);
  }
  const mean = (arm: string) => meanOf(rows.map((row) => row[arm]!));
  const share = (arm: string) =>
    round(gain(mean(arm), start.score) / gain(mean('one long run'), start.score));
  const wins = (arm: string) => rows.filter((row) => gain(row.swarm!, row[arm]!) > 0).length;
  const { name } = instance;
  const figures: Record<string, number> = { [`${name}: start`]: start.score };
  for (const arm of Object.keys(rows[0]!)) {
    figures[`${name}, ${arm}: mean score`] = mean(arm);
    figures[`${name}, ${arm}: share of the long run's gain`] = share(arm);
    if (arm !== 'swarm') figures[`${name}, ${arm}: seeds in which the swarm is better`] = wins(arm);
  }
  const goals = [
    atLeast(`${name}: share of the long run's gain`, share('swarm'), 0.9),
    ...(instance.problem === shortestTour
      ? [atLeast(`${name}: wins against isolated workers`, wins('isolated'), 8)]
      : []),
  ];
  return { figures, goals };
}

/** Ten seeds cannot show a small effect, so these workers share their attempts and traces in memory, which allows hundreds. */
export async function measureTraces(
  instance: Instance,
  seedCount: number,
  attempts: number,
): Promise<BenchPart> {
  async function search(seed: number, change: (port: WorkerPort) => WorkerPort): Promise<number> {
    const port = change(await openPrivatePort(instance, workerCount));
    await Promise.all(
      Array.from({ length: workerCount }, (_, at) => runWorker(port, instance, attempts, `${seed} ${at}`)),
    );
    return port.view.gain(port.view.byClaim[0]!.score, port.view.start.score);
  }
  const pairs: (readonly [number, number])[] = [];
  for (let seed = 1; seed <= seedCount; seed += 1)
    pairs.push([await search(seed, (port) => port), await search(seed, withoutTraces)]);
  const plainGain = meanOf(pairs.map(([, plain]) => plain));
  const { mean, interval } = describe(pairs.map(([traced, plain]) => (100 * (traced - plain)) / plainGain));
  const name = `${instance.name}, ${workerCount * attempts} attempts: traces raise the gain by, %`;
  return { figures: { [name]: round(mean), [`${name} (margin)`]: round(interval.high - mean) }, goals: [] };
}
