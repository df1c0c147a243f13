/** `ampmesh sim`: experiments on virtual time, from a scenario file to a page with a verdict. */

import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { type Command, Option } from 'commander';
import { describeMachine } from '../../analysis/machine.ts';
import { readProjectVersion } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { mechanisms } from '../../sim/peers/scenario-rules.ts';
import { listScenarios, openScenario } from '../../sim/scenario/built-in.ts';
import { listUnknownMetrics } from '../../sim/scenario/caveats.ts';
import { fingerprintCode } from '../../sim/scenario/code-version.ts';
import { readAliased, resolveKeys } from '../../sim/scenario/deprecated-names.ts';
import { estimateUsage } from '../../sim/scenario/estimate.ts';
import { runExperiment } from '../../sim/scenario/experiment.ts';
import { describeReplay, describeUsage } from '../../sim/scenario/llm-responses.ts';
import { readRecord } from '../../sim/scenario/results-folder.ts';
import { planRuns, type RunTask } from '../../sim/scenario/run-task.ts';
import type { RunnerInit } from '../../sim/scenario/runner.ts';
import type { ScenarioFile } from '../../sim/scenario/scenario-file.ts';
import { describePoint } from '../../sim/scenario/summary.ts';
import { parseSeeds } from '../../sim/scenario/sweep.ts';
import { loadExtraCommand } from '../extra-command.ts';
import { type AblateFlags, listVariants } from '../sim/ablate.ts';
import { addAuthoring } from '../sim/authoring.ts';
import { addCalibrate } from '../sim/calibrate.ts';
import { createModelCaller } from '../sim/call-model.ts';
import { conclude, describeUnfinished, nameFailed, short } from '../sim/conclude.ts';
import { collect, onePoint, parseGrid } from '../sim/grid-flags.ts';
import { printTimeline } from '../sim/print-timeline.ts';
import { addResults } from '../sim/results.ts';
import { refuseWithLive, runLive } from '../sim/run-live.ts';
import { prepareRecordings } from '../sim/watch/serve-film.ts';
import { addSimWatch } from '../sim/watch/watch.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, progress } from '../terminal/screen.ts';

interface RunFlags extends AblateFlags {
  readonly set: readonly string[];
  readonly seeds?: string;
  readonly seed?: string;
  readonly jobs: string;
  readonly out?: string;
  readonly json?: boolean;
  readonly shard?: string;
  readonly live?: boolean;
  readonly timeline?: boolean;
  readonly estimate?: boolean;
}

const addReplicate = await loadExtraCommand('replicate', 'sim/replications/command');

export function addSimCommand(program: Command): void {
  const sim = program
    .command('sim')
    .summary('run experiments in the simulator')
    .addHelpText(
      'before',
      `Examples:
  ampmesh sim list                                    the built-in scenarios
  ampmesh sim sweep agreement-byzantine               how many Byzantine voters does BFT tolerate?
  ampmesh sim run peers-faults --set loss=0.2 --seeds 1..10
  ampmesh sim new my-swarm && ampmesh sim sweep my-swarm.yaml
`,
    );
  addList(sim);
  addRuns(sim);
  addSimWatch(sim);
  addResults(sim);
  addAuthoring(sim);
  addReplicate(sim);
  addCalibrate(sim);
  // Python's fixture `mesh` starts this hidden command for a test with a seed.
  sim
    .command('test-worker', { hidden: true })
    .argument('<terms...>')
    .action(async (terms: string[]) =>
      (await import('../../testing/serve-python-test.ts')).servePythonTest(terms),
    );
  for (const command of sim.commands) command.exitOverride();
}

function addList(sim: Command): void {
  sim
    .command('list')
    .summary('list the built-in scenarios')
    .option('--json', 'print JSON')
    .action((flags: { json?: boolean }) => {
      const files = listScenarios();
      if (flags.json === true) {
        return print(
          json(
            files.map(({ name, question, model, parameters, sweep, seeds }) => ({
              name,
              question,
              model: model.name,
              parameters,
              sweep,
              seeds,
            })),
          ),
        );
      }
      const width = Math.max(...files.map(({ name }) => name.length));
      for (const file of files) print(`${file.name.padEnd(width)}  ${file.question}`);
    });
}

