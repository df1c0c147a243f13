/** The start of a search: it checks the repository, measures the last commit, and asks for approval. */
import { readPath } from '../../apps/build/board/board.ts';
import { openLocalBranch } from '../../apps/build/board/local-branch.ts';
import { withWorkingCopy } from '../../apps/build/board/with-working-copy.ts';
import { git, tryGit } from '../../apps/build/git/index.ts';
import { describeProtected, isProtected, listUnguarded, runChecksAt } from '../../apps/build/team/index.ts';
import { measureStart, publishSwarm } from '../../apps/swarm/client/index.ts';
import {
  listMetrics,
  listScorerFiles,
  mayChange,
  openRepositorySearch,
  openSearchRepository,
  type RepositorySearch,
  type RepositoryTerms,
} from '../../apps/swarm/host/index.ts';
import { type Agent, reasonOf } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { describeAmounts, listBudgetWarnings, parseBudget } from '../ask/budget.ts';
import { lastLines, section } from '../board/describe-build.ts';
import { chooseProtected, type Terminal } from '../board/plan-build.ts';
import { block, json, note, print } from '../terminal/screen.ts';
import { showScore } from './describe-search.ts';
import type { Machine } from './open-machine.ts';
import { readLimits, readMinGain, readTimeoutMs, type SearchFlags } from './search-flags.ts';

const refuse = (what: string, todo: string) => new AmpError('AMP-1502', what, {}, undefined, todo);

export const readBudget = ({ budget = 'tokens=2000000' }: SearchFlags) => parseBudget(budget);

/** A longer list of protected files would not fit the search's terms, so each member derives it. */
const sharedListCharsMax = 4_000;
const timeUnit = /# ?([nµμum]?s|sec)\b|\/s(ec)?\b/;

export function listWarnings({ terms, readStart }: RepositorySearch): string[] {
  const { stdout = '', line = '' } = readStart() ?? {};
  const names = terms.metric === undefined ? listMetrics(stdout) : [];
  const several = `The scorer prints several metrics (${oneLine(names.join(', '), 200)}). The score is its last line, "${oneLine(line, 100)}". Name another with --metric.`;
  return [...(names.length > 1 ? [several] : []), ...listTestWarnings(terms)];
}

