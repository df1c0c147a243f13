/** `ampmesh build`, and `/build` in the chat: plans a build, asks for approval, serves it, and prints its report. */
import { randomBytes } from 'node:crypto';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import { findBoard, readPath } from '../../agents/board/board.ts';
import { fetchBranch, readBranch, refOfBoard } from '../../agents/board/branch.ts';
import { openLocalBranch } from '../../agents/board/local-branch.ts';
import { listBoardTasks } from '../../agents/board/task-states.ts';
import { withWorkingCopy } from '../../agents/board/with-working-copy.ts';
import {
  Build,
  type Builder,
  type BuildReport,
  type BuildTerms,
  checkMayBuild,
  checkPlan,
  listBuilds,
  listProtectedPaths,
  runChecksAt,
  serveBuild,
  startBuild,
  writePlan,
} from '../../agents/build/index.ts';
import { findGitFolder, findRepository, git, readIdentity, tryGit } from '../../agents/git/index.ts';
import { openBuilder, openWorkspace, readBuilderFile } from '../../agents/yaml/open-builder.ts';
import { readSaved } from '../../agents/yaml/read-agent-file.ts';
import { type Agent, reasonOf } from '../../client/connection/index.ts';
import { addSpending, type Spending } from '../../client/job/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/fence.ts';
import { parseBudget } from '../ask/budget.ts';
import { exitCodes } from '../exit.ts';
import { type PersonFlags, readWhole } from '../jobs/as-person.ts';
import { connectWorker, ensureNode } from '../jobs/connect-worker.ts';
import { json, note, print } from '../screen.ts';
import { describePlan, describeReport } from './describe-build.ts';
import { readSandboxFlags, type SandboxFlags } from './sandbox-flags.ts';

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

interface Terminal {
  confirm(question: string): Promise<boolean>;
  readonly signal: AbortSignal;
}

const goalCharsMax = 10_000;

/** Returns the exit code. */
export async function runBuild(
  goal: string | undefined,
  flags: BuildFlags,
  terminal: Terminal,
): Promise<number> {
  const { signal } = terminal;
  const workerCount = readCount('--workers', flags.workers ?? '3', 64);
  if (goal !== undefined && (goal.trim() === '' || goal.length > goalCharsMax || flags.cancel === true))
    throw new AmpError('AMP-1502', `Give either a goal of 1 to ${goalCharsMax} characters, or --cancel.`);
  const file = readBuilderFile(flags.agent, note);
  await ensureNode(flags);
  const agent = await connectWorker(flags);
  let builder: Builder | undefined;
  async function open(network?: BuildTerms['network']): Promise<Builder> {
    const settings = await openWorkspace(file, flags.agent, (given) => readSandboxFlags(flags, given));
    if (network !== undefined && network !== 'none' && settings.sandbox?.network === 'none')
      throw new AmpError(
        'AMP-1502',
        `This build was started with --network ${network}. Give that flag again.`,
      );
    return openBuilder(agent, file, {
      ...settings,
      path: flags.agent,
      callsAtOnce: workerCount + 1,
      onProblem: note,
    });
  }
  try {
    await checkMayBuild(agent);
    let build = flags.dryRun === true ? undefined : await findBuild(agent, goal);
    if (build === undefined && goal !== undefined) {
      builder = await open();
      build = await planBuild(goal, flags, { ...terminal, agent, builder });
      if (build === undefined) return flags.dryRun === true ? exitCodes.ok : exitCodes.needsInput;
    } else if (build === undefined)
      throw new AmpError(
        'AMP-2002',
        'This folder has no build yet. Give a goal: ampmesh build "a task tracker"',
      );
    else note(`The build ${build.board.name}: ${oneLine(build.terms.goal, 100)}`);
    const { repository } = await findBoard('.');
    if (flags.cancel === true) await build.close();
    if ((await build.refresh()).endedAt === undefined) {
      builder ??= await open(build.terms.network);
      const init = {
        build,
        builder,
        repository,
        workerCount,
        signal,
        note,
        standbyMs: 0,
        onWork: () => undefined,
      };
      await whileShowingProgress(build, () => serveBuild(init));
    }
    return await showResult(build, repository, flags);
  } catch (error) {
    if (signal.aborted) return exitCodes.interrupted;
    throw error;
  } finally {
    builder?.stop();
    agent.close();
  }
}

function readCount(flag: string, text: string, max: number): number {
  const count = readWhole(flag, text)!;
  if (count < 0 || count > max) throw new AmpError('AMP-1502', `${flag} must be from 0 to ${max}.`);
  return count;
}

/** The running build with this goal. Without a goal: the latest running build of this repository, or else the latest. */
async function findBuild(agent: Agent, goal: string | undefined): Promise<Build | undefined> {
  const records = await listBuilds(agent, [
    'waiting',
    'working',
    ...(goal ? [] : (['done', 'cancelled'] as const)),
  ]);
  if ((await findRepository('.')) === undefined) return undefined;
  const { name } = await findBoard('.');
  const own = records
    .filter(({ id }) => id.startsWith(name))
    .sort(
      (a, b) => Number(a.endedAt !== undefined) - Number(b.endedAt !== undefined) || b.addedAt - a.addedAt,
    );
  for (const { id } of own) {
    const build = await Build.open(agent, id);
    if (build.terms.goal === (goal ?? build.terms.goal)) return build;
  }
  return undefined;
}

