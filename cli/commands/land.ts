/** `ampmesh land`: the merge queue of a task board. */
import type { Command } from 'commander';
import { countTasks } from '../../apps/build/board/describe-board.ts';
import { Board, findBoard } from '../../apps/build/board/index.ts';
import { openLocalBranch } from '../../apps/build/board/local-branch.ts';
import { type MergeQueueEvent, runMergeQueue } from '../../apps/build/board/merge-queue.ts';
import { listBoardTasks } from '../../apps/build/board/task-states.ts';
import { openSandbox } from '../../apps/build/sandbox/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { addSandboxFlags, readSandboxFlags, type SandboxFlags } from '../board/sandbox-flags.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { addPersonCommand, type PersonFlags, readSpanMs } from '../jobs/as-person.ts';
import { connectWorker, ensureNode } from '../jobs/connect-worker.ts';
import { watchQueueRequests } from '../jobs/queue-notices.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';

interface LandFlags extends PersonFlags, SandboxFlags {
  readonly test: string;
  readonly setup?: string;
  readonly branch: string;
  readonly timeout: string;
  readonly once?: boolean;
  readonly allowFailingBase?: boolean;
}

export function addLandCommand(program: Command): void {
  addSandboxFlags(addPersonCommand(program, 'land', "run the merge queue of this repository's task board"))
    .description(
      'Rebases each handed-in task in a temporary copy, tests every commit, and advances the integration branch. It uses no LLM and never changes your working tree. More: docs/build.md',
    )
    .requiredOption('--test <command>', 'shell command that must succeed before a commit is merged')
    .option('--setup <command>', 'shell command that runs before each test, such as "npm ci"')
    .option('--branch <name>', 'local branch that receives the merged commits', 'integration')
    .option('--timeout <time>', 'time limit for each run of the --test command or the --setup command', '30m')
    .option(
      '--once',
      'exit when no more tasks are waiting to be merged. The exit code is 1 if the merge queue rejected a task',
    )
    .option('--allow-failing-base', 'start the merge queue even if the existing code already fails the tests')
    .action(land);
}

async function land(flags: LandFlags): Promise<void> {
  const { test, setup, once: isOnce = false } = flags;
  if (test.trim() === '') {
    throw new AmpError('AMP-1502', '--test needs a command. To land without tests, give --test true.');
  }
  const timeoutMs = readSpanMs('--timeout', flags.timeout)!;
  const { repository, name } = await findBoard('.');
  const localBranch = await openLocalBranch(repository, flags.branch);
  const settings = readSandboxFlags(flags);
  const sandbox = flags.sandbox === true ? await openSandbox(settings) : undefined;
  await ensureNode(flags);
  const agent = await connectWorker(flags);
  const { onWarning } = watchQueueRequests(agent, flags);
  const board = new Board(name, { agent: async () => agent, owner: await openPersonKey(), onWarning });
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.on(signal, () => (stop.signal.aborted ? agent.close() : stop.abort()));
  }

  let hasHandledTask = false;
  function onEvent(event: MergeQueueEvent): void {
    hasHandledTask ||= event.type !== 'notice';
    if (event.type === 'reopened' && isOnce) process.exitCode = exitCodes.failure;
    if (event.type === 'notice') {
      note(event.text);
    } else if (flags.json === true) {
      print(json(event));
    } else if (event.type === 'landed') {
      print(
        `${event.id} landed as ${event.commit.slice(0, 12)} (${oneLine(event.files.join(', '), 200) || 'no file changed'})`,
      );
    } else {
      print(`${event.id} reopened: ${event.reason}`);
    }
  }

  try {
    await runMergeQueue(board, {
      test,
      setup,
      timeoutMs,
      repository,
      localBranch,
      isOnce,
      sandbox,
      openSandbox: () => openSandbox(settings),
      allowsFailingBase: flags.allowFailingBase,
      onEvent,
      signal: stop.signal,
    });
    if (isOnce && !hasHandledTask && !stop.signal.aborted) {
      note(`Nothing landed, because no task was handed in: ${countTasks(await listBoardTasks(board))}.`);
    }
  } finally {
    agent.close();
  }
}
