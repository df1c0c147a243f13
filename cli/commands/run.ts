/** `ampmesh run`: stored work of every kind. */
import { type Command, Option } from 'commander';
import { addNodeFlags } from '../flags/node-flags.ts';

const load = () => import('../runs/run-commands.ts');

const examples = `Examples:
  ampmesh run list
  ampmesh run show night                    its progress, failures and bill
  ampmesh run show night --input 137        one input's result, steps and bill
  ampmesh run show night night-staging      the changed outputs, and both bills
  ampmesh run show old new --expect label   which batch is right more often
  ampmesh run retry night --budget cost=40
  ampmesh run result night --out results.csv

Name a run by its id, the start of its id, or its name. On a trusted machine, you see the runs of all users.
`;
const out = [
  '--out <path>',
  'for a batch, a .csv, .jsonl, .xlsx or .parquet file. For a workflow or a job, a folder',
] as const;

const skipNull = ['--skip-null', 'for a batch: leave out the results whose output is null'] as const;

export function addRunCommand(program: Command): void {
  const parent = program
    .command('run')
    .summary('show, follow, cancel, retry and delete batches, durable calls, workflows and jobs')
    .addHelpText('before', examples);
  const add = (usage: string, summary: string) =>
    addNodeFlags(parent.command(usage, { isDefault: usage === 'list' }).summary(summary));

  add('list', 'list the runs of the last seven days, the named batches and the schedules').action(
    async (flags) => (await load()).listRuns(flags),
  );
  add('show <run...>', 'show the steps, failures and bill of a run, or compare and score batches')
    .option('--input <number>', 'show this input of a batch. The first is 1')
    .option('--full', 'do not shorten results, and list every changed output')
    .optionsGroup('Scores:')
    .addOption(
      new Option('--expect <column>', 'the kept column that has the right answers').conflicts('input'),
    )
    .option('--field <name>', 'the field of the output to score (default: that of --expect, or the only one)')
    .option('--by <column>', 'the kept column that identifies a case (default: equal inputs are one case)')
    .option('--min <share>', 'exit with 99 if the accuracy of the last batch is lower, such as 0.8')
    .option(
      '--no-worse',
      'exit with 99 if the interval of the difference between the last batch and the first is below zero',
    )
    .addOption(
      new Option('--judge <skill>', 'let this skill score each result, in a new batch').conflicts('input'),
    )
    .option('--budget <limits>', 'for the batch of the judge, such as cost=2')
    .addOption(
      new Option('--verdicts <run>', 'use an earlier batch of a judge').conflicts(['judge', 'input']),
    )
    .action(async (runs, flags) => (await load()).showRun(runs, flags));
  add('follow <run>', 'show the progress of a run until it ends')
    .option(...out)
    .option(...skipNull)
    .action(async (run, flags) => (await load()).followRun(run, flags));
  add('result <run>', 'print the results that a batch has so far, or wait for the result of another run')
    .option(...out)
    .option(...skipNull)
    .option('--failed', 'for a batch: only the inputs that have failed, or whose outcome is unknown')
    .action(async (run, flags) => (await load()).printResult(run, flags));
  add('cancel <run>', 'stop a run, or remove a schedule. A batch keeps its results').action(
    async (run, flags) => (await load()).cancelRun(run, flags),
  );
  add('retry <run>', 'repeat what has failed, and continue after a pause')
    .option('--budget <limits>', 'for a batch: new totals, such as cost=40. Other limits stay')
    .option('--concurrency <count>', 'for a batch: the inputs that run at once from now on')
    .option(
      '--force',
      "also repeat what may have acted: a batch's unknown inputs, or a workflow's steps with effects",
    )
    .option('--detach', 'print the id, and do not wait')
    .option(...out)
    .option(...skipNull)
    .action(async (run, flags) => (await load()).retryRun(run, flags));
  add('delete <batch>', 'delete a batch that has ended, with its inputs and results').action(
    async (run, flags) => (await load()).deleteRun(run, flags),
  );
}
