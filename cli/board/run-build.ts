import { setTimeout as sleep } from 'node:timers/promises';
import { findBoard } from '../../apps/build/board/board.ts';
import { fetchBranch, readBranch, refOfBoard } from '../../apps/build/board/branch.ts';
import { openLocalBranch } from '../../apps/build/board/local-branch.ts';
import { listBoardTasks } from '../../apps/build/board/task-states.ts';
import { findRepository } from '../../apps/build/git/index.ts';
import {
  Build,
  type Builder,
  type BuildReport,
  type BuildTerms,
  checkMayBuild,
  listBuilds,
  serveBuild,
} from '../../apps/build/team/index.ts';
import { openBuilder, openWorkspace, readBuilderFile } from '../../apps/launch/yaml/open-builder.ts';
import type { Agent } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { connectWorker, ensureNode } from '../jobs/connect-worker.ts';
import { readSavedSearch, saveSearch } from '../swarm/saved-search.ts';
import { checkSearchFlags, type SearchFlags } from '../swarm/search-flags.ts';
import { exitCodes } from '../terminal/exit.ts';
import { command, json, note, print } from '../terminal/screen.ts';
import { describeReport } from './describe-build.ts';
import { type BuildFlags, planBuild, readCount, type Terminal } from './plan-build.ts';
import { readSandboxFlags } from './sandbox-flags.ts';

const goalCharsMax = 10_000;

/** Returns the exit code. */
export async function runBuild(
  goal: string | undefined,
  flags: SearchFlags,
  terminal: Terminal,
): Promise<number> {
  const { signal } = terminal;
  const workerCount = readCount('--workers', flags.workers ?? '3', 64);
  const saved = flags.join === true ? undefined : await readSavedSearch();
  const resumedSearch = goal === undefined ? saved : undefined;
  const isSearch = (flags.minimize ?? flags.maximize ?? flags.join ?? resumedSearch) !== undefined;
  checkSearchFlags(goal, flags, isSearch);
  if (isSearch) return (await import('../swarm/run-search.ts')).runSearch(goal, flags, saved, terminal);
  const isGoalRefused =
    goal !== undefined && (goal.trim() === '' || goal.length > goalCharsMax || flags.cancel === true);
  if (isGoalRefused) {
    throw new AmpError('AMP-1502', `Give either a goal of 1 to ${goalCharsMax} characters, or --cancel.`);
  }
  const file = readBuilderFile(flags.agent, note);
  await ensureNode(flags);
  const agent = await connectWorker(flags, { isLasting: false });
  let builder: Builder | undefined;
  async function open(network?: BuildTerms['network']): Promise<Builder> {
    const settings = await openWorkspace(file, flags.agent, (given) => readSandboxFlags(flags, given));
    if (network !== undefined && network !== 'none' && settings.sandbox?.network === 'none') {
      throw new AmpError(
        'AMP-1502',
        `This build was started with --network ${network}. Give that flag again.`,
      );
    }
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
    } else if (build === undefined) {
      throw new AmpError(
        'AMP-2002',
        'This folder has no build yet. Give a goal: ampmesh build "a task tracker"',
      );
    } else {
      note(`The build ${build.board.name}: ${oneLine(build.terms.goal, 100)}`);
      if (flags.cancel !== true) checkResumedFlags(build.terms, flags);
    }
    const { repository } = await findBoard('.');
    // From now on, the command without a goal means this build.
    if (saved?.report !== undefined) await saveSearch(undefined);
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
      await whileShowingProgress(build, flags, () => serveBuild(init));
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

/** A build keeps its terms. @throws AmpError AMP-1502 for a new test, because "complete" would imply that it passed */
export function checkResumedFlags({ tests }: Pick<BuildTerms, 'tests'>, flags: BuildFlags): void {
  const added = flags.test?.find((given) => !tests.some(({ command }) => command === given));
  if (added !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `This build was started without the test "${oneLine(added, 100)}", and its tests cannot change.`,
      {},
      undefined,
      'Leave the flag out to continue. Or end the build with --cancel, and start a new one.',
    );
  }
  if (flags.protect?.length || (flags.budget ?? flags.setup) !== undefined) {
    note('It keeps the --protect, --budget and --setup with which it was started.');
  }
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

/** Reads the board, so that it also shows the work of other members and of another lead. */
async function whileShowingProgress(
  build: Build,
  flags: BuildFlags,
  serve: () => Promise<void>,
): Promise<void> {
  const shown = new Map<string, string>();
  let isServing = true;
  async function show(): Promise<void> {
    // `serveBuild` reports a mesh that does not answer.
    for (const { id, state, reason = '' } of await listBoardTasks(build.board).catch(() => [])) {
      const line = `${id} ${state === 'held' ? 'in progress' : state}${reason && ` (${oneLine(reason.replace(/; "ampmesh .*| \(answer with a note\)/, ''), 200)})`}`;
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
    noteUnfinished(flags);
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
    noteUnfinished(flags);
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

/** The owner's consent and the choice of the LLM are not stored in the mesh, so the command repeats them. */
function noteUnfinished({
  agent,
  node,
  network,
  memory,
  sandbox,
  read = [],
  passEnv = [],
}: BuildFlags): void {
  const values = { agent, node, network, memory, read, 'pass-env': passEnv };
  const words = Object.entries(values).flatMap(([name, value = []]) =>
    [value].flat().flatMap((item) => [`--${name}`, item]),
  );
  note(
    'The build is not finished. It waits, unless the mesh has an agent with a workspace. "ampmesh build --cancel" ends it. To resume it here:',
    command('ampmesh', 'build', ...words, ...(sandbox === false ? ['--no-sandbox'] : [])),
  );
}
