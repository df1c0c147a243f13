/**
 * The lead of a build. It puts the latest plan on the board, runs the merge queue until no task can proceed, and then ends
 * the build or plans again. Every step can be repeated, so a successor starts from the top.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../../client/internal.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import type { Block } from '../../llm/agent/index.ts';
import { fetchBranch, readBranch, refOfBoard } from '../board/branch.ts';
import type { CommitTest } from '../board/integrate.ts';
import { openLocalBranch } from '../board/local-branch.ts';
import { runMergeQueue } from '../board/merge-queue.ts';
import { runCheck } from '../board/run-check.ts';
import type { TaskLease } from '../board/task-lease.ts';
import { listBoardTasks } from '../board/task-states.ts';
import { withWorkingCopy } from '../board/with-working-copy.ts';
import type { Build } from './build.ts';
import type { Builder } from './builder.ts';
import { publishDesign } from './design-claims.ts';
import { findChangedCheck, isProtected, listEditedFiles } from './guard-tests.ts';
import { type BuildReport, reviewBuild } from './review-build.ts';
import { writePlan } from './write-plan.ts';

export interface LeadInit {
  readonly build: Build;
  readonly builder: Builder;
  /** The user's clone, or a mirror. */
  readonly repository: string;
  readonly signal: AbortSignal;
  readonly note: (line: string) => void;
}

/** Attempts per task, after which the lead plans again. */
const tries = 3;
/** Queues have no subscriptions, so members poll the board. */
export const pollMs = 1_000;

export async function leadBuild(lease: TaskLease, given: LeadInit): Promise<void> {
  const init = { ...given, signal: AbortSignal.any([given.signal, lease.signal]) };
  const { build, builder, repository, signal, note } = init;
  for (;;) {
    await build.refresh();
    await publishPlan(build);
    await landTasks(init);
    const branch = await readBranch(build.board);
    const { commit } = branch;
    await fetchBranch(build.board, branch, repository);
    const report = await withWorkingCopy(repository, commit, signal, async (copy) => {
      const buildReview = await reviewBuild(build, builder, { copy, commit, signal });
      const isStuck =
        buildReview.checks.some(({ failure }) => failure) ||
        buildReview.tasks.some(({ state }) => state === 'failed');
      const { plans } = build.state;
      if (!isStuck || plans.length > build.terms.replans || plans.at(-1)!.tasks.length === 0) {
        return buildReview;
      }
      const why = buildReview.checks.find(({ failure }) => failure)?.failure ?? 'a task has failed';
      note(`The lead plans again, because ${why}.`);
      const hasLanded = ({ boardId }: Build['tasks'][number]) =>
        buildReview.tasks.some(({ id, state }) => id === boardId && state === 'landed');
      const earlier = {
        design: build.design,
        landed: build.tasks.filter(hasLanded).map(({ id }) => id),
        files: build.tasks
          .filter((task) => !hasLanded(task))
          .flatMap(({ files, read }) => [...files, ...read]),
      };
      const results = describeResults(build, buildReview);
      try {
        const plan = await writePlan(builder, {
          terms: build.terms,
          account: build,
          copy,
          signal,
          earlier,
          results,
        });
        await lease.checkpoint({ ...build.state, plans: [...plans, plan] }, []);
        return undefined;
      } catch (error) {
        signal.throwIfAborted();
        if (!isErrorNamed(error, 'prompt-too-long', 'agent-budget-used-up', 'no-plan')) {
          throw error;
        }
        return {
          ...buildReview,
          missing: [...buildReview.missing, `There is no new plan. ${reasonOf(error)}`],
        };
      }
    });
    if (report === undefined) continue;
    await build.refresh();
    await lease.end('finish', await (await build.records.link()).pack({ ...report, spent: build.spent }));
    return build.close();
  }
}