function addRuns(sim: Command): void {
  const examples = `Examples:
  ampmesh sim run gossip-loss --seeds 1..5
  ampmesh sim sweep agreement-byzantine --set members=10,31 -j 2 --out out/agreement
  ampmesh sim run my-swarm.yaml --set peers=10 --seeds 1..5 --live    compare real nodes with the simulation
  ampmesh sim sweep gossip-churn --shard 1/3 --out shard-1     one of three machines; then: ampmesh sim merge
`;
  const ablationExamples = `Examples:
  ampmesh sim ablate team-learning                      what does each mechanism contribute?
  ampmesh sim ablate team-learning --rules my-rules.ts  your rules against the default ones
`;
  for (const [name, summary, isSweep] of [
    ['run', 'run a scenario with one set of parameters', false],
    ['sweep', 'run a scenario for every combination of parameter values', true],
    [
      'ablate',
      'compare a scenario with variants that lack one mechanism each, or that use your rules',
      false,
    ],
  ] as const) {
    const command = sim
      .command(name)
      .argument('<scenario>', 'a scenario file, or the name of a built-in scenario')
      .summary(summary)
      .addHelpText('before', name === 'ablate' ? ablationExamples : examples)
      .option(
        '--set <key=values>',
        isSweep
          ? 'values to try for a parameter. Give one value (3), a list (1,2,3) or a range (0..0.4 step 0.1). You can repeat this flag'
          : 'set a parameter of the scenario to one value, such as peers=10. You can repeat this flag',
        collect,
        [],
      )
      .option('--seeds <seeds>', 'random seeds to run, as a range (1..30) or a list (1,2,7)')
      .addOption(new Option('--seed <seed>', 'the same as --seeds').conflicts('seeds'))
      .addOption(
        new Option('-j, --jobs <count>', 'number of worker threads').default(
          String(availableParallelism()),
          'one per CPU core',
        ),
      )
      .option(
        '--out <folder>',
        'folder for the results. If the folder already has the result of a run, that run is skipped. The report of another experiment is moved to earlier/ in the folder',
      )
      .option(
        '--shard <i/n>',
        'run only one part (shard) of the experiment. For example, 2/3 runs the second of three parts',
      )
      .option('--json', 'print the summary as one line of JSON')
      .action((scenario: string, { seed, ...flags }: RunFlags) =>
        runScenario(scenario, { ...flags, ...(seed !== undefined && { seeds: seed }) }, name),
      );
    if (name !== 'ablate') {
      command.addOption(
        new Option(
          '--estimate',
          'estimate the LLM calls, tokens and cost from a few real calls, and exit',
        ).conflicts(['live', 'shard']),
      );
    }
    if (name === 'ablate') {
      command
        .option(
          '--without <mechanisms>',
          `mechanisms to remove, one at a time: ${Object.keys(mechanisms).join(', ')}`,
        )
        .option(
          '--rules <module>',
          'a rules module to compare with the baseline. You can repeat this flag',
          collect,
          [],
        );
    }
    if (name === 'run') {
      command
        .option('--rules <module>', 'a module that replaces rules of the nodes', collect, [])
        .addOption(
          new Option(
            '--timeline',
            "print each run's timeline, with its faults and the agents' logs",
          ).conflicts(['json', 'live', 'estimate']),
        )
        .option(
          '--live',
          'also run the scenario on real nodes on this machine, and compare the results. The scenario must simulate gossipsub or have a behaviour or a team without LLMs',
        );
    }
  }
}

