/** Tests spaces and fields against simple oracles, and stepped models from their scenario files. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { RandomStream } from '../clock/random.ts';
import { openScenario } from '../scenario/built-in.ts';
import { listCaveats, listUnknownMetrics } from '../scenario/caveats.ts';
import { planRuns, runTask } from '../scenario/run-task.ts';
import { formatMetricsCsv, summarise } from '../scenario/summary.ts';
import { Space } from './space.ts';
import type { SpaceSettings } from './step-keys.ts';
import { TraceField } from './trace-field.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-steps-'));
afterAll(() => rmSync(folder, { recursive: true }));
let fileCount = 0;

const grid = { kind: 'grid', width: 7, height: 4 } as const;

function study(code: string, keys: object = {}, seeds = [1]) {
  const behaviour = join(folder, `m${fileCount}.ts`);
  const path = join(folder, `m${fileCount++}.yaml`);
  writeFileSync(behaviour, code);
  const scenario = { name: 'm', question: 'Why?', model: 'peers', peers: 6, steps: 10, behaviour, ...keys };
  writeFileSync(path, JSON.stringify(scenario));
  const file = openScenario(path);
  const runs = planRuns(file, {}, seeds, '').map((task) => runTask(task, [file.model]));
  return { ...runs[0]!.result, file, runs, caveats: listCaveats(file, runs).join('\n') };
}

/** A model whose handler `step` is on line 2, with the context `c` and the index `i`. */
const model = (step: string, more = '') => `export default (i) => ({\nstep(c) { ${step} },\n${more} });\n`;

describe('a space', () => {
  const kinds: readonly SpaceSettings[] = [
    grid,
    { ...grid, neighbourhood: 'von-neumann' },
    { kind: 'continuous', width: 9.5, height: 4 },
  ];

  test.each(kinds.flatMap((kind) => [kind, { ...kind, wrap: false }]))(
    '%o finds what a full search finds',
    (settings) => {
      const { kind, width, height, wrap = true, neighbourhood } = settings;
      const random = RandomStream.fromSeed(1);
      const space = new Space(settings, 20, random);
      const draw = () => (kind === 'grid' ? random.between(-12, 12) : 24 * random.unit() - 12);
      const way = (a: number, b: number, length: number) =>
        Math.min(Math.abs(a - b), wrap ? length - Math.abs(a - b) : length);
      const agents = Array.from({ length: 20 }, (_, agent) => agent);
      const cells = Array.from({ length: width * height }, (_, at) => ({
        x: at % width,
        y: Math.floor(at / width),
      }));
      for (let round = 0; round < 400; round++) {
        const agent = random.below(20);
        space.move(agent, draw(), draw());
        const own = space.positionOf(agent);
        expect(own.x >= 0 && own.x < width && own.y >= 0 && own.y < height).toBe(true);
        const radius = random.pick([0, 1, 1.5, 2, 3, 5, 100]);
        const isNear = ({ x, y }: { x: number; y: number }) => {
          const dx = way(x, own.x, width);
          const dy = way(y, own.y, height);
          const gridDistance = neighbourhood ? dx + dy : Math.max(dx, dy);
          return (kind === 'continuous' ? Math.hypot(dx, dy) : gridDistance) <= radius;
        };
        expect([...space.found.slice(0, space.findNearby(agent, radius)).sort()]).toEqual(
          agents.filter((other) => other !== agent && isNear(space.positionOf(other))),
        );
        if (kind === 'continuous') continue;
        const around = space.cellsAround(agent, radius).map(({ x, y }) => ({ x, y }));
        expect(around.sort((a, b) => a.y - b.y || a.x - b.x)).toEqual(
          cells.filter((cell) => isNear(cell) && (cell.x !== own.x || cell.y !== own.y)),
        );
        expect(agents.map((other) => space.positionOf(other))).not.toContainEqual(space.emptyCell(random));
      }
    },
  );

  test('gives each agent its own cell, and then has no empty one', () => {
    const space = new Space(grid, 28, RandomStream.fromSeed(1));
    expect(new Set([...space.xs].map((x, agent) => `${x} ${space.ys[agent]}`)).size).toBe(28);
    expect(space.emptyCell(RandomStream.fromSeed(1))).toBeUndefined();
  });
});

