/** `ampmesh build` as a swarm search: starts, resumes, cancels or joins one. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { findBoard } from '../../apps/build/board/board.ts';
import { findGitFolder, listChangedPaths, tryGit } from '../../apps/build/git/index.ts';
import { listWeakenedTests } from '../../apps/build/team/guard-tests.ts';
import { closeWhenDown } from '../../apps/host/close-when-down.ts';
import { continueSwarm, measureStart, openRuns, runSwarm, Swarm } from '../../apps/swarm/client/index.ts';
import {
  joinRepositorySearches,
  openRepositorySearch,
  openSearchRepository,
  type RepositorySearch,
  type Revision,
  repositoryProblems,
  repositoryTermsSchema,
} from '../../apps/swarm/host/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { originOf } from '../../protocol/machines/local-node.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import type { Terminal } from '../board/plan-build.ts';
import { connectWorker, ensureNode } from '../jobs/connect-worker.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';
import {
  describeSearch,
  listFailingWorkers,
  type SearchReport,
  showProgress,
  summariseSearch,
} from './describe-search.ts';
import { type Machine, openMachine, readMounts } from './open-machine.ts';
import { checkBranch, listWarnings, planSearch, readBudget } from './plan-search.ts';
import { type SavedSearch, saveSearch } from './saved-search.ts';
import { readLimits, type SearchFlags } from './search-flags.ts';

/** Returns the exit code. `saved` is this repository's latest search. */
export async function runSearch(
  goal: string | undefined,
  flags: SearchFlags,
  saved: SavedSearch | undefined,
  terminal: Terminal,
): Promise<number> {
  if (
    (goal ?? flags.continue) !== undefined &&
    saved !== undefined &&
    saved.report === undefined &&
    flags.dryRun !== true
  ) {
    throw new AmpError(
      'AMP-1523',
      'This repository has an unfinished search.',
      {},
      undefined,
      'Resume it with "ampmesh build", or end it with "ampmesh build --cancel".',
    );
  }
  const clone = flags.join === true ? undefined : (await findBoard('.')).repository;
  await ensureNode(flags);
  const agent = await connectWorker(flags, { isLasting: clone === undefined });
  closeWhenDown(agent, terminal.signal);
  const ended = new AbortController();
  const signal = AbortSignal.any([terminal.signal, ended.signal]);
  let machine: Machine | undefined;
  try {
    if (clone === undefined) {
      machine = await openMachine(agent, flags, undefined, signal);
      const report = (line: string) => note(`${agent.name} ${line}`);
      report(
        `waits for searches. Their code runs here ${machine.workspace.sandbox && !flags.acp ? 'in' : 'WITHOUT'} a sandbox. Ctrl-C ends it.`,
      );
      await joinRepositorySearches(agent, { ...machine, note: report, warn: report });
      return signal.aborted ? exitCodes.ok : exitCodes.failure;
    }
    if (goal === undefined) {
      const isContinued = flags.continue === true;
      let swarm = await reopen(agent, saved!, flags);
      if (!isContinued && saved!.isFinal && saved!.report?.attemptCount === swarm.view.attemptCount) {
        return showReport(saved!.report, flags);
      }
      const isOver = !isContinued && swarm.view.endReason(Date.now()) !== undefined;
      await checkBranch(clone, flags.branch);
      const namesNoEditor = (flags.worker ?? flags.acp ?? flags.agent) === undefined;
      const editor = namesNoEditor ? {} : { worker: undefined, acp: undefined };
      const again = { ...saved!.flags, ...editor, ...flags, ...(isOver && { workers: '0' }) } as SearchFlags;
      machine = await openMachine(agent, again, saved!.holdout, signal, clone);
      const terms = repositoryTermsSchema.parse(swarm.view.terms.data);
      const search = await openRepositorySearch(
        await openSearchRepository(agent, terms.base, clone),
        terms,
        swarm.view.terms,
        machine,
      );
      const { scores = [] } = isOver ? {} : await measureStart(search.problem, swarm.view.terms);
      let current = saved!;
      if (isContinued) {
        const earlier = swarm;
        swarm = await continueSwarm(
          earlier,
          { name: repositoryProblems[1] },
          { ...readLimits(flags), budget: readBudget(flags) },
        );
        earlier.close();
        current = toSaved(swarm, { ...again, holdout: saved!.holdout } as SearchFlags, clone);
        await saveSearch(current);
      }
      openRuns(swarm.view, search.problem).addStart(scores);
      return showReport(await finish({ swarm, search, machine, clone }, current), flags);
    }
    machine = await openMachine(agent, flags, flags.holdout, signal, clone);
    const planned = await planSearch(goal, flags, { ...terminal, agent, clone, machine });
    if (planned === undefined) return flags.dryRun === true ? exitCodes.ok : exitCodes.needsInput;
    const started = toSaved(planned.swarm, flags, clone);
    await saveSearch(started);
    return showReport(await finish({ ...planned, machine, clone }, started), flags);
  } catch (error) {
    if (signal.aborted) return exitCodes.interrupted;
    throw error;
  } finally {
    ended.abort();
    machine?.stop();
    agent.close();
  }
}

