/** The flags that turn `ampmesh build` into a swarm search. */
import { type Command, Option } from 'commander';
import { AmpError } from '../../protocol/errors.ts';
import { parseDurationMs } from '../../protocol/formatting/duration.ts';
import type { BuildFlags } from '../board/plan-build.ts';

type TextFlag =
  | 'minimize'
  | 'maximize'
  | 'for'
  | 'attempts'
  | 'target'
  | 'holdout'
  | 'worker'
  | 'acp'
  | 'metric'
  | 'timeout'
  | 'minGain';
type Switch = 'exact' | 'byzantine' | 'join' | 'timing' | 'continue' | 'thorough';
export type SearchFlags = BuildFlags &
  Readonly<
    Partial<
      Record<TextFlag, string> & Record<Switch, boolean> & Record<'edit' | 'gpu' | 'mount', readonly string[]>
    >
  >;

const startFlags = [
  'for',
  'attempts',
  'target',
  'holdout',
  'exact',
  'byzantine',
  'metric',
  'minGain',
  'edit',
  'timing',
  'thorough',
] as const;
const collect = (value: string, all: string[] = []) => [...all, value];

export function addSearchFlags(command: Command): Command {
  const option = (flags: string, text: string, ...conflicts: string[]) =>
    new Option(flags, text).conflicts(conflicts);
  return command
    .addOption(
      option(
        '--minimize <command>',
        'search for the commit for which this command prints the lowest number. More: docs/swarm.md',
        'maximize',
        'plan',
        'replans',
        'cancel',
      ),
    )
    .addOption(option('--maximize <command>', 'search for the highest number', 'plan', 'replans', 'cancel'))
    .option(
      '--metric <name>',
      'the score is this value in the JSON or "name: value" output of the scorer (default: the number on its last line)',
    )
    .option(
      '--edit <path>',
      'in a search, workers may change only this file or folder. You can repeat this flag',
      collect,
    )
    .option(
      '--timeout <duration>',
      "the time limit for one run of the scorer (default: ten times the start's time, from 1m to 10m)",
    )
    .option('--min-gain <amount>', 'the smallest gain that counts, such as 0.01 or 2% (default: 0.0001%)')
    .addOption(
      option(
        '--timing',
        'the score is a time or a rate, so a machine measures one candidate at a time (default: if the runs of the start differ)',
        'exact',
      ),
    )
    .addOption(
      option(
        '--thorough',
        'for a cheap, noisy scorer: find smaller gains, with several times the runs',
        'exact',
      ),
    )
    .option('--no-timing', "the score does not depend on a machine's speed, so workers measure in parallel")
    .option(
      '--for <duration>',
      'end the search after this time (default: 1h, or 24h with --attempts or --target)',
    )
    .option('--attempts <count>', 'end the search after this many attempts')
    .option('--target <score>', 'end the search at this score')
    .option('--exact', 'the score is the same in every run and on every machine, so one run verifies it')
    .option(
      '--holdout <command>',
      'score the results of the search on hidden cases. The command stays on this machine',
    )
    .option('--byzantine', 'the result of the search needs a BFT certificate from at least four nodes')
    .addOption(
      option('--worker <command>', 'in a search, let this program change the files instead of an LLM', 'acp'),
    )
    .option('--acp <command>', 'in a search, let this coding agent (Agent Client Protocol) change the files')
    .option(
      '--gpu <device>',
      'in a search, a GPU that commands may use, one at a time: the N of /dev/nvidiaN, or a path in /dev/dri. You can repeat this flag',
      collect,
    )
    .option(
      '--mount <folder>',
      'in a search, an ignored data folder that commands may read at its place in the repository, as NAME or NAME=PATH. You can repeat this flag',
      collect,
    )
    .addOption(
      option(
        '--continue',
        "continue this repository's finished search, with its attempts and with new limits",
        'minimize',
        'maximize',
        'join',
        'cancel',
        'plan',
        'replans',
      ),
    )
    .addOption(
      option(
        '--join',
        "work on the mesh's searches until stopped. With --workers 0, only verify",
        'minimize',
        'maximize',
        'cancel',
        'dryRun',
        'test',
        'setup',
        'protect',
        'budget',
        'branch',
        'plan',
        'replans',
      ),
    );
}

