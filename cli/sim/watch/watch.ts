/** `ampmesh sim watch`: one run in a page, while it is made and afterwards. */

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Command } from 'commander';
import { AmpError } from '../../../protocol/errors.ts';
import { SimModelService } from '../../../sim/llm/index.ts';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import { readAliased } from '../../../sim/scenario/deprecated-names.ts';
import { planRuns, type RunTask } from '../../../sim/scenario/run-task.ts';
import { RunThread } from '../../../sim/scenario/run-thread.ts';
import type { ScenarioFile } from '../../../sim/scenario/scenario-file.ts';
import { describePoint } from '../../../sim/scenario/summary.ts';
import { parseSeeds } from '../../../sim/scenario/sweep.ts';
import type { FilmEnd, FilmPart, FilmSlider } from '../../../sim/watch/film.ts';
import { exitCodes } from '../../terminal/exit.ts';
import { note, print } from '../../terminal/screen.ts';
import { createModelCaller } from '../call-model.ts';
import { short } from '../conclude.ts';
import { collect, parseGrid } from '../grid-flags.ts';
import { prepareFilmPage, serveFilm } from './serve-film.ts';

interface WatchFlags {
  readonly seed: string;
  readonly set: readonly string[];
  readonly port: string;
  readonly out?: string;
}

export function addSimWatch(sim: Command): void {
  sim
    .command('watch')
    .argument('<scenario>', 'a scenario file, or the name of a built-in scenario')
    .summary('watch and replay one run in a browser')
    .addHelpText(
      'before',
      `Examples:
  ampmesh sim watch my-swarm.yaml --set tells=2 --seed 4     replay one run of a sweep
  ampmesh sim watch peers-faults --out run.html              one file that plays anywhere
`,
    )
    .option('--seed <seed>', 'random seed of the run', '1')
    .option('--set <key=value>', 'set a parameter of the scenario. You can repeat this flag', collect, [])
    .option(
      '--port <port>',
      'port of the local web server, which listens on 127.0.0.1. Give 0 to use any free port',
      '0',
    )
    .option('--out <file.html>', 'write the run as one HTML file and exit')
    .action(watch);
}

async function watch(scenario: string, { seed, set, port, out }: WatchFlags): Promise<void> {
  if (out !== undefined && !/\.html?$/i.test(out)) {
    throw new AmpError('AMP-1502', `--out takes the name of a page, such as run.html, not "${out}".`);
  }
  const file = openScenario(scenario, { isOverridden: set.length > 0 });
  const [task, other] = planRuns(file, parseGrid(set), parseSeeds(seed), '');
  if (task === undefined || other !== undefined) {
    throw new AmpError('AMP-1502', '`sim watch` shows one run: give one seed, and one value in each --set.');
  }
  let current = prepareRun(file, task, 0, out === undefined);
  const format = await prepareFilmPage(current.title, file.question);
  if (out !== undefined) {
    await current.start();
    mkdirSync(dirname(out), { recursive: true });
    writeFileSync(out, format(current.parts));
    return print(out);
  }
  const restart = (values: readonly string[]): void => {
    const sliders = listSliders(file, task);
    if (
      values.length !== sliders.length ||
      !values.every((value) => value !== '' && Number.isFinite(Number(value)))
    ) {
      throw new AmpError('AMP-1502', 'Each slider needs a number.');
    }
    const changed = sliders
      .slice(0, -1)
      .flatMap(({ name, value }, at) => (Number(values[at]) === value ? [] : `${name}=${values[at]}`));
    const [next] = planRuns(file, parseGrid([...set, ...changed]), parseSeeds(values.at(-1)!), '');
    current.stop();
    current = prepareRun(file, next!, current.run + 1, true);
    void current.start();
  };
  const server = await serveFilm(format, { current: () => current, restart }, Number(port));
  print(server.url);
  note('Open this address in a browser. Press Ctrl-C to stop.');
  await current.start();
  await once(process, 'SIGINT');
  current.stop();
  server.stop();
}

function prepareRun(file: ScenarioFile, task: RunTask, run: number, hasControls: boolean) {
  const parts: FilmPart[] = hasControls ? [{ type: 'controls', run, sliders: listSliders(file, task) }] : [];
  const point = Object.keys(task.point).length === 0 ? '' : `${describePoint(task.point)}, `;
  const abort = new AbortController();
  async function start(): Promise<void> {
    const end = await film(file, task, (part) => parts.push(part), abort.signal);
    if (abort.signal.aborted) return;
    parts.push(end);
    note(end.words);
    process.exitCode = end.isFailed ? exitCodes.failure : 0;
  }
  return { run, parts, title: `${file.name}: ${point}seed ${task.seed}`, start, stop: () => abort.abort() };
}

/**
 * Returns a slider for each numeric parameter, and a last one for the seed. A slider reaches twice the largest
 * value that the scenario names.
 */
function listSliders({ parameters, sweep }: ScenarioFile, { point, seed }: RunTask): readonly FilmSlider[] {
  const sliders = Object.entries({ ...parameters, ...point }).flatMap(([name, value]) => {
    if (typeof value !== 'number') return [];
    const named = [parameters[name], ...(sweep[name] ?? [])].filter((value) => typeof value === 'number');
    const largest = Math.max(0, ...named);
    const doubledLargest = largest <= 1 ? Math.min(1, 2 * largest || 1) : 2 * largest;
    const max = Math.max(value, doubledLargest);
    const isWhole = largest >= 1 && [...named, value].every(Number.isInteger);
    const step = isWhole ? 1 : Number(`1e${Math.floor(Math.log10(max)) - 2}`);
    return { name, value, min: Math.min(0, value, 2 * Math.min(...named)), max, step };
  });
  return [...sliders, { name: 'seed', value: seed, min: 0, max: Math.max(30, seed), step: 1 }];
}

async function film(
  file: ScenarioFile,
  task: RunTask,
  show: (part: FilmPart) => void,
  signal: AbortSignal,
): Promise<FilmEnd> {
  const service = new SimModelService(createModelCaller(file.path));
  const thread = new RunThread(service);
  signal.addEventListener('abort', () => void thread.stop());
  const answer = await thread.run(task, show);
  await Promise.all([thread.stop(), service.finish()]);
  if ('failure' in answer) return { type: 'end', isFailed: true, words: answer.failure };
  const { metrics, censored = [], digest } = answer.result;
  const figures = file.metrics.map((name) => {
    const value = readAliased(metrics, name);
    const boundPrefix = censored.includes(name) ? 'at least ' : '';
    const valueText = value === undefined ? 'none' : short(value);
    return `${name} ${boundPrefix}${valueText}`;
  });
  return { type: 'end', isFailed: false, words: `At the end: ${figures.join(', ')}. Checksum ${digest}.` };
}
