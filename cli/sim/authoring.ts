/** `ampmesh sim validate|new|replay|shrink`: write a scenario, and find out what went wrong in one run of it. */

import { type Command, Option } from 'commander';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { listUnknownMetrics } from '../../sim/scenario/caveats.ts';
import { planRuns } from '../../sim/scenario/run-task.ts';
import { parseSeeds } from '../../sim/scenario/sweep.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, note, print, progress, shellWord } from '../terminal/screen.ts';
import { copyExamples } from './copy-examples.ts';
import { collect, onePoint } from './grid-flags.ts';
import { templates, writeNewSwarm } from './new-swarm.ts';
import { replaySeed } from './replay-seed.ts';
import { shrinkSeed } from './shrink-seed.ts';

export function addAuthoring(sim: Command): void {
  sim
    .command('validate')
    .argument('<scenario>', 'a scenario file')
    .summary('validate a scenario file')
    .addHelpText('before', 'Examples:\n  ampmesh sim validate my-swarm.yaml\n')
    .action((path: string) => {
      const file = openScenario(path);
      // As `sim sweep` does: a value of the grid may be wrong where the default is right.
      const runs = planRuns(file, file.sweep, parseSeeds(file.seeds), '');
      for (const warning of listUnknownMetrics(file, file.sweep)) note(`Warning: ${warning}`);
      print(
        `${file.name}: ${file.question} (model ${file.model.name}, ${countOf(runs.length, 'run')}) is well formed.`,
      );
    });
  sim
    .command('new')
    .argument('<name>', 'name of the new scenario')
    .summary('write a starter scenario and the code for its agents')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh sim new my-swarm && ampmesh sim sweep my-swarm.yaml\n  ampmesh sim new my-society --template steps\n',
    )
    .addOption(
      new Option(
        '--template <form>',
        'steps: LLM agents in rounds on a graph. agents: defineAgent on full nodes. python: the same in Python. behaviour: event handlers',
      )
        .choices(Object.keys(templates))
        .default('behaviour'),
    )
    .addOption(new Option('--python', 'the same as --template python').conflicts('template'))
    .action((name: string, flags: { template: keyof typeof templates; python?: true }) => {
      const template = flags.python ? 'python' : flags.template;
      for (const path of writeNewSwarm(name, template)) print(path);
      note(
        `Now: ampmesh sim sweep ${shellWord(`${name}.yaml`)}`,
        `See one run: ampmesh sim watch ${shellWord(`${name}.yaml`)}`,
        {
          steps: `It needs an LLM: set url and llm in ${name}.yaml. Add --estimate to see the tokens first.`,
          agents: `Then, on real nodes: ampmesh agent dev ${name}.ts`,
          python: `Then, on real nodes: ampmesh agent dev ${name}.py`,
          behaviour: `Then, on real nodes: ampmesh agent run ${name}.ts --count 4`,
        }[template],
      );
    });
  sim
    .command('examples')
    .argument('[folder]', 'folder for the copies', 'studies')
    .summary('copy the example studies to a folder, to run or edit them')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh sim examples && cd studies && ampmesh sim watch boids.yaml\n',
    )
    .action((folder: string) => {
      print(...copyExamples(folder));
      note(`Now: cd ${shellWord(folder)} && ampmesh sim watch boids.yaml`);
    });
  sim
    .command('replay')
    .argument('<scenario>')
    .summary(
      'check that a run is deterministic, by repeating it with the same seed. If the runs differ, the command shows the first different event',
    )
    .addHelpText('before', 'Examples:\n  ampmesh sim replay peers-faults --seed 7\n')
    .option('--seed <seed>', 'random seed of the run', '1')
    .option('--set <key=value>', 'set a parameter of the scenario. You can repeat this flag', collect, [])
    .option('--repeats <count>', 'number of runs to compare', '2')
    .action((scenario: string, flags: { seed: string; set: readonly string[]; repeats: string }) => {
      const outcome = replaySeed(
        openScenario(scenario, { isOverridden: true }),
        onePoint(flags.set),
        Number(flags.seed),
        Number(flags.repeats),
      );
      print(block(outcome.text));
      if (!outcome.isEqual) process.exitCode = exitCodes.failure;
    });
  sim
    .command('shrink')
    .argument('<scenario>')
    .summary(
      'find a smaller version of a failing run. The command keeps removing nodes and simulated faults while the failure still occurs',
    )
    .addHelpText('before', 'Examples:\n  ampmesh sim shrink peers-faults --seed 7\n')
    .option('--seed <seed>', 'random seed of the run that fails', '1')
    .option('--set <key=value>', 'set a parameter of the scenario. You can repeat this flag', collect, [])
    .action((scenario: string, flags: { seed: string; set: readonly string[] }) => {
      const file = openScenario(scenario, { isOverridden: true });
      const shrunk = shrinkSeed(file, onePoint(flags.set), Number(flags.seed), progress);
      note('');
      print(block(shrunk.failure));
      print(json(shrunk.settings, 2));
    });
}
