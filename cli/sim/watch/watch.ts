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
import type { FilmEnd, FilmPart } from '../../../sim/watch/index.ts';
import { exitCodes } from '../../exit.ts';
import { note, print } from '../../screen.ts';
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
  if (out !== undefined && !/\.html?$/i.test(out))
    throw new AmpError('AMP-1502', `--out takes the name of a page, such as run.html, not "${out}".`);
  const file = openScenario(scenario, { isOverridden: set.length > 0 });
  const [task, other] = planRuns(file, parseGrid(set), parseSeeds(seed), '');
  if (task === undefined || other !== undefined)
    throw new AmpError('AMP-1502', '`sim watch` shows one run: give one seed, and one value in each --set.');
  const point = set.length === 0 ? '' : `${describePoint(task.point)}, `;
  const format = await prepareFilmPage(`${file.name}: ${point}seed ${task.seed}`, file.question);
  const parts: FilmPart[] = [];
  const server = out === undefined ? await serveFilm(format, parts, Number(port)) : undefined;
  if (server !== undefined) {
    print(server.url);
    note('Open this address in a browser. Press Ctrl-C to stop.');
  }
  const end = await film(file, task, (part) => parts.push(part));
  parts.push(end);
  note(end.words);
  if (end.isFailed) process.exitCode = exitCodes.failure;
  if (out === undefined) {
    await once(process, 'SIGINT');
    return server?.stop();
  }
  mkdirSync(dirname(out), { recursive: true });
  writeFileSync(out, format(parts));
  print(out);
}

async function film(file: ScenarioFile, task: RunTask, show: (part: FilmPart) => void): Promise<FilmEnd> {
  const service = new SimModelService(createModelCaller(file.path));
  const thread = new RunThread(service);
  const answer = await thread.run(task, show);
  await Promise.all([thread.stop(), service.finish()]);
  if ('failure' in answer) return { type: 'end', isFailed: true, words: answer.failure };
  const { metrics, censored = [], digest } = answer.result;
  const figures = file.metrics.map((name) => {
    const value = readAliased(metrics, name);
    return `${name} ${censored.includes(name) ? 'at least ' : ''}${value === undefined ? 'none' : short(value)}`;
  });
  return { type: 'end', isFailed: false, words: `At the end: ${figures.join(', ')}. Checksum ${digest}.` };
}