test.each([true, false])(
  'a field with wrap: %s spreads to eight cells, and loses only what decays',
  (wrap) => {
    const field = new TraceField('scent', { diffusion: 0.8, decay: 0.5 }, { ...grid, wrap });
    field.set(0, 0, 100);
    field.update();
    expect(field.get(0.9, 0)).toBeCloseTo(wrap ? 10 : 35);
    expect([field.get(1, 1), field.get(-1, -1), field.get(2, 0)]).toEqual([5, wrap ? 5 : 0, 0]);
    for (let step = 1; step < 10; step++) field.update();
    expect(field.total() * 2 ** 10).toBeCloseTo(100, 9);
  },
);

describe('the scheduler', () => {
  const watching = model(
    `c.count('trace', c.field('f').get(0, 0)); c.count('met', c.agents.filter((_, a) => c.positionOf(a).x === 6 && a !== i).length);
     c.count('heard', this.heard); c.count('advanced', c.agents.filter((a) => a.isAdvanced).length);
     c.field('f').add(0, 0, 1); c.moveTo(6, 0); c.send({ to: (i + 1) % 6, content: 1 });`,
    'heard: 0, start: (c) => c.moveTo(0, 0), on() { this.heard++; }, advance() { this.isAdvanced = true; }',
  );
  const once = { steps: 1, space: grid, fields: { f: {} } };

  test('shows each change at once with random activation', () => {
    const { metrics } = study(watching, once);
    expect(metrics).toMatchObject({ trace: 15, met: 15, advanced: 15 });
    expect(metrics.heard).toBeGreaterThan(0);
  });

  test('shows changes only in the next step with simultaneous activation', () => {
    const keys = { ...once, activation: 'simultaneous' };
    expect(study(watching, keys).metrics).toMatchObject({ trace: 0, met: 0, heard: 0, advanced: 0 });
    expect(study(watching, { ...keys, steps: 2 }).metrics).toMatchObject({
      trace: 36,
      met: 30,
      heard: 6,
      advanced: 36,
    });
  });

  test('warns if simultaneous agents take the same unit from a field', () => {
    const take = `const food = c.field('food'); if (food.get(0, 0) >= 1) food.add(0, 0, -1);`;
    const code = `${model(take)}export function makeEnvironment({ field }) { field('food').set(0, 0, 4); }`;
    const keys = { space: grid, fields: { food: {} } };
    expect(study(code, { ...keys, activation: 'simultaneous' }).caveats).toContain('"food" than it had');
    expect(study(code, keys).caveats).not.toContain('than it had');
  });

  test('draws a new order in each step, from the seed alone', () => {
    const code = `let last = 0; ${model(`if (last < c.step) c.count('first'); last = c.step;`)}`;
    const { runs, agentFigures } = study(code, { steps: 1_200 }, [1, 2, 1]);
    for (const count of agentFigures!.first!.values) expect(Math.abs(count! - 200)).toBeLessThan(50);
    expect(runs[2]!.result).toEqual(runs[0]!.result);
    expect(runs[1]!.result.digest).not.toBe(runs[0]!.result.digest);
  });

  test('counts `every`, `until` and `timeUntil` in steps', () => {
    const code = `${model(`c.count('turns')`)}
      export const makeEnvironment = ({ every, field }) => every(3, () => field('f').add(1, 1, 1));
      export const observe = ({ field, timeUntil }) => { timeUntil('twice', field('f').total() === 2); timeUntil('never', false); };`;
    const { metrics, censored } = study(code, {
      ...once,
      steps: 50,
      until: { metric: 'turns', atLeast: 48 },
    });
    expect(metrics).toMatchObject({ turns: 48, untilStep: 8, twice: 6, never: 8 });
    expect(censored).toEqual(['never']);
  });

  test('delays messages by the latency in the light and the full mode, and changes nothing else', () => {
    const code = model(
      `c.moveBy(c.random(), 0); c.measure('x', c.x); if (c.step === 1) c.send({ to: c.randomNeighbour(), content: { i } });`,
      `on({ from, content }, c) { c.measure('arrival', c.step); c.count('right', Number(from === content.i)); }`,
    );
    const keys = {
      space: { ...grid, kind: 'continuous' },
      activation: 'simultaneous',
      network: { latency: { kind: 'constant', ms: 350 } },
      stepMs: 100,
    };
    const { x, arrival, right } = study(code, keys).metrics;
    expect([arrival, right]).toEqual([1, 6]);
    for (const mode of ['light', 'full']) {
      expect(study(code, { ...keys, mode }).metrics, mode).toMatchObject({ x, arrival: 4, right: 6 });
    }
  });

  test('skips agents that are down, and warns that the stepped mode ignores churn', () => {
    const length = { kind: 'constant', ms: 4_000 };
    const keys = { churn: { share: 0.5, session: length, absence: length }, metrics: ['turns'] };
    const code = model(`c.count('turns')`);
    expect(study(code, keys).metrics.turns).toBe(60);
    expect(study(code, keys).caveats).toContain('had no effect');
    for (const mode of ['light', 'full']) expect(study(code, { ...keys, mode }).metrics.turns, mode).toBe(48);
  });
});