/** Nothing is stored in the mesh before the user approves. Returns `undefined` if the user does not. */
async function planBuild(
  goal: string,
  flags: BuildFlags,
  { agent, builder, signal, confirm }: Terminal & { readonly agent: Agent; readonly builder: Builder },
): Promise<Build | undefined> {
  const { test: commands = [], setup } = flags;
  if (commands.some((command) => command.trim() === ''))
    throw new AmpError('AMP-1502', '--test needs a command.');
  const limits = {
    budget: parseBudget(flags.budget ?? 'tokens=2000000'),
    replans: readCount('--replans', flags.replans ?? '2', 20),
  };
  const given = flags.plan === undefined ? undefined : readPlanFile(flags.plan);
  await ensureRepository();
  const { repository, name: boardName } = await findBoard('.');
  const id = randomBytes(3).toString('hex');
  const { name: branch } = await openLocalBranch(repository, flags.branch ?? `build/${id}`);
  if ((await tryGit(repository, ['rev-parse', '--verify', '--quiet', `refs/heads/${branch}`])) !== undefined)
    throw new AmpError('AMP-1502', `The branch ${branch} exists already. Give --branch a new name.`);
  const base = await git(repository, ['rev-parse', 'HEAD']);
  if ((await git(repository, ['status', '--porcelain'])) !== '')
    note('The build starts from your last commit, without the files that you have not committed.');
  const protect = flags.protect?.map(readPath) ?? (await listProtectedPaths(repository, base, commands));
  let spent: Spending = {};
  const { terms, plan } = await withWorkingCopy(repository, base, signal, async (copy) => {
    const first =
      commands.length === 0 ? [] : await runChecksAt(copy, base, commands, { ...builder, setup, signal });
    const failed = first.filter(({ failure }) => failure !== undefined);
    for (const { failure, log = '' } of failed)
      note(`Before the build, ${failure}: ${oneLine(log.slice(-300), 300)}`);
    const tests = first.map(({ command, failure }) => ({ command, isGate: failure === undefined }));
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
  const described = describePlan(plan, terms, { spent, isSandboxed: builder.sandbox !== undefined });
  if (flags.dryRun === true) print(...(flags.json === true ? [json(plan)] : described));
  else note(...described);
  if (flags.dryRun !== true && (flags.yes === true || (await confirm('Start the build?'))))
    return startBuild(agent, { name: `${boardName}-${id}`, repository, terms, plan, spent });
  const path = join(await findGitFolder(repository), 'ampmesh-plan.yaml');
  writeFileSync(path, stringify(plan));
  note(`Nothing was started. To use or edit this plan, repeat the command with --plan ${path}`);
  return undefined;
}

function readPlanFile(path: string): unknown {
  const text = readSaved(path, 'The plan');
  try {
    return parse(text, { schema: 'failsafe' });
  } catch (error) {
    throw new AmpError('AMP-1502', `${path} is not valid YAML: ${reasonOf(error)}`);
  }
}

/** An empty folder becomes a repository, even inside another one. Its first commit is empty, and unique. */
async function ensureRepository(): Promise<void> {
  const names = readdirSync('.');
  if (names.length > 0 && (await findRepository('.')) !== undefined) return;
  if (names.some((name) => name !== '.git'))
    throw new AmpError(
      'AMP-1502',
      'This folder has files but no commit. Commit them with git, or use an empty folder.',
    );
  await git('.', ['init', '--quiet']);
  const env = await readIdentity('.', 'ampmesh');
  await git(
    '.',
    ['commit', '--allow-empty', '--message', `Start the project\n\nId: ${crypto.randomUUID()}\n`],
    { env },
  );
}

/** Reads the board, so that it also shows the work of other members and of another lead. */
async function whileShowingProgress(build: Build, serve: () => Promise<void>): Promise<void> {
  const shown = new Map<string, string>();
  let isServing = true;
  async function show(): Promise<void> {
    // `serveBuild` reports a mesh that does not answer.
    for (const { id, state, reason = '' } of await listBoardTasks(build.board).catch(() => [])) {
      const line = `${id} ${state}${reason && ` (${oneLine(reason.replace(/; "ampmesh .*| \(answer with a note\)/, ''), 200)})`}`;
      if (shown.get(id) !== line) note(line);
      shown.set(id, line);
    }
  }
  const showing = (async () => {
    for (; isServing; await sleep(1_000)) await show();
  })();
  try {
    await serve();
  } catch (error) {
    note('The build is not finished. To resume it, run: ampmesh build');
    throw error;
  } finally {
    isServing = false;
    await showing;
  }
}

async function showResult(build: Build, repository: string, flags: BuildFlags): Promise<number> {
  const { board, terms } = build;
  const { state, result } = await build.refresh();
  const branch = await readBranch(board);
  await fetchBranch(board, branch, repository);
  const advice = await (await openLocalBranch(repository, terms.branch, refOfBoard(board))).follow(
    branch.commit,
  );
  if (advice !== undefined) note(advice);
  if (state === 'waiting' || state === 'working') {
    note(
      'The build is not finished. Agents with a workspace continue it. Resume it with "ampmesh build", or end it with "ampmesh build --cancel".',
    );
    return exitCodes.interrupted;
  }
  await build.close();
  if (result === undefined) {
    note(`The build was cancelled. The commits that landed are on the branch ${terms.branch}.`);
    return flags.cancel === true ? exitCodes.ok : exitCodes.failure;
  }
  const report = await (await build.records.link()).unpack<BuildReport>(result);
  if (flags.json === true) print(json(report));
  else print(...describeReport(report));
  return report.isComplete ? exitCodes.ok : exitCodes.failure;
}