async function publishPlan(build: Build): Promise<void> {
  const current = build.tasks.filter(({ isCurrent }) => isCurrent);
  await build.cancelTasks(current.map(({ boardId }) => boardId));
  await publishDesign(build);
  // Coding assistants get nothing but this text.
  const describe = ({ text, files, check }: (typeof current)[number]) =>
    [
      text,
      `Files: ${files.join(', ')}\nCheck: ${check}`,
      `This is one task towards the goal: ${build.terms.goal}`,
      ...build.design.map((part) => `Design, ${part.name}: ${part.text}`),
    ].join('\n\n');
  await build.board.add(
    current.map((task) => ({
      id: task.boardId,
      text: describe(task),
      paths: task.files,
      after: task.waitsFor,
    })),
    tries,
  );
}

/** Returns when no task is ready or held. */
async function landTasks({ build, builder, repository, signal, note }: LeadInit): Promise<void> {
  const { board, terms } = build;
  const { sandbox, timeoutMs } = builder;
  const reject = (reason: string) => ({ reason, log: '', isUnstartable: false });
  const test: CommitTest = async (copy, subject) => {
    const reason = subject.task && (await findChangedCheck(copy.path, subject, terms));
    if (reason) return reject(reason);
    for (const check of await build.listChecks(copy.path, subject.base, subject.task)) {
      const failure = await runCheck(check, { cwd: copy.path, signal: subject.signal, sandbox, timeoutMs });
      if (failure !== undefined) return failure;
    }
    // The setup command and the checks run the workers' code, which could rewrite the user's tests before they run.
    const rewritten = (await listEditedFiles(copy, subject.commit)).filter((path) =>
      isProtected(path, terms.protect),
    );
    return rewritten.length === 0
      ? undefined
      : reject(`it changes the user's checks (${rewritten.join(', ')}) while it runs`);
  };
  const ended = new AbortController();
  const until = AbortSignal.any([signal, ended.signal]);
  async function waitUntilIdle(): Promise<void> {
    // A list takes several requests, and can miss a task that becomes ready meanwhile. Two equal lists cannot.
    for (let last = ''; !until.aborted; await sleep(pollMs)) {
      const tasks = await listBoardTasks(board);
      const isBusy = tasks.some(({ state }) => state === 'ready' || state === 'held');
      if (!isBusy && JSON.stringify(tasks) === last) return;
      last = JSON.stringify(tasks);
    }
  }
  const landing = runMergeQueue(board, {
    test,
    sandbox,
    timeoutMs,
    repository,
    setup: terms.setup,
    isOnce: false,
    signal: until,
    localBranch: await openLocalBranch(repository, terms.branch, refOfBoard(board)),
    onEvent: (event) =>
      event.type === 'notice' && !/^Landing|task retry/.test(event.text) && note(event.text),
  });
  const results = await Promise.allSettled(
    [landing, waitUntilIdle()].map((waiting) => waiting.finally(() => ended.abort())),
  );
  signal.throwIfAborted();
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

function describeResults(build: Build, { tasks, checks, design }: BuildReport): Block[] {
  const parts = build.design.map(
    ({ name, text }, at) => `${name}${design[at]!.disputes > 0 ? ' (disputed)' : ''}: ${text}`,
  );
  return [
    { label: 'the design so far', text: parts.join('\n') },
    ...build.tasks.flatMap(({ id, text, files, check }, at) => {
      const { state, title, reason = '', log = '' } = tasks[at]!;
      const details = state === 'landed' ? title : `${text}\nWhy: ${reason}\n${log}`;
      if (state !== 'landed' && state !== 'failed') return [];
      return [
        {
          label: `${state} task ${id}`,
          text: `Files: ${files.join(', ')}\nCheck: ${check}\n${details}`.trim(),
        },
      ];
    }),
    ...checks
      .filter(
        ({ failure, isUsers }) =>
          failure !== undefined && (isUsers || !tasks.some(({ state }) => state === 'failed')),
      )
      .map(({ failure, log = '' }) => ({ label: 'a check that fails now', text: `${failure}\n${log}` })),
  ];
}
