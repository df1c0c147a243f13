/** `ampmesh sim merge|report|compare`: what can be done with finished runs. */
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { describeMachine } from '../../analysis/machine.ts';
import { readProjectVersion } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';
import { compareExperiments } from '../../sim/scenario/compare.ts';
import { compareLevels } from '../../sim/scenario/contrasts.ts';
import { keepEarlierResults } from '../../sim/scenario/earlier-results.ts';
import { writeResults } from '../../sim/scenario/experiment.ts';
import { openResults, readRecord } from '../../sim/scenario/results-folder.ts';
import { json, note, print } from '../terminal/screen.ts';
import { conclude } from './conclude.ts';
import { prepareRecordings } from './watch/serve-film.ts';

export function addResults(sim: Command): void {
  sim
    .command('merge')
    .argument('<folders...>', 'the result folders to merge, one for each shard')
    .summary('merge the results of an experiment that was split with --shard')
    .addHelpText('before', 'Examples:\n  ampmesh sim merge shard-1 shard-2 shard-3 --out all\n')
    .requiredOption('--out <folder>', 'folder for the merged results')
    .option('--json', 'print the summary as one line of JSON')
    .action((folders: string[], flags: { out: string; json?: boolean }) => {
      refuseMixture(folders);
      keepEarlierResults(flags.out, readRecord(folders[0]!)!, note);
      mkdirSync(join(flags.out, 'runs'), { recursive: true });
      for (const folder of folders) {
        cpSync(join(folder, 'runs'), join(flags.out, 'runs'), { recursive: true });
      }
      cpSync(join(folders[0]!, 'experiment.json'), join(flags.out, 'experiment.json'));
      return writeAgain(flags.out, flags.json === true);
    });
  sim
    .command('report')
    .argument('<folder>', 'an experiment’s results folder')
    .summary('regenerate the report of finished runs')
    .addHelpText('before', 'Examples:\n  ampmesh sim report sim-out/agreement-byzantine\n')
    .option('--json', 'print the summary as one line of JSON')
    .action((folder: string, flags: { json?: boolean }) => writeAgain(folder, flags.json === true));
  sim
    .command('compare')
    .argument('<left>', 'an experiment’s results folder')
    .argument('[right]', 'a second results folder')
    .summary(
      'compare two experiments, or compare the values of one parameter within an experiment. Runs are compared in pairs that have the same seed or the same test question',
    )
    .addHelpText(
      'before',
      `Examples:
  ampmesh sim compare out/plain out/lossy --metric reach      the second minus the first
  ampmesh sim compare sim-out/opinions --by asks              each level minus the first, and interactions
Name the metric that you care about. Testing more metrics at once raises the threshold for significance.
`,
    )
    .option(
      '--by <parameter>',
      'name of the parameter whose values you want to compare. Use this flag when you give only one folder',
    )
    .option('--metric <name>', 'compare only this metric')
    .option('--json', 'print JSON')
    .action(compareFolders);
}

/** @throws AmpError AMP-1502, AMP-1903 for shards that are not of one experiment */
function refuseMixture(folders: readonly string[]): void {
  const [first, ...others] = folders.map((folder) => {
    const record = readRecord(folder);
    if (record === undefined) throw new AmpError('AMP-1502', `${folder} holds no experiment.`, { folder });
    return { folder, record };
  });
  for (const { folder, record } of others) {
    const what = `${folder} was produced by different code than ${first!.folder}. Run it again with the same version.`;
    if (record.code !== first!.record.code) {
      throw new AmpError('AMP-1903', what, { codes: [first!.record.code, record.code] });
    }
    if (
      JSON.stringify([record.grid, record.seeds]) !==
      JSON.stringify([first!.record.grid, first!.record.seeds])
    ) {
      throw new AmpError('AMP-1903', `${folder} has other seeds or parameters than ${first!.folder}.`, {
        folder,
      });
    }
  }
}

async function writeAgain(folder: string, isJson: boolean): Promise<void> {
  const results = openResults(folder);
  const summary = writeResults(
    results,
    folder,
    {
      version: readProjectVersion(),
      code: results.record.code,
      machine: describeMachine(),
    },
    'space' in results.record.settings ? await prepareRecordings() : undefined,
    note,
  );
  conclude(results, folder, summary, isJson);
}

function compareFolders(
  left: string,
  right: string | undefined,
  flags: { metric?: string; by?: string; json?: boolean },
): void {
  if (right !== undefined && flags.by !== undefined) {
    throw new AmpError('AMP-1502', '--by needs exactly one folder.');
  }
  const { record, runs } = openResults(left);
  const metrics = flags.metric === undefined ? record.about.metrics : [flags.metric];
  const comparisons =
    right === undefined
      ? compareLevels(runs, flags.by ?? '', metrics)
      : compareExperiments(runs, openResults(right).runs, metrics);
  if (comparisons.length === 0) {
    throw new AmpError('AMP-1903', `${left} has fewer than two seeds to compare.`);
  }
  if (flags.json === true) print(json(comparisons));
  else for (const { verdict } of comparisons) print(verdict);
}
