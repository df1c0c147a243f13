/** The start of a search: it checks the repository, measures the last commit, and asks for approval. */
import { readPath } from '../../apps/build/board/board.ts';
import { openLocalBranch } from '../../apps/build/board/local-branch.ts';
import { withWorkingCopy } from '../../apps/build/board/with-working-copy.ts';
import { git, tryGit } from '../../apps/build/git/index.ts';
import { describeProtected, isProtected, listUnguarded, runChecksAt } from '../../apps/build/team/index.ts';
import { measureStart, publishSwarm } from '../../apps/swarm/client/index.ts';
import {
  listScorerFiles,
  openRepositorySearch,
  openSearchRepository,
  type RepositoryTerms,
} from '../../apps/swarm/host/index.ts';
import { type Agent, reasonOf } from '../../client/connection/index.ts';
import { countOf } from '../../protocol/count-of.ts';
import { AmpError } from '../../protocol/errors.ts';
import { describeAmounts, parseBudget } from '../ask/budget.ts';
import { lastLines, section } from '../board/describe-build.ts';
import { chooseProtected, type Terminal } from '../board/plan-build.ts';
import { block, json, note, print } from '../screen.ts';
import { showScore } from './describe-search.ts';
import type { Machine } from './open-machine.ts';
import { readLimits, type SearchFlags } from './search-flags.ts';

const refuse = (what: string, todo: string) => new AmpError('AMP-1502', what, {}, undefined, todo);

export function listWarnings({ tests }: RepositoryTerms): string[] {
  if (tests.length === 0)
    return ['There is no --test, so only the scorer checks that the program still works.'];
  return listUnguarded(tests).map(
    (command) => `No tests were counted in the output of "${command}", so skipped tests go unnoticed.`,
  );
}

/** Nothing is stored in the mesh before the user approves. Returns `undefined` if the user does not. */
export async function planSearch(
  title: string,
  flags: SearchFlags,
  {
    agent,
    clone,
    machine,
    confirm,
  }: Pick<Terminal, 'confirm'> & { agent: Agent; clone: string; machine: Machine },
) {
  const {
    workspace: { sandbox },
    holdout,
  } = machine;
  const { duration, ...limits } = readLimits(flags);
  const { attempts, target } = limits;
  const budget = parseBudget(flags.budget ?? 'tokens=2000000');
  const goal = flags.minimize === undefined ? 'maximize' : 'minimize';
  const terms = await readTerms(clone, flags, machine);
  const repository = await openSearchRepository(agent, terms.base, clone);
  const search = await openRepositorySearch(
    repository,
    terms,
    { goal, exact: flags.exact === true },
    machine,
  );
  const start = { commit: terms.base, bundle: '0'.repeat(64) };
  const measured = await measureStart(search.problem, { start });
  if (
    target !== undefined &&
    (goal === 'minimize' ? measured.startScore <= target : measured.startScore >= target)
  )
    throw refuse(
      `The last commit scores ${measured.startScore}, which reaches the target already.`,
      'Change --target.',
    );
  if (holdout !== undefined)
    await search.score(start, ...holdout).catch((error: unknown) => {
      throw refuse(
        `The holdout fails on the last commit: ${reasonOf(error)}`,
        'Name its files by their absolute paths.',
      );
    });
  const isHoldoutVisible = holdout !== undefined && (sandbox === undefined || flags.acp !== undefined);
  const ends = [
    duration,
    attempts && countOf(attempts, 'attempt'),
    target !== undefined && `the score ${target}`,
    describeAmounts(budget),
  ];
  const plan = [
    `The search will ${goal} the number that "${terms.scorer}" prints. In ${countOf(measured.scores.length, 'run')}, the last commit scores ${measured.scores.map(showScore).join(', ')}.`,
    ...section(
      'Every attempt must pass',
      terms.tests.map(({ command }) => command),
    ),
    ...section('The result must also improve', flags.holdout === undefined ? [] : [flags.holdout]),
    ...section('Workers on this machine run', [flags.worker ?? flags.acp ?? []].flat()),
    ...section('No worker may change (--protect replaces this list)', [describeProtected(search.protect)]),
    ...section('Toolchains from your PATH', sandbox?.toolchains ?? []),
    ...section('Warnings', [
      ...listWarnings(terms),
      ...(isHoldoutVisible ? ['Workers outside the sandbox could read the holdout.'] : []),
      ...(flags.acp === undefined
        ? []
        : ['The coding agent runs WITHOUT the sandbox, on code that other workers wrote.']),
    ]),
    '',
    `It ends at the first of: ${ends.filter(Boolean).join('; ')}. This machine runs ${countOf(machine.editors.length, 'worker')}.`,
    sandbox === undefined
      ? 'Commands run WITHOUT a sandbox, with your permissions.'
      : `Commands run in a sandbox (network: ${terms.network}).`,
    'The history of this repository and all attempts are copied into the mesh, where its members can read them.',
  ];
  if (flags.dryRun === true)
    print(
      ...(flags.json === true
        ? [json({ ...terms, ...limits, goal, protect: search.protect, scores: measured.scores })]
        : plan),
    );
  else note(...plan);
  if (flags.dryRun === true || !(flags.yes === true || (await confirm('Start the search?'))))
    return undefined;
  const init = {
    ...limits,
    title,
    budget,
    byzantine: flags.byzantine,
    data: terms,
    start: await repository.upload(terms.base, clone),
  };
  return { search, swarm: await publishSwarm(agent, search.problem, init, measured) };
}

async function readTerms(
  clone: string,
  flags: SearchFlags,
  { workspace, signal }: Machine,
): Promise<RepositoryTerms> {
  const { test = [], setup, branch } = flags;
  const scorer = (flags.minimize ?? flags.maximize)!;
  if (branch !== undefined) {
    await openLocalBranch(clone, branch);
    if (await tryGit(clone, ['rev-parse', '--verify', '--quiet', `refs/heads/${branch}`]))
      throw refuse(`The branch ${branch} exists already.`, 'Give --branch a new name.');
  }
  const base = await git(clone, ['rev-parse', 'HEAD']);
  const protect = await chooseProtected(clone, flags, (files) =>
    listScorerFiles(clone, base, [scorer, ...test], files),
  );
  const files = (await git(clone, ['ls-tree', '-r', '-z', '--name-only', base])).split('\0').filter(Boolean);
  const given = flags.protect?.map(readPath);
  const unknown = given?.find((one) => !files.some((path) => isProtected(path, [one])));
  if (unknown !== undefined)
    throw refuse(
      `The last commit has no ${unknown}.`,
      "Give --protect a path from the repository's top folder.",
    );
  if (files.every((path) => isProtected(path, protect)))
    throw refuse(
      'All files are protected, because they are tests or your commands name them.',
      'Name only the scorer and the tests with --protect.',
    );
  note('Measuring the last commit.');
  const results = await withWorkingCopy(clone, base, signal, (copy) =>
    runChecksAt(copy, base, test, { ...workspace, setup, signal }),
  );
  const failed = results.find(({ failure }) => failure !== undefined);
  if (failed !== undefined) {
    note(block(lastLines(failed.log)));
    throw refuse(
      `On the last commit, ${failed.failure}.`,
      'A search needs tests that pass. They run in a fresh checkout, so install packages with --setup.',
    );
  }
  const tests = results.map(({ command, counts }) => ({ command, counts }));
  return { base, scorer, tests, setup, protect: given, network: workspace.sandbox?.network ?? 'none' };
}
