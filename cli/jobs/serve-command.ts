/** `ampmesh queue serve`: any program as a worker, started once for each task, without a shell. */

import { hostname } from 'node:os';
import { checkStartable } from '../../agents/adapters/command-worker.ts';
import { runInFolder } from '../../agents/adapters/queue-command.ts';
import { connectAgent, createAgentKey } from '../../client/connection/index.ts';
import { followAddress } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { findNodes } from '../find-nodes.ts';
import { note } from '../screen.ts';
import { type PersonFlags, readSpanMs, readWhole } from './as-person.ts';

export interface ServeFlags extends PersonFlags {
  readonly concurrency?: string;
  readonly checkpoint?: string;
}

export async function serveCommand(name: string, words: readonly string[], flags: ServeFlags): Promise<void> {
  checkStartable(words[0] ?? '');
  const concurrency = readWhole('--concurrency', flags.concurrency);
  const checkpointMs = readSpanMs('--checkpoint', flags.checkpoint);
  const agent = await connectAgent({
    nodes: findNodes(flags, 'agent').map(followAddress),
    name: `${hostname().slice(0, 50)}-${process.pid}`,
    key: await createAgentKey(),
    transient: true,
    reachMs: 5_000,
    reconnectMs: Number.POSITIVE_INFINITY,
  });
  agent.on('down', (reason) =>
    note(`Lost the node (${reason}); trying ${flags.node ?? 'the nodes of this machine'} until one answers.`),
  );
  agent.on('up', () => note('Attached again.'));
  let unstartable: Error | undefined;
  try {
    const worker = agent.queue(name).serve<string>(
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
    for (const signal of ['SIGINT', 'SIGTERM'])
      process.on(signal, () => {
        if (++stopCount > 2) return agent.close();
        if (stopCount === 1) note('Finishing the running tasks; Ctrl-C again gives them back.');
        void worker.stop({ giveBack: stopCount > 1 });
      });
    note(`Serving ${name} as ${agent.name}.`);
    await worker.ended;
  } finally {
    agent.close();
  }
  if (unstartable !== undefined) throw unstartable;
}
