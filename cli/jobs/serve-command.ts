/** `ampmesh queue serve`: any program as a worker, started once for each task, without a shell. */

import { findBranch } from '../../apps/build/board/branch.ts';
import { Board, boardNamePattern, findBoard } from '../../apps/build/board/index.ts';
import { checkStartable } from '../../apps/launch/adapters/command-worker.ts';
import { runInFolder } from '../../apps/launch/adapters/queue-command.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ServeBoardFlags } from '../board/serve-board.ts';
import { note } from '../terminal/screen.ts';
import { readSpanMs, readWhole } from './as-person.ts';
import { connectWorker } from './connect-worker.ts';
import { readQueueName } from './queue-name.ts';
import { noteFirstWarning } from './queue-notices.ts';

export interface ServeFlags extends ServeBoardFlags {
  readonly checkpoint?: string;
}

/** "board" is also a valid name of a plain queue, so it means the task board only if this repository has one. */
async function hasBoardHere(flags: ServeFlags): Promise<boolean> {
  const found = await findBoard('.').catch(() => undefined);
  if (found === undefined) return false;
  const agent = await connectWorker(flags);
  const branch = await findBranch(new Board(found.name, { agent: async () => agent })).finally(() =>
    agent.close(),
  );
  if (branch === undefined) {
    note(
      `This repository has no task board yet, so "board" is a plain queue. To wait for board tasks, serve ${found.name}.`,
    );
  }
  return branch !== undefined;
}

export async function serveCommand(name: string, words: readonly string[], flags: ServeFlags): Promise<void> {
  const hasBoardFlags = (flags.acp ?? flags.agent ?? flags.setup ?? flags.timeout) !== undefined;
  const isLocalBoard = async () => name === 'board' && (await hasBoardHere(flags));
  if (hasBoardFlags || boardNamePattern.test(name) || (await isLocalBoard())) {
    return (await import('../board/serve-board.ts')).serveBoardCommand(name, words, flags);
  }
  if (words.length === 0) {
    throw new AmpError('AMP-1502', 'Name the program after --, or a coding agent with --acp.');
  }
  checkStartable(words[0]!);
  if (words.some((word) => word !== '{}' && word.includes('{}'))) {
    note("Warning: {} is replaced by the task's value only where it is a whole argument.");
  }
  const concurrency = readWhole('--concurrency', flags.concurrency);
  const checkpointMs = readSpanMs('--checkpoint', flags.checkpoint);
  const agent = await connectWorker(flags);
  let unstartable: Error | undefined;
  try {
    const worker = agent.queue(readQueueName(name), noteFirstWarning()).serve<string>(
      (task) =>
        runInFolder(agent, task, words).catch((error: Error) => {
          if (error.cause === 'ENOENT' || error.cause === 'EACCES') {
            // No fault of the task: a missing interpreter must not turn the queue into dead letters.
            unstartable = new AmpError('AMP-2205', `"${words[0]}": ${error.message}.`);
            void worker.stop({ giveBack: true });
          } else note(`${task.id} attempt ${task.attempt}: ${error.message}`);
          throw error;
        }),
      {
        concurrency,
        checkpointMs,
        onAccepted: ({ id }) => note(`${id} done`),
        onProblem: ({ message }) => note(message),
      },
    );
    let stopCount = 0;
    for (const signal of ['SIGINT', 'SIGTERM']) {
      process.on(signal, () => {
        if (++stopCount > 2) return agent.close();
        if (stopCount === 1) {
          note('Finishing the running tasks. Press Ctrl-C again to return them to the queue.');
        }
        void worker.stop({ giveBack: stopCount > 1 });
      });
    }
    note(`Serving ${name} as ${agent.name}.`);
    await worker.ended;
  } finally {
    agent.close();
  }
  if (unstartable !== undefined) throw unstartable;
}