test.each([
  [`c.field('fod')`, 'no field "fod". The scenario has only food'],
  [`c.field('food').add(1)`, 'needs a position of two numbers'],
  [`c.field('food').add(1, 1)`, 'needs a finite number'],
  [`c.field('food').set(7, 0, 1)`, 'outside the field'],
  ['c.moveBy(0.5, 0)', 'whole numbers'],
  ['c.moveTo({ x: 1, y: 1 })', 'two finite numbers'],
  ['c.x += 1', 'Call `moveTo`'],
  ['c.pick([])', 'at least one item'],
  ['c.nearby(-1)', 'radius'],
  ['c.send({ to: 6 })', 'index from 0 to 5'],
  ['c.send({ to: 0 })', 'no handler `on`'],
  ['Math.random()', 'context.random()'],
])('the error of %s names the line', (step, words) => {
  const run = () => study(model(step), { space: { ...grid, wrap: false }, fields: { food: {} } });
  expect(run).toThrow(words);
  expect(run).toThrow(/m\d+\.ts:2:\d+/);
});

test.each([
  [model(''), { steps: undefined, mode: 'stepped' }, '`mode: stepped` needs `steps`'],
  [model(''), { steps: undefined }, '`phases` is missing'],
  [model(''), { steps: undefined, phases: { bootMs: 1, runMs: 1, settleMs: 0 } }, 'add `steps:`'],
  [model(''), { fields: { f: {} } }, 'needs a `space`'],
  [model(''), { space: { ...grid, width: 1e6, height: 1e6 } }, 'cells'],
  [model('c.x'), {}, 'has no `space`'],
  ['export default () => ({ on() {} });', {}, 'without a function `step`'],
  ['export default () => ({ async step() {} });', {}, 'is async'],
])('%j with %j is refused', (code, keys, words) => {
  expect(() => study(code, keys)).toThrow(words);
});

