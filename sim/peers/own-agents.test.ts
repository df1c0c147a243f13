/** Tests how a scenario configures user-written agents and collects their metrics. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { RandomStream } from '../clock/random.ts';
import { openScenario } from '../scenario/built-in.ts';
import { runExperiment } from '../scenario/experiment.ts';
import { runPeers } from './peers-model.ts';
import type { PeersScenario } from './peers-scenario.ts';
import { connectAgents, type TopologySettings } from './topology.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-agents-'));
afterAll(() => rmSync(folder, { recursive: true }));

const behaviour = join(folder, 'holds.ts');
writeFileSync(
  behaviour,
  `export const settings = { level: 1, stubborn: false };
export default (index, agentCount, { level, stubborn }) => ({
  start(context) { context.after(100, 'now'); },
  on(message, context) {
    if (message.type !== 'alarm') return;
    context.measure('level', stubborn ? 10 : level);
    if (stubborn) context.count('stubborn');
    if (index === 0) context.measure('neighbours', context.neighbours().length);
    if (context.random() < 0.5) context.measure('seldom', 4);
  },
});
`,
);

const scenario: PeersScenario = {
  peers: 5,
  network: { latency: { kind: 'constant', ms: 10 } },
  phases: { bootMs: 100, runMs: 500, settleMs: 100 },
  behaviour,
};

test('settings reach every agent, and a seeded group can have different ones', () => {
  const run = (seed: number) =>
    runPeers(
      { ...scenario, settings: { level: 2 }, population: [{ share: 0.4, settings: { stubborn: true } }] },
      seed,
    ).result;
  const { metrics, agentFigures, series } = run(1);
  expect(metrics).toMatchObject({ level: (3 * 2 + 2 * 10) / 5, stubborn: 2, neighbours: 4 });
  const who = agentFigures!.stubborn!.values;
  expect(agentFigures!.level).toEqual({
    kind: 'measure',
    values: who.map((index) => (index === 1 ? 10 : 2)),
  });
  expect([2, 3, 4].some((seed) => run(seed).agentFigures!.stubborn!.values.join() !== who.join())).toBe(true);
  const curve = series!.filter(({ metric }) => metric === 'stubborn').map(({ value }) => value);
  expect(curve).toEqual([...curve].sort((a, b) => a - b));
  expect(curve.at(-1)).toBe(2);
});

test('a file gives each agent a row of settings, and one with too few rows is refused', () => {
  const population = join(folder, 'levels.csv');
  writeFileSync(population, 'level,stubborn\n1,false\n2,false\n3,true\n4,false\n5,false\n');
  const run = (peers: number) => runPeers({ ...scenario, peers, population }, 1).result;
  expect(run(5).agentFigures!.level!.values).toEqual([1, 2, 10, 4, 5]);
  expect(Object.keys(run(5).outside!)[0]).toMatch(/^file .*levels\.csv$/);
  expect(() => run(6)).toThrow(/levels\.csv has 5 rows for 6 agents/);
});

test('any counter or measurement can be a metric with a threshold, and an unmeasured one is missing, not 0', async () => {
  const path = join(folder, 'holds.yaml');
  const text = `name: holds
question: Who holds what?
model: peers
parameters: { level: 1 }
peers: 1
network: { latency: { kind: constant, ms: 10 } }
phases: { bootMs: 100, runMs: 500, settleMs: 100 }
behaviour: ${behaviour}
settings: { level: $level }
metrics: { level: what they hold, seldom: what few hold, never: what nobody counts }
thresholds: [{ metric: level, statistic: min, atLeast: 3 }]
seeds: 1..6
`;
  writeFileSync(path, text);
  const { summary } = await runExperiment(openScenario(path), {
    folder: join(folder, 'out'),
    grid: { level: [3] },
  });
  expect(summary!.ok).toBe(true);
  const figure = readFileSync(join(folder, 'out/figures/level-over-time.svg'), 'utf8');
  expect(figure).toMatch(/^<svg xmlns=.*what they hold/s);
  const [{ metrics }] = summary!.points as [(typeof summary & object)['points'][number]];
  expect(metrics.level).toMatchObject({ mean: 3, count: 6 });
  expect(metrics.seldom).toMatchObject({ mean: 4 });
  expect(metrics.seldom!.count).toBeLessThan(6);
  expect(metrics.never).toMatchObject({ mean: 0, count: 6 });
  const wrong = (from: string, to: string) => () => {
    writeFileSync(path, text.replace(from, to));
    return openScenario(path);
  };
  expect(wrong('{ level: $level }', '{ lvel: 2 }')).toThrow(
    /holds\.yaml:9:1: .*no setting `lvel`, only level, stubborn/,
  );
  expect(wrong('{ level: $level }', '{ level: high }')).toThrow(/takes a number as `level`, not "high"/);
});

test('a search gives as many agents as it asks for', () => {
  const path = join(folder, 'searches.ts');
  writeFileSync(
    path,
    `export default (index) => ({
  capability: 'keeps the books',
  start(context) { if (index === 4) context.after(200, 'now'); },
  on(message, context) {
    if (message.type === 'alarm')
      for (const limit of [undefined, 2])
        context.send({ type: 'query', request: 'r' + limit, what: 'discover', text: 'keeps the books', limit });
    if (message.type === 'found') context.measure(message.request, message.items[0].hits.length);
  },
});
`,
  );
  const { metrics } = runPeers({ ...scenario, behaviour: path }, 1).result;
  expect(metrics.rundefined).toBeGreaterThan(2);
  expect(metrics.r2).toBe(2);
});

describe('agents are connected', () => {
  const linesOf = (topology: TopologySettings, count: number) =>
    connectAgents(topology, count, RandomStream.fromSeed(3))!;

  test.each<[TopologySettings, number, number]>([
    [{ kind: 'ring', neighbours: 4 }, 20, 4],
    [{ kind: 'grid' }, 25, 4],
    [{ kind: 'small-world', neighbours: 4, rewiredShare: 0.2 }, 50, 4],
    [{ kind: 'scale-free', neighbours: 2 }, 50, 3.88],
    [{ kind: 'random', neighbours: 6 }, 50, 6],
  ])('as %o, both ways, with so many neighbours on average', (topology, count, mean) => {
    const lines = linesOf(topology, count);
    lines.forEach((others, agent) => {
      expect(others).not.toContain(agent);
      for (const other of others) expect(lines[other]).toContain(agent);
    });
    expect(lines.flat().length / count).toBeCloseTo(mean, 0);
  });

  test('by hubs in a scale-free graph, and not in a ring', () => {
    const most = (topology: TopologySettings) =>
      Math.max(...linesOf(topology, 200).map((line) => line.length));
    expect(most({ kind: 'scale-free', neighbours: 2 })).toBeGreaterThan(12);
    expect(most({ kind: 'ring', neighbours: 4 })).toBe(4);
  });
});
