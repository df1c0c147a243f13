/** Runs all checks on a build's latest commit, and says what passed and what is missing. It uses no LLM. */

import { oneLine } from '../../../protocol/models/fence.ts';
import type { Spending } from '../../jobs/job/index.ts';
import { runCheck } from '../board/run-check.ts';
import { runSetup } from '../board/run-setup.ts';
import { showBoardTask } from '../board/task-states.ts';
import type { WorkingCopy } from '../git/index.ts';
import type { GpuPool } from '../sandbox/index.ts';
import type { Build } from './build.ts';
import type { WorkspaceSettings } from './builder.ts';
import { findClaims } from './design-claims.ts';
import { listWeakenedTests } from './guard-tests.ts';
import { findShortfall, listUnguarded, readTestCounts, type TestCounts } from './test-counts.ts';

export interface CheckResult {
  readonly command: string;
  /** How the check failed, if it did, and the end of its output. */
  readonly failure?: string | undefined;
  readonly log?: string | undefined;
  readonly counts: TestCounts;
}

export interface BuildReport {
  readonly board: string;
  readonly branch: string;
  readonly commit: string;
  /** Nothing is missing, and every check passes on `commit`. */
  readonly isComplete: boolean;
  readonly tasks: readonly {
    readonly id: string;
    readonly title: string;
    /** `replaced`: by a task of a later plan. `unneeded`: it did not land, but its check passes. */
    readonly state: 'landed' | 'replaced' | 'unneeded' | 'failed';
    readonly commit?: string | undefined;
    readonly caveat?: string | undefined;
    readonly reason?: string | undefined;
    readonly log?: string | undefined;
  }[];
  readonly checks: readonly (CheckResult & { readonly isUsers: boolean })[];
  /** Changes that a person should read, because they may weaken tests. */
  readonly changedTests: readonly string[];
  /** The user's checks in whose output no test was counted at the start, so that skipped tests go unnoticed. */
  readonly unguarded?: readonly string[];
  readonly missing: readonly string[];
  readonly design: readonly { readonly name: string; readonly supports: number; readonly disputes: number }[];
  readonly planCount: number;
  readonly spent: Spending;
}

/** The subject of the note in which a worker says what the user must know. */
export const caveatNote = 'caveat';
const logCharsMax = 2_000;

/** Runs the commands in order on a fresh checkout of `commit`, and leaves a fresh checkout. */
export async function runChecksAt(
  copy: WorkingCopy,
  commit: string,
  commands: readonly string[],
  {
    setup,
    isFinal = false,
    ...init
  }: WorkspaceSettings & {
    readonly setup: string | undefined;
    readonly signal: AbortSignal;
    readonly isFinal?: boolean;
    readonly gpus?: GpuPool | undefined;
  },
): Promise<CheckResult[]> {
  const shell = {
    sandbox: init.sandbox,
    timeoutMs: init.timeoutMs,
    signal: init.signal,
    gpus: init.gpus,
    cwd: copy.path,
  };
  const results: CheckResult[] = [];
  await copy.resetTo(commit);
  // The report does not rely on the cache.
  const broken =
    setup === undefined
      ? undefined
      : await (isFinal ? runCheck(setup, { ...shell, isSetup: true }) : runSetup(copy, setup, shell));
  for (const command of new Set(commands)) {
    let output = '';
    const onOutput = (text: string) => {
      output = text;
    };
    const failed = broken ?? (await runCheck(command, { ...shell, onOutput }));
    const log = failed?.log.slice(-logCharsMax).toWellFormed();
    results.push({ command, failure: failed?.reason, log, counts: readTestCounts(output) });
  }
  await copy.resetTo(commit);
  return results;
}

export async function reviewBuild(
  build: Build,
  settings: WorkspaceSettings,
  {
    copy,
    commit,
    signal,
  }: { readonly copy: WorkingCopy; readonly commit: string; readonly signal: AbortSignal },
): Promise<BuildReport> {
  const { terms, board, tasks: planned } = build;
  const landed = new Map(
    (await build.listLanded(copy.path, commit)).map((landing) => [landing.boardId, landing.commit]),
  );
  const counted = planned.filter(
    (task, at) => landed.has(task.boardId) || planned.findLastIndex(({ id }) => id === task.id) === at,
  );
  const userCommands = terms.tests.map(({ command }) => command);
  const commands = [...userCommands, ...counted.map(({ check }) => check)];
  const ran = await runChecksAt(copy, commit, commands, {
    ...settings,
    setup: terms.setup,
    signal,
    isFinal: true,
  });
  const results = ran.map((result) => {
    const shortfall = findShortfall(
      terms.tests.find(({ command }) => command === result.command)?.counts,
      result.counts,
    );
    return {
      ...result,
      failure: result.failure ?? (shortfall && `${JSON.stringify(result.command)} ${shortfall}`),
    };
  });
  const passes = (check: string) => results.find(({ command }) => command === check)?.failure === undefined;
  const tasks: BuildReport['tasks'][number][] = [];
  for (const task of planned) {
    const { boardId: id, text, check, isCurrent } = task;
    const title = oneLine(text, 100);
    if (landed.has(id)) {
      const { notes = [] } = await board.call('show', { id });
      const caveat = notes.findLast(({ about }) => about === caveatNote)?.text;
      tasks.push({ id, title, state: 'landed', commit: landed.get(id), caveat });
      continue;
    }
    const { reason, rejection } = await showBoardTask(board, id);
    let state: 'replaced' | 'unneeded' | 'failed' = 'failed';
    if (!counted.includes(task)) state = 'replaced';
    else if (!isCurrent && passes(check)) state = 'unneeded';

    // The board's advice, such as "ampmesh task retry", does not apply to a build.
    const why = reason?.replace(/; "ampmesh .*|^has a question \(answer with a note\): /, '');
    tasks.push({ id, title, state, reason: why, log: rejection?.slice(-logCharsMax).toWellFormed() });
  }
  const missing = [
    ...tasks.filter(({ state }) => state === 'failed').map(({ id, title }) => `${id}: ${title}`),
    ...new Set(build.state.plans.flatMap((plan) => plan.missing)),
  ];
  const design = (await findClaims(build)).map(({ name, claim }) => {
    const count = (stance: string) =>
      claim?.attestations.filter((attestation) => attestation.stance === stance).length ?? 0;
    return { name, supports: count('support'), disputes: count('dispute') };
  });
  return {
    board: board.name,
    branch: terms.branch,
    commit,
    tasks,
    missing,
    design,
    isComplete: missing.length === 0 && commands.every(passes),
    checks: results.map((result) => ({ ...result, isUsers: userCommands.includes(result.command) })),
    changedTests: await listWeakenedTests(copy.path, terms.base, commit),
    unguarded: listUnguarded(terms.tests),
    planCount: build.state.plans.length,
    spent: build.spent,
  };
}