function toSaved({ id }: Swarm, flags: SearchFlags, clone: string): SavedSearch {
  const { worker, acp, workers, sandbox, network, passEnv, memory, timeout, holdout } = flags;
  const paths = {
    agent: flags.agent && resolve(flags.agent),
    read: flags.read?.map((path) => resolve(path)),
    gpu: flags.gpu?.map((gpu) => (/^\d+$/.test(gpu) ? gpu : resolve(gpu))),
    mount: flags.mount && Object.entries(readMounts(flags, clone)).map((pair) => pair.join('=')),
  };
  return {
    id,
    branch: flags.branch ?? `search/${id.slice(0, 6)}`,
    holdout,
    flags: { worker, acp, workers, sandbox, network, passEnv, memory, timeout, ...paths },
  };
}

async function reopen(agent: Agent, { id }: SavedSearch, { cancel }: SearchFlags): Promise<Swarm> {
  const swarm = await Swarm.open(agent, id).catch(async (error: unknown) => {
    if (cancel !== true || !isErrorNamed(error, 'no-such-task')) throw error;
    await saveSearch(undefined);
    throw new AmpError(
      error.code,
      error.what,
      error.facts,
      error,
      'This repository has now forgotten it, so you can start another.',
    );
  });
  if (cancel === true && !swarm.view.endReason(Date.now())) await swarm.cancel();
  return swarm;
}

/** Takes part until the end, and creates the branch. */
async function finish(
  {
    swarm,
    search,
    machine: { holdout },
    clone,
  }: { swarm: Swarm; search: RepositorySearch; machine: Machine; clone: string },
  saved: SavedSearch,
): Promise<SearchReport> {
  note(
    `The search ${swarm.id.slice(0, 6)}: ${oneLine(swarm.view.terms.title, 100)}`,
    `Watch it at ${originOf(swarm.agent.blobs.address('').url)}/#/swarms/${swarm.id} ("ampmesh open" signs you in).`,
    'Other machines help with "ampmesh build --join".',
  );
  const member = {
    ...(await search.memberOf(swarm)),
    ...(holdout && { holdout: (revision: Revision) => search.score(revision, holdout) }),
  };
  const result = await runSwarm(swarm, search.problem, member)
    .finally(showProgress(swarm, note))
    .catch((error: unknown) => {
      note(
        'The search has no result yet. Any machines that have joined continue it. "ampmesh build" resumes it here, and "ampmesh build --cancel" ends it.',
      );
      throw error;
    });
  const warnings = [
    ...listWarnings(search),
    ...listFailingWorkers(swarm.view).map((line) => oneLine(line, 500)),
  ];
  const isFinal =
    result.certificateFailure === undefined && !result.dropped.some(({ outcome }) => outcome === 'unable');
  if (!isFinal) warnings.push('Not all final checks could run. "ampmesh build" repeats them.');
  if (await swarm.isBehind()) {
    warnings.push(
      'Not all machines have reported their last attempts. If more arrive, "ampmesh build" updates the result.',
    );
  }
  let report: SearchReport = { ...summariseSearch(swarm, result), warnings };
  if (result.measured !== undefined) {
    const { commit } = result.best.candidate;
    await search.repository.download(result.best.candidate, clone);
    warnings.push(...(await listWeakenedTests(clone, search.terms.base, commit)));
    const changedFiles = await listChangedPaths(clone, search.terms.base, commit);
    report = { ...report, commit, changedFiles, branch: await createBranch(clone, saved.branch, commit) };
  }
  const overfit = result.dropped.findLast(({ outcome }) => outcome === 'overfit');
  if (overfit !== undefined) {
    const revision = swarm.view.find(overfit.id)!.candidate as Revision;
    await search.repository.download(revision, clone);
    const branch = await createBranch(clone, `${saved.branch}-suspect`, revision.commit);
    warnings.push(
      `A better score gained far less on the holdout, and is not the result. To judge it yourself, read the branch ${branch}.`,
    );
  }
  if (result.certificate !== undefined) {
    const certificateFile = join(
      await findGitFolder(clone),
      `ampmesh-certificate-${swarm.id.slice(0, 6)}.json`,
    );
    writeFileSync(certificateFile, JSON.stringify(result.certificate));
    report = { ...report, certificateFile };
  }
  await saveSearch({ ...saved, report, isFinal });
  return report;
}

/** Never moves a branch. If the name is taken, it returns another. */
async function createBranch(clone: string, wanted: string, commit: string): Promise<string> {
  for (const name of [wanted, `${wanted.replaceAll('/', '-')}-${commit.slice(0, 8)}`]) {
    const ref = `refs/heads/${name}`;
    await tryGit(clone, ['update-ref', ref, commit, '']);
    if ((await tryGit(clone, ['rev-parse', '--verify', '--quiet', ref])) === commit) return name;
  }
  throw new AmpError(
    'AMP-1520',
    `The result is the commit ${commit}, but the branch ${wanted} could not be created.`,
  );
}

function showReport(report: SearchReport, flags: SearchFlags): number {
  print(...(flags.json === true ? [json(report)] : describeSearch(report)));
  return report.isImproved || flags.cancel === true ? exitCodes.ok : exitCodes.failure;
}