/** @throws AmpError AMP-1502 for a flag that would have no effect */
export function checkSearchFlags(goal: string | undefined, flags: SearchFlags, isSearch: boolean): void {
  const refuse = (what: string) => new AmpError('AMP-1502', what);
  const isNew = (flags.minimize ?? flags.maximize) !== undefined;
  const unused = [
    ...startFlags,
    ...(isSearch
      ? (['test', 'setup', 'protect', 'budget', 'branch', 'dryRun'] as const)
      : (['worker', 'acp', 'timeout', 'gpu', 'mount'] as const)),
  ];
  if (flags.continue === true && (goal !== undefined || !isSearch)) {
    throw refuse(
      goal === undefined ? 'This repository has no search to continue.' : '--continue takes no goal.',
    );
  }
  const renewed: readonly string[] =
    flags.continue === true ? ['for', 'attempts', 'target', 'budget', 'branch'] : [];
  const stray = unused.find((name) => flags[name] !== undefined && !renewed.includes(name));
  if (!isNew && stray !== undefined) {
    throw refuse(
      `--${stray.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)} applies to a new search: give a goal, and --minimize or --maximize.`,
    );
  }
  if (isNew && !(goal?.trim() && goal.length <= 5_000)) {
    throw refuse('Give a goal of up to 5,000 characters, such as "make the parser faster".');
  }
  if (flags.join === true && goal !== undefined) throw refuse('--join takes no goal.');
  for (const name of ['minimize', 'maximize', 'holdout', 'worker', 'acp', 'test'] as const) {
    if ([flags[name] ?? []].flat().some((value) => value.trim() === '')) {
      throw refuse(`--${name} needs a command.`);
    }
  }
  if (flags.metric?.trim() === '') throw refuse('--metric needs a name.');
  readLimits(flags);
  readTimeoutMs(flags);
  readMinGain(flags);
}

/** @throws AmpError AMP-1502 */
export function readTimeoutMs({ timeout }: SearchFlags): number | undefined {
  const timeoutMs = timeout === undefined ? undefined : parseDurationMs(timeout);
  if (timeout !== undefined && !timeoutMs) {
    throw new AmpError('AMP-1502', '--timeout takes a duration, such as 30s or 20m.');
  }
  return timeoutMs;
}

/** @throws AmpError AMP-1502 */
export function readMinGain({ minGain }: SearchFlags): { minGain?: number; minGainShare?: number } {
  if (minGain === undefined) return {};
  const amount = Number(minGain.replace(/%$/, '').trim() || Number.NaN);
  const isValidAmount = amount >= 0 && amount < Infinity;
  if (!isValidAmount) {
    throw new AmpError('AMP-1502', '--min-gain takes a number or a percentage, such as 0.01 or 2%.');
  }
  return minGain.endsWith('%') ? { minGainShare: amount / 100 } : { minGain: amount };
}

/** @throws AmpError AMP-1502 */
export function readLimits(flags: SearchFlags) {
  const duration = flags.for ?? ((flags.attempts ?? flags.target) === undefined ? '1h' : '24h');
  const forMs = parseDurationMs(duration);
  if (!forMs) throw new AmpError('AMP-1502', '--for takes a duration, such as 90s, 20m or 2h.');
  if (flags.attempts !== undefined && !/^[1-9]\d{0,8}$/.test(flags.attempts)) {
    throw new AmpError('AMP-1502', '--attempts takes a whole number above 0.');
  }
  const toNumber = (text: string | undefined) =>
    text === undefined ? undefined : Number(text.trim() || Number.NaN);
  const attempts = toNumber(flags.attempts);
  const target = toNumber(flags.target);
  if (!Number.isFinite(target ?? 0)) throw new AmpError('AMP-1502', '--target takes a number.');
  return { duration, forMs, attempts, target };
}
