/** Runs the commands and the code of the simulator's guide. */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';

const locate = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-swarms-'));
cpSync(locate('.'), folder, { recursive: true, filter: (path) => !path.includes('sim-out') });
afterAll(() => rmSync(folder, { recursive: true }));
const read = (path: string) => readFileSync(join(folder, path), 'utf8');

async function sim(line: string): Promise<string> {
  const words = [locate('../../../cli/ampmesh.js'), 'sim', ...line.split(' ')];
  return (await promisify(execFile)(process.execPath, words, { cwd: folder })).stdout;
}

test('the naming game prints its degree and exponent, and its report has the graph', async () => {
  const printed = await sim(
    'sweep naming-game.yaml --set peers=30,300 --set net=scale-free --seeds 1..6 -j 1',
  );
  expect(printed).toMatch(/mean degree 7\.9.*scales as peers\^0\.\d+ \(95 % interval.*light mode/s);
  expect(read('sim-out/naming-game/report.html')).toMatch(/Mode: light.*The agents' graph.*edges\.csv/s);
  expect(
    readdirSync(join(folder, 'sim-out/naming-game/runs')).filter((name) => name.endsWith('.edges.csv')),
  ).toHaveLength(12);
  await sim('watch naming-game.yaml --out run.html');
  expect(read('run.html')).toMatch(/a\d+ → a\d+ question/);
});

test('the ants of the guide end on one branch, although the mean is near the middle', async () => {
  const [, code] = /```ts\n(export default function makeAnt.*?)```/s.exec(
    readFileSync(locate('../../../sim/behaviour/README.md'), 'utf8'),
  )!;
  writeFileSync(join(folder, 'ant.ts'), code!);
  writeFileSync(
    join(folder, 'ant.yaml'),
    read('double-bridge.yaml')
      .replace('double-bridge.ts', 'ant.ts')
      .replace(/^settings:.*$/m, ''),
  );
  await sim('run ant.yaml --out ants -j 1');
  const ends = [...read('ants/metrics.csv').matchAll(/,,left,(.*)/g)].map(([, value]) => Number(value));
  expect(ends.filter((share) => share < 0.1).length).toBeGreaterThan(7);
  expect(ends.filter((share) => share > 0.9).length).toBeGreaterThan(7);
  expect(read('ants/figures/left.svg').match(/<circle/g)).toHaveLength(30);
});

test('the replications can be listed', async () => {
  expect(JSON.parse(await sim('replicate --list --json'))).toContainEqual(
    expect.objectContaining({ id: 'two-choices' }),
  );
});

test('a crashed winner delays a coalition, and less if its part may run twice', async () => {
  const printed = await sim('sweep hiring-failover.yaml --seeds 1 -j 1');
  const seconds = [...printed.matchAll(/^ +longestSeconds ([\d.]+)/gm)].map(([, value]) => Number(value));
  const [repeatable, unrepeatable, undisturbed] = seconds as [number, number, number];
  expect(repeatable - undisturbed).toBeGreaterThan(2);
  expect(unrepeatable - repeatable).toBeGreaterThan(15);
});

test('under churn, a check keeps the results of liars out of a coalition', async () => {
  const printed = await sim('sweep hiring-churn.yaml --set liars=2 --seeds 1 -j 1');
  expect(printed).toMatch(/checked=true\n +rightShare 1 .*checked=false\n +rightShare 0 /s);
});