async function runScenario(
  scenario: string,
  given: RunFlags,
  command: 'run' | 'sweep' | 'ablate',
): Promise<void> {
  const isSweep = command === 'sweep';
  const flags =
    command === 'run' && given.rules?.length
      ? { ...given, set: [...given.set, `variant=${given.rules}`] }
      : given;
  const opened = openScenario(scenario, { isOverridden: flags.set.length > 0 });
  const flagGrid = resolveKeys(parseGrid(flags.set), opened.parameters);
  const tooMany = isSweep ? undefined : Object.keys(flagGrid).find((key) => flagGrid[key]!.length > 1);
  if (tooMany !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `\`sim ${command}\` takes only one value for ${tooMany}. Use \`sim sweep\` for several values.`,
    );
  }
  if (flags.live === true) {
    refuseWithLive({ shard: flags.shard });
    return runLive(scenario, {
      ...(flags.seeds === undefined ? {} : { seeds: flags.seeds }),
      point: onePoint(flags.set),
      out: flags.out,
      isJson: flags.json === true,
    });
  }
  const grid = isSweep
    ? { ...opened.sweep, ...flagGrid }
    : {
        ...flagGrid,
        ...(command === 'ablate' && { variant: listVariants(opened, onePoint(flags.set), flags) }),
      };
  const seeds = flags.seeds ?? opened.seeds;
  const folder = flags.out ?? join('sim-out', opened.name);
  const file = { ...opened, sweep: {} };
  const code = fingerprintCode(file, grid);
  for (const warning of listUnknownMetrics(file, grid)) note(`Warning: ${warning}`);
  if (flags.estimate === true) {
    return printEstimate(file, planRuns(file, grid, parseSeeds(seeds), code), flags);
  }
  noteOtherCode(folder, code);
  const abort = new AbortController();
  const stop = () => abort.abort();
  process.once('SIGINT', stop);
  const { results, summary, newCallIds } = await runExperiment(file, {
    scenario,
    folder,
    grid,
    seeds,
    code,
    // A run in a worker thread can be terminated if it hangs, and this thread can report its progress.
    workerCount: Number(flags.jobs),
    callModel: ['languageModels', 'agents'].some((key) => file.tree.entries.has(key))
      ? createModelCaller(file.path)
      : undefined,
    ...(flags.shard === undefined ? {} : { shard: parseShard(flags.shard) }),
    signal: abort.signal,
    onMoved: note,
    formatFilm: ['space', 'languageModels'].some((key) => file.tree.entries.has(key))
      ? await prepareRecordings()
      : undefined,
    ...createProgress(file),
    manifest: {
      command: `ampmesh ${process.argv.slice(2).join(' ')}`,
      version: readProjectVersion(),
      code,
      machine: describeMachine(),
    },
  });
  process.off('SIGINT', stop);
  note('');
  for (const line of describeReplay(results.runs, newCallIds)) note(line);
  if (flags.timeline === true) for (const { task } of results.runs) printTimeline(folder, task);
  if (summary === undefined) {
    note(describeUnfinished(results, folder, flags.shard !== undefined));
    nameFailed(results);
    if (abort.signal.aborted) process.exitCode = exitCodes.interrupted;
    return;
  }
  conclude(results, folder, summary, flags.json === true);
}

async function printEstimate(file: ScenarioFile, tasks: readonly RunTask[], flags: RunFlags): Promise<void> {
  const estimate = await estimateUsage(tasks, createModelCaller(file.path));
  if (flags.json === true) return print(json(estimate));
  const { runCount, isUpperBound, sampledCalls } = estimate;
  print(
    `Estimate for ${countOf(runCount, 'run')}: ${isUpperBound ? 'at most' : 'about'} ${describeUsage(estimate)}`,
  );
  note(
    `It is based on ${countOf(sampledCalls, 'real call')}. One command makes at most \`callsMax\` calls to an LLM, by default 1,000.`,
  );
  if (isUpperBound) {
    note('`until` can end the runs much earlier. To see when, run a few seeds, which the sweep reuses.');
  }
}

/** Warns that the stored runs cannot be reused. */
function noteOtherCode(folder: string, code: string): void {
  const before = readRecord(folder);
  if (before === undefined || before.code === code) return;
  note(`The code or an input file has changed since ${folder} was created, so all runs are repeated.`);
}

/** Minimum time between two progress lines in a pipe or log. */
const pipedProgressMs = 5_000;

/** A terminal gets one line that is overwritten. A pipe gets a new line every few seconds, and one at the end. */
function createProgress(file: ScenarioFile): Pick<RunnerInit, 'progress' | 'running'> {
  const startMs = performance.now();
  let shownMs = startMs;
  let finished = 'no run finished yet';
  const show = (line: string, isLast = false): void => {
    if (process.stderr.isTTY) return progress(line);
    if (!isLast && performance.now() - shownMs < pipedProgressMs) return;
    shownMs = performance.now();
    note(line);
  };
  const nameOf = (task: RunTask) => `${describePoint(task.point)}, seed ${task.seed}`;
  return {
    progress({ result, task }, done, count) {
      const leftSeconds = (((performance.now() - startMs) / done) * (count - done)) / 1000;
      const metric = file.metrics[0]!;
      finished = `${done}/${count}`;
      const value = short(readAliased(result.metrics, metric) ?? 0);
      show(
        `${finished}  ${leftSeconds.toFixed(0)} s left  ${metric} ${value} (${nameOf(task)})`,
        done === count,
      );
    },
    running(task, at) {
      const place = 'steps' in task.settings ? `at step ${at}` : `at ${at} virtual s`;
      // A run is at 0 while it sets up, and some models have no clock.
      const elapsed = `running for ${Math.round((performance.now() - startMs) / 1_000)} s`;
      show(`${finished}  ${at > 0 ? place : elapsed} (${nameOf(task)})`);
    },
  };
}

/** `2/3` is the second of three: the runner counts from 0. */
function parseShard(text: string): { readonly index: number; readonly count: number } {
  const match = /^(\d+)\/(\d+)$/.exec(text);
  if (match === null) throw new AmpError('AMP-1502', `"${text}" is not a shard. Write it like 1/3.`);
  return { index: Number(match[1]) - 1, count: Number(match[2]) };
}