function listTestWarnings({ tests }: RepositoryTerms): string[] {
  if (tests.length === 0) {
    return ['There is no --test, so only the scorer checks that the program still works.'];
  }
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
  const budget = readBudget(flags);
  const goal = flags.minimize === undefined ? 'maximize' : 'minimize';
  const { terms, editable } = await readTerms(clone, flags, machine);
  const repository = await openSearchRepository(agent, terms.base, clone);
  const scoring: Parameters<typeof openRepositorySearch>[2] = { goal, exact: flags.exact === true };
  const search = await openRepositorySearch(repository, terms, scoring, machine);
  const start = { commit: terms.base, bundle: '0'.repeat(64) };
  const measured = await measureStart(search.problem, { start });
  const { line, label } = search.readStart()!;
  // A coarse clock can give the same time in all runs.
  scoring.timing =
    flags.timing ?? (!scoring.exact && (new Set(measured.scores).size > 1 || timeUnit.test(label)));
  const startsAtTarget =
    target !== undefined &&
    (goal === 'minimize' ? measured.startScore <= target : measured.startScore >= target);
  if (startsAtTarget) {
    throw refuse(
      `The last commit scores ${measured.startScore}, which reaches the target already.`,
      'Change --target.',
    );
  }
  if (holdout !== undefined) {
    await search.score(start, holdout).catch((error: unknown) => {
      throw refuse(
        `The holdout fails on the last commit: ${reasonOf(error)}`,
        'Name its files by their absolute paths.',
      );
    });
  }
  const isHoldoutVisible = holdout !== undefined && (sandbox === undefined || flags.acp !== undefined);
  const ends = [
    duration,
    attempts && countOf(attempts, 'attempt'),
    target !== undefined && `the score ${target}`,
    describeAmounts(budget),
  ];
  const plan = [
    `The search will ${goal} the number that "${terms.scorer}" prints. In ${countOf(measured.scores.length, 'run')}, the last commit scores ${measured.scores.map(showScore).join(', ')}.`,
    `It reads the score from "${oneLine(line, 200)}", and stops a run after ${search.scorerLimitMs() / 1_000} s (--timeout).`,
    scoring.timing
      ? 'The score may be a time, so a machine measures one candidate at a time. If it is none, add --no-timing.'
      : 'The score is not a time, so workers measure in parallel.',
    ...section(
      'Every attempt must pass',
      terms.tests.map(({ command }) => command),
    ),
    ...section('The result must also improve', flags.holdout === undefined ? [] : [flags.holdout]),
    ...section('Workers on this machine run', [flags.worker ?? flags.acp ?? []].flat()),
    ...section('Workers may change (--edit names the only files)', [
      terms.edit ? describeProtected(terms.edit) : `${describeProtected(editable)}, and new files`,
    ]),
    ...section('No worker may change (--protect replaces this list)', [describeProtected(search.protect)]),
    ...section('Data folders, which stay on this machine', terms.mounts ?? []),
    ...section('GPUs, each for one command at a time', flags.gpu ?? []),
    ...section('Toolchains from your PATH', sandbox?.toolchains ?? []),
    ...section('Warnings', [
      ...listWarnings(search),
      ...listBudgetWarnings(budget),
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
  if (flags.dryRun === true) {
    print(
      ...(flags.json === true
        ? [
            json({
              ...terms,
              ...limits,
              goal,
              protect: search.protect,
              editable,
              line,
              timing: scoring.timing,
              warnings: [...listWarnings(search), ...listBudgetWarnings(budget)],
              scores: measured.scores,
            }),
          ]
        : plan),
    );
  } else {
    note(...plan);
  }
  if (flags.dryRun === true) return undefined;
  const isConfirmed = flags.yes === true || (await confirm('Start the search?'));
  if (!isConfirmed) return undefined;
  const init = {
    ...limits,
    ...readMinGain(flags),
    timing: scoring.timing,
    title,
    budget,
    byzantine: flags.byzantine,
    thorough: flags.thorough,
    data: terms,
    start: await repository.upload(terms.base, clone),
  };
  return { search, swarm: await publishSwarm(agent, search.problem, init, measured) };
}

export async function checkBranch(clone: string, branch: string | undefined): Promise<void> {
  if (branch === undefined) return;
  await openLocalBranch(clone, branch);
  if (await tryGit(clone, ['rev-parse', '--verify', '--quiet', `refs/heads/${branch}`])) {
    throw refuse(`The branch ${branch} exists already.`, 'Give --branch a new name.');
  }
}

async function readTerms(
  clone: string,
  flags: SearchFlags,
  { workspace, gpus, signal }: Machine,
): Promise<{ terms: RepositoryTerms; editable: string[] }> {
  const { test = [], setup, branch, metric } = flags;
  const scorer = (flags.minimize ?? flags.maximize)!;
  await checkBranch(clone, branch);
  const base = await git(clone, ['rev-parse', 'HEAD']);
  const edit = flags.edit?.map(readPath);
  const protect = await chooseProtected(clone, flags, async (files) =>
    (await listScorerFiles(clone, base, [scorer, ...test], files)).filter((path) => !edit?.includes(path)),
  );
  const files = (await git(clone, ['ls-tree', '-r', '-z', '--name-only', base])).split('\0').filter(Boolean);
  const given = flags.protect?.map(readPath);
  const unknown = [...(given ?? []), ...(edit ?? [])].find(
    (pattern) => !files.some((path) => isProtected(path, [pattern])),
  );
  if (unknown !== undefined) {
    throw refuse(
      `The last commit has no ${unknown}.`,
      "Give --protect and --edit a path from the repository's top folder.",
    );
  }
  const mounts = flags.mount && [...workspace.sandbox!.mounts];
  const hidden = files.find((path) => isProtected(path, mounts ?? []));
  if (hidden !== undefined) {
    throw refuse(`--mount would hide the committed file ${hidden}.`, 'Name a folder that git ignores.');
  }
  const editable = files.filter((path) => mayChange(path, protect, edit));
  if (editable.length === 0) {
    throw refuse(
      'All files are protected, because they are tests or your commands name them.',
      'Name the files to improve with --edit, or only the scorer and the tests with --protect.',
    );
  }
  note('Measuring the last commit.');
  const results = await withWorkingCopy(clone, base, signal, (copy) =>
    runChecksAt(copy, base, test, { ...workspace, gpus, setup, signal }),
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
  const shared = JSON.stringify(protect).length <= sharedListCharsMax ? protect : given;
  const network = workspace.sandbox?.network ?? 'none';
  const timeout = readTimeoutMs(flags) ?? 'auto';
  return {
    terms: { base, scorer, metric, timeout, tests, setup, edit, mounts, protect: shared, network },
    editable,
  };
}