describe('the warning about a metric that is still changing', () => {
  const metrics = ['rising', 'falling', 'settled', 'noisy'];
  const measure = `c.measure('rising', t); c.measure('falling', 200 - t); c.measure('settled', Math.min(t, 60)); c.measure('noisy', c.random());`;
  const named = ({ caveats }: { caveats: string }) => caveats.match(/^\w+ was still \w+/gm);
  const expected = ['rising was still rising', 'falling was still falling'];

  test('names trends in a stepped model, but neither noise nor a run that `until` ended', () => {
    const code = model(`const t = c.step; ${measure}`);
    expect(named(study(code, { metrics, steps: 100 }, [1, 2, 3]))).toEqual(expected);
    expect(named(study(code, { metrics, steps: 100, until: { metric: 'rising', atLeast: 90 } }))).toBeNull();
  });

  test.each([
    [3, 1, ['rising was still rising']],
    [2, 2, null],
    [3, 0, null],
  ])('with %i of six runs rising and %i falling is %j', (up, down, warnings) => {
    const { file, runs } = study(
      model(`c.measure('rising', 1)`),
      { metrics: ['rising'] },
      [1, 2, 3, 4, 5, 6],
    );
    const moved = runs.map((run, at) => {
      const trends = { rising: at < up ? 'rising' : 'falling' } as const;
      return at < up + down ? { ...run, result: { ...run.result, trends } } : run;
    });
    expect(named({ caveats: listCaveats(file, moved).join('\n') })).toEqual(warnings);
  });

  test('covers the settle phase of a behaviour', () => {
    const code = `export default (i, n, s, e, t = 0) => ({ start: (c) => c.after(100, 'go'), on(m, c) { t++; ${measure} c.after(100, 'go'); } });`;
    const keys = {
      metrics,
      steps: undefined,
      mode: 'light',
      phases: { bootMs: 1, runMs: 5_000, settleMs: 5_000 },
    };
    expect(named(study(code, keys, [1, 2, 3]))).toEqual(expected);
  });
});

describe('common mistakes', () => {
  test('the table has a row for a count that stayed 0, at the end and at each step', () => {
    const seeds = [1, 2, 3, 4, 5, 6];
    const { runs } = study(model("if (c.step === 5 && c.random() < 0.1) c.count('found');"), {}, seeds);
    expect(new Set(runs.map(({ result }) => 'found' in result.metrics)).size).toBe(2);
    const csv = formatMetricsCsv(runs, ['found']);
    for (const at of ['', '7']) {
      const values = [...csv.matchAll(new RegExp(`,${at},found,(.*)`, 'g'))].map(([, value]) =>
        Number(value),
      );
      expect(values).toEqual(runs.map(({ result }) => result.metrics.found ?? 0));
    }
    expect(csv).not.toContain('handedShare');
  });

  test.each([
    ['setup', 'start', model('', 'setup(c) { c.count("a"); }')],
    ['strat', 'start', model('', 'strat: (c) => c.count("a")')],
    ['onMessage', 'on', 'class A { step() {} onMessage() {} }\nexport default () => new A();'],
    ['makeEnviroment', 'makeEnvironment', `${model('')}export function makeEnviroment() {}`],
  ])('a function `%s` is taken for `%s`', (name, meant, code) => {
    expect(study(code).caveats).toMatch(new RegExp(`\`${name}\` in .* never called.*\`${meant}\``));
  });

  test.each([
    model('this.setup(c);', 'setup() {}'),
    model('this[c.pick(["init"])]();', 'init() {}'),
    model('', 'distanceTo() {}, setup: 1'),
    model('', 'start() {}, setup() {}'),
    `function init() { return 1; }\n${model('if (init()) { c.count("a"); }', 'init')}`,
  ])('a helper is not taken for a handler: %j', (code) => {
    expect(study(code).caveats).not.toContain('never called');
  });

  test.each([
    [`${model('')}export function makeEnvironment() { null.x; }`, /^AMP-1907 .*\.ts:4:/],
    ['export default () => { throw new Error("no"); };', /^AMP-1907 .*\.ts:1:/],
    ['export default () => ({ step() {}, at: Math.random() });', /^AMP-1905 /],
    ['export default () => ({ step() {}, start: 1 });', /^AMP-1907 .*`start`/],
    ['export default (', /^AMP-1907 .*line 1/],
  ])('an error in the code does not blame the scenario: %j', (code, expected) => {
    expect(() => study(code)).toThrow(expected);
    expect(() => study(code)).not.toThrow(/\.yaml|scenario file|Write the path|\w\.\. /);
  });

  test('a misspelt metric gets a suggestion', () => {
    const { caveats } = study(model("c.count('collected');"), { metrics: ['colected'] });
    expect(caveats).toContain('Did you mean "collected"?');
  });
});

