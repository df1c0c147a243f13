/** The start of a build: checks the repository and the flags, has the lead plan, and asks for approval. */
import { randomBytes } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { findBoard, readPath } from '../../apps/build/board/board.ts';
import { openLocalBranch } from '../../apps/build/board/local-branch.ts';
import { withWorkingCopy } from '../../apps/build/board/with-working-copy.ts';
import { findGitFolder, findRepository, git, readIdentity, tryGit } from '../../apps/build/git/index.ts';
import {
  type Build,
  type Builder,
  checkPlan,
  isProtected,
  listProtectedPaths,
  runChecksAt,
  startBuild,
  writePlan,
} from '../../apps/build/team/index.ts';
import { addSpending, type Spending } from '../../apps/jobs/job/index.ts';
import { readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import { type Agent, reasonOf } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { parseBudget } from '../ask/budget.ts';
import { type PersonFlags, readWhole } from '../jobs/as-person.ts';
import { block, json, note, print } from '../terminal/screen.ts';
import { describePlan, lastLines } from './describe-build.ts';
import type { SandboxFlags } from './sandbox-flags.ts';

export interface BuildFlags
  extends PersonFlags,
    SandboxFlags,
    Readonly<
      Partial<Record<'setup' | 'agent' | 'workers' | 'budget' | 'plan' | 'replans' | 'branch', string>>
    > {
  readonly test?: readonly string[];
  readonly protect?: readonly string[];
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly cancel?: boolean;
}

export interface Terminal {
  confirm(question: string): Promise<boolean>;
  readonly signal: AbortSignal;
}

/** Nothing is stored in the mesh before the user approves. Returns `undefined` if the user does not. */
export async function planBuild(
  goal: string,
  flags: BuildFlags,
  { agent, builder, signal, confirm }: Terminal & { readonly agent: Agent; readonly builder: Builder },
): Promise<Build | undefined> {
  const { test: commands = [], setup } = flags;
  if (commands.some((command) => command.trim() === '')) {
    throw new AmpError('AMP-1502', '--test needs a command.');
  }
  const limits = {
    budget: parseBudget(flags.budget ?? 'tokens=2000000'),
    replans: readCount('--replans', flags.replans ?? '2', 20),
  };
  const given = flags.plan === undefined ? undefined : readPlanFile(flags.plan);
  await ensureRepository();
  const { repository, name: boardName } = await findBoard('.');
  const id = randomBytes(3).toString('hex');
  const { name: branch } = await openLocalBranch(repository, flags.branch ?? `build/${id}`);
  if (
    (await tryGit(repository, ['rev-parse', '--verify', '--quiet', `refs/heads/${branch}`])) !== undefined
  ) {
    throw new AmpError('AMP-1502', `The branch ${branch} exists already. Give --branch a new name.`);
  }
  const base = await git(repository, ['rev-parse', 'HEAD']);
  const protect = await chooseProtected(repository, flags);
  let spent: Spending = {};
  const { terms, plan } = await withWorkingCopy(repository, base, signal, async (copy) => {
    const first =
      commands.length === 0 ? [] : await runChecksAt(copy, base, commands, { ...builder, setup, signal });
    const failed = first.filter(({ failure }) => failure !== undefined);
    for (const { command, log } of failed) checkInstalled(`${setup ?? ''} ${command}`, log);
    for (const { failure, log } of failed) note(block(`Before the build, ${failure}.${lastLines(log)}`));
    const tests = first.map(({ command, failure, counts }) => ({
      command,
      isGate: failure === undefined,
      counts,
    }));
    const terms = {
      goal,
      base,
      branch,
      tests,
      setup,
      protect,
      network: builder.sandbox?.network ?? 'none',
      ...limits,
    };
    if (given !== undefined) return { terms, plan: checkPlan(given, { protect }) };
    note('The lead is planning.');
    const account = {
      terms,
      get spent() {
        return spent;
      },
      spend(used: Spending) {
        spent = addSpending(spent, used);
      },
    };
    const results = failed.map(({ failure, log }) => ({
      label: 'a check that fails now',
      text: `${failure}\n${log}`,
    }));
    return { terms, plan: await writePlan(builder, { terms, account, copy, signal, results }) };
  });
  if (plan.tasks.length === 0) {
    throw new AmpError(
      'AMP-1522',
      `The lead plans no task: ${plan.missing.join(' ')}`,
      {},
      undefined,
      'Check the goal, and the commands of --test and --setup.',
    );
  }
  const shown = flags.dryRun === true && flags.branch === undefined ? { ...terms, branch: 'build/…' } : terms;
  const described = describePlan(plan, shown, { spent, sandbox: builder.sandbox });
  if (flags.dryRun === true) print(...(flags.json === true ? [json(plan)] : described));
  else note(...described);
  const shouldStart = flags.dryRun !== true && (flags.yes === true || (await confirm('Start the build?')));
  if (shouldStart) {
    return startBuild(agent, { name: `${boardName}-${id}`, repository, terms, plan, spent });
  }
  const path = join(await findGitFolder(repository), 'ampmesh-plan.yaml');
  writeFileSync(path, stringify(plan));
  note(`Nothing was started. To use or edit this plan, repeat the command with --plan ${path}`);
  return undefined;
}

/** @throws AmpError AMP-1502 if one of the user's checks is not committed, because the build would pass without it */
export async function chooseProtected(
  repository: string,
  { protect: given, test = [] }: BuildFlags,
  choose = async (files: readonly string[]) => listProtectedPaths(files, test),
): Promise<string[]> {
  const list = async (...args: string[]) => (await git(repository, args)).split('\0').filter(Boolean);
  const uncommitted = [
    ...(await list('diff', '--name-only', '-z', 'HEAD', '--')),
    ...(await list('ls-files', '-z', '--others', '--exclude-standard')),
  ];
  const files = [...(await list('ls-tree', '-r', '-z', '--name-only', 'HEAD')), ...uncommitted];
  const protect = given?.map(readPath) ?? (await choose(files));
  const name = (paths: readonly string[]) => oneLine(paths.join(', '), 300);
  const checks = uncommitted.filter((path) => isProtected(path, protect));
  if (checks.length > 0) {
    throw new AmpError(
      'AMP-1502',
      `The build starts from your last commit, so it would not run your changes to ${name(checks)}.`,
      {},
      undefined,
      'Commit them first.',
    );
  }
  if (uncommitted.length > 0) {
    note(`The build starts from your last commit, without your changes to ${name(uncommitted)}.`);
  }
  return protect;
}

/** No worker can supply a program on the `PATH`. @throws AmpError AMP-1502 if the shell missed one that `command` names */
function checkInstalled(command: string, log = ''): void {
  // Captures the program in a shell's message, such as `sh: line 1: pytest: command not found`.
  const [, name] = /sh: (?:(?:line )?\d+: )?([\w.+-]+): (?:command )?not found$/.exec(log) ?? [];
  // A command that activates a virtual environment has a `PATH` of its own.
  if (name === undefined || /activate|PATH=/.test(command) || !command.split(/[\s;&|()]+/).includes(name)) {
    return;
  }
  throw new AmpError(
    'AMP-1502',
    `The program ${name} was not found, so your checks cannot run.`,
    { name },
    undefined,
    'Install it. If it is on your PATH, give its folder with --read.',
  );
}

function readPlanFile(path: string): unknown {
  const text = readSaved(path, 'The plan');
  try {
    return parse(text, { schema: 'failsafe' });
  } catch (error) {
    throw new AmpError('AMP-1502', `${path} is not valid YAML: ${reasonOf(error)}`);
  }
}

/** An empty folder becomes a repository, even inside another repository. The first commit is empty, and unique. */
async function ensureRepository(): Promise<void> {
  const names = readdirSync('.');
  if (names.length > 0 && (await findRepository('.')) !== undefined) return;
  if (names.some((name) => name !== '.git')) {
    throw new AmpError(
      'AMP-1502',
      'This folder has files but no commit. Commit them with git, or use an empty folder.',
    );
  }
  await git('.', ['init', '--quiet']);
  const env = await readIdentity('.', 'ampmesh');
  await git(
    '.',
    ['commit', '--allow-empty', '--message', `Start the project\n\nId: ${crypto.randomUUID()}\n`],
    { env },
  );
}

export function readCount(flag: string, text: string, max: number): number {
  const count = readWhole(flag, text)!;
  if (count < 0 || count > max) throw new AmpError('AMP-1502', `${flag} must be from 0 to ${max}.`);
  return count;
}
