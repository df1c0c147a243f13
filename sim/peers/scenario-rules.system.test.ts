/** Replaced rules and scripted teams, on simulated and on real nodes. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { runLiveTeam } from '../../cli/sim/live-team.ts';
import { findChanged } from '../behaviour/index.ts';
import { answerAblation, describeAblation, findAblation } from '../scenario/ablation.ts';
import { openScenario } from '../scenario/built-in.ts';
import { planRuns, runTask } from '../scenario/run-task.ts';
import { summarise } from '../scenario/summary.ts';
import type { PeersScenario } from './index.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-rules-'));
afterAll(() => rmSync(folder, { recursive: true }));
const slow = { timeout: 300_000 };

function write(name: string, content: unknown): string {
  writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content));
  return join(folder, name);
}

function study(keys: object, variant = ['baseline']) {
  const network = { latency: { kind: 'constant', ms: 2 } };
  const file = openScenario(
    write('s.yaml', { name: 's', question: 'Why?', model: 'peers', peers: 2, network, ...keys }),
  );
  const runs = planRuns(file, { variant }, [1], '').map((task) => runTask(task, [file.model]));
  return { file, runs, metrics: runs.map(({ result }) => result.metrics) };
}

/** The liar is cheaper, so it leads until the mesh knows better. */
const team = (count: number, ask = {}) => ({
  agents: [{ accuracy: 1 }, { lies: 'wrong', price: 0 }],
  cases: { count },
  ask: { rateShare: 1, callMs: 5, pauseMs: 5, ...ask },
});

test('an ablation shows what ratings contribute, and which variant changes nothing', slow, () => {
  const contrary = write('contrary.ts', 'export const reputation = (grades, standard) => 1 - standard;');
  const { file, runs, metrics } = study(team(10), ['baseline', 'no-reputation', 'no-traces', contrary]);
  expect(metrics[0]!.accuracy).toBeGreaterThan(0.6);
  expect(metrics[1]).toMatchObject({ accuracy: 0, liarShare: 1, cost: 0, recall: 1 });
  expect(metrics[3]!.accuracy).toBeLessThan(0.4);
  const ablation = findAblation(file, summarise(file, runs), runs)!;
  expect(ablation.unchanged).toEqual(['no-traces']);
  const rows = describeAblation(ablation).tables[0]!.map(
    ([variant, , difference]) => `${variant}: ${difference}`,
  );
  expect(rows).toContain(/with (.*) against the baseline/.exec(answerAblation(ablation))?.[1]);
  const curve = runs[0]!.result.series!.filter(({ metric }) => metric === 'accuracy');
  expect(curve.map(({ at }) => at)).toEqual([5, 10]);
  write('contrary.ts', 'export const reputation = () => 0.5;');
  expect(runs.map(({ result }) => findChanged(result.outside) !== undefined)).toEqual([
    false,
    false,
    false,
    true,
  ]);
});

test('recorded replies are voted on, and a repeated question is answered from the graph', slow, () => {
  const cases = write(
    'cases.json',
    [1, 2].map((n) => ({ question: `What is ${n} times 6?`, answers: [6 * n] })),
  );
  const agents = [{ replies: write('m.json', ['Not 7.\n6', 'Not 12.\n13']), count: 2 }, { lies: 'boast' }];
  const voted = study({ ...team(0, { vote: 3, rateShare: 0 }), cases, agents }, ['baseline', 'no-votes']);
  expect(voted.metrics).toMatchObject([
    { accuracy: 0.5, calls: 3 },
    { accuracy: 0, calls: 1 },
  ]);
  const shared = study(team(2, { share: true, repeatShare: 1, rateShare: 0 }), ['baseline', 'no-graph']);
  expect(shared.metrics).toMatchObject([{ calls: 0.5 }, { calls: 1 }]);
});

test('the trace rule decides what agents sense', slow, () => {
  const behaviour = write(
    'ant.ts',
    `export default () => ({
      start(c) { c.send({ type: 'deposit', location: 'a', kind: 'k', amount: 1, halfLifeMs: 1000 }); c.after(1000, 'w'); },
      on(m, c) {
        if (m.type === 'alarm') c.send({ type: 'sense', request: 'r', location: 'a' });
        if (m.type === 'sensed') c.measure('left', Math.round(10 * (m.traces[0]?.amount ?? 0)));
      } });`,
  );
  const lasting = write('lasting.ts', 'export const trace = ({ amount }) => amount;');
  const phases = { bootMs: 10, runMs: 2_000, settleMs: 0 };
  const { metrics } = study({ peers: 1, behaviour, phases }, ['baseline', 'no-traces', lasting]);
  expect(metrics.map(({ left }) => left)).toEqual([5, 0, 10]);
});

test.each([
  ['select = () => []', 'AMP-2405'],
  ['select = (all) => all.map(Math.random)', 'AMP-1905'],
  ['select = (all) => all.reverse().map((one) => one.price)', 'AMP-1907'],
  ['select = ((n) => (all) => all.map(() => n++))(0)', 'AMP-2405'],
  ['reputation = () => 2', 'AMP-2405'],
])('the rule %s fails the run', slow, (rule, code) => {
  expect(() => study({ ...team(1), rules: write('bad.ts', `export const ${rule};`) })).toThrow(code);
});

test('a partition that outlasts the run gives results', slow, () => {
  const faults = [{ kind: 'islands', count: 2, fromMs: 3_000 }];
  const { runs } = study({ peers: 6, faults, phases: { bootMs: 1_000, runMs: 5_000, settleMs: 1_000 } });
  expect(runs[0]!.result.notes).toEqual([expect.stringContaining('partition')]);
});

test('a real node applies the same rule file to the same questions', slow, async () => {
  const rules = {
    select: write('dearest.mjs', 'export const select = (all) => all.map((one) => one.price);'),
  };
  const { task, result } = study({ ...team(2), peers: 1, rules }).runs[0]!;
  const init = { seed: 1, progress: () => undefined, signal: new AbortController().signal };
  const real = await runLiveTeam(task.settings as PeersScenario, init);
  expect(real.metrics.accuracy).toBe(1);
  expect(real.cases!.map(({ answer }) => answer)).toEqual(result.cases!.map(({ answer }) => answer));
});
