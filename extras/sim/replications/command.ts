/** `ampmesh sim replicate`. */

import { availableParallelism } from 'node:os';
import { type Command, Option } from 'commander';
import { exitCodes } from '../../../cli/terminal/exit.ts';
import { block, json, print } from '../../../cli/terminal/screen.ts';
import { AmpError } from '../../../protocol/errors.ts';

/** Adds the command that reproduces published results and compares them with their sources. */
export function addCommand(sim: Command): void {
  sim
    .command('replicate')
    .argument('[ids...]')
    .summary(
      'reproduce results from research papers in the simulator, and report PASS or FAIL for each result',
    )
    .addHelpText(
      'before',
      'Examples:\n  ampmesh sim replicate --list\n  ampmesh sim replicate --all\n  ampmesh sim replicate two-choices byzantine-third --json\n',
    )
    .option('--list', 'list the results that can be reproduced, and the papers that they come from')
    .option('--all', 'reproduce all of the results')
    .addOption(
      new Option('-j, --jobs <count>', 'number of worker threads').default(
        String(availableParallelism()),
        'one per CPU core',
      ),
    )
    .option('--json', 'print JSON')
    .action(
      async (
        ids: readonly string[],
        flags: { all?: boolean; list?: boolean; jobs: string; json?: boolean },
      ) => {
        const { replications, runReplications } = await import('../../sim/replications/index.ts');
        if (flags.list === true) {
          const listed = replications.map(({ id, title, citation }) => ({ id, title, citation }));
          if (flags.json === true) return print(json(listed));
          return print(
            ...listed.flatMap(({ id, title, citation }) => [id, `    ${title}`, `    ${citation}`]),
          );
        }
        if (ids.length === 0 && flags.all !== true) {
          throw new AmpError(
            'AMP-1502',
            `Name the replications to run, or use --all: ${replications.map((replication) => replication.id).join(', ')}.`,
          );
        }
        const done = await runReplications({
          ...(flags.all === true ? {} : { ids }),
          workers: Number(flags.jobs),
        });
        print(block(flags.json === true ? done.json : done.table));
        if (!done.ok) process.exitCode = exitCodes.threshold;
      },
    );
}