describe('a population that changes', () => {
  const animals = { peers: undefined, kinds: { sheep: 4, wolf: 2 }, space: grid };

  test.each(['random', 'simultaneous'])(
    'has only the living in its space, lists and means (%s)',
    (activation) => {
      const { metrics, agentRows } = study(
        `${model(
          `c.moveBy(1, 0); c.count('turns'); c.measure('id', i);
        if (c.random() < 0.6) { c.spawn({ parent: i }); c.count('births'); }
        if (c.random() < 0.3) c.count('deaths', Number(c.remove(c.pick(c.agents))));
        if (c.index !== i) throw new Error('another agent has the turn');
        const other = c.randomNeighbour();
        if (!c.neighbours().includes(other)) throw new Error('a dead neighbour');`,
          `id: i, born(c) { c.measure('id', i); }`,
        )}
      export function observe({ agents, agentsAt, measure }) {
        measure('meanId', agents.reduce((sum, { id }) => sum + id, 0) / agents.length);
        measure('placed', Array.from({ length: 28 }, (_, at) => agentsAt(at % 7, Math.floor(at / 7))).flat().length);
      }`,
        { ...animals, activation, rows: { columns: ['parent', 'turns'] } },
      );
      const living = 6 + metrics.births! - metrics.deaths!;
      expect(Math.min(living, metrics.deaths!)).toBeGreaterThan(12);
      expect([metrics.placed, metrics.sheep! + metrics.wolf!, metrics.id]).toEqual([
        living,
        living,
        metrics.meanId,
      ]);
      expect(agentRows!.match(/^10,\d+,(sheep|wolf),\d,\d,\d*,\d*$/gm)).toHaveLength(living);
    },
  );

  test('runs its stages in order, and a newborn acts from the next one', () => {
    const { metrics } = study(
      `let order = '';
      ${model(`order += this.kind === 'wolf' ? 1 : 2; if (i === 4) c.spawn({ kind: 'sheep' });`, `rest() { order += 3; }`)}
      export const observe = ({ measure }) => measure('order', Number(order));`,
      { ...animals, steps: 1, stages: ['wolf', 'sheep', 'wolf.rest'] },
    );
    expect(metrics.order).toBe(112222233);
  });

  test('has no mean after extinction, and the environment can bring agents back', () => {
    const dying = model(`c.measure('energy', 1); c.count('turns'); c.remove();`);
    expect(study(dying, animals).metrics).toEqual({ handedShare: 1, sheep: 0, wolf: 0, turns: 6 });
    const refill = `export const makeEnvironment = (w) => w.every(5, () => w.agentCount || w.spawn({ kind: 'wolf' }));`;
    expect(study(dying + refill, animals).metrics).toMatchObject({ wolf: 1, turns: 7 });
  });

  test.each([
    ['c.remove(undefined)', {}, /`remove` needs/],
    [`c.spawn({ kind: 'fox' })`, {}, /not fox/],
    ['c.spawn()', { mode: 'light' }, /mode: stepped/],
    ['', { stages: ['shep'] }, /stage `shep`/],
    ['', { stages: ['wolf.hunt'] }, /`hunt`/],
  ])('refuses %s %o', (step, keys, error) => {
    expect(() => study(model(step), { ...animals, ...keys })).toThrow(error);
  });
});

test('a misspelt metric is found without a run, and a count that stays 0 is a number', () => {
  const { file, runs } = study(model(`c.count('errors', 0)`), { metrics: ['errors', 'erors'] }, [1, 2]);
  expect(listUnknownMetrics(file, {})).toEqual([expect.stringMatching(/erors.*errors/)]);
  expect(summarise(file, runs).points[0]!.metrics.errors!.interval).toEqual({ low: 0, high: 0 });
});
