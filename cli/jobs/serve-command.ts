/** `ampmesh queue serve`: any program as a worker, started once for each task, without a shell. */

import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { checkStartable } from '../../agents/adapters/command-worker.ts';
import { runToEnd } from '../../agents/adapters/member-process.ts';
import { saveFiles } from '../../agents/files/task-files.ts';
import { type Agent, connectAgent, createAgentKey } from '../../client/connection/index.ts';
import type { QueuedTask } from '../../client/queue/index.ts';
import { followAddress } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { limits } from '../../protocol/limits.ts';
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

export async function runInFolder(
  agent: Agent,
  task: QueuedTask<unknown, string>,
  words: readonly string[],
): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'ampmesh-task-'));
  const places = {
    TASK_IN: join(folder, 'in'),
    TASK_OUT: join(folder, 'out'),
    TASK_STATE: join(folder, 'state'),
  };
  try {
    await Promise.all([
      mkdir(places.TASK_IN),
      mkdir(places.TASK_OUT),
      writeFile(places.TASK_STATE, task.state ?? ''),
    ]);
    // The state is whatever the file holds when a checkpoint is due.
    Object.defineProperty(task, 'state', {
      get: () => readFileSync(places.TASK_STATE, 'utf8') || undefined,
      set: () => undefined,
    });
    const [TASK_FILE = ''] = await saveFiles(agent, task.files, places.TASK_IN);
    const output = await runProgram(task, words, { ...places, TASK_FILE });
    for (const entry of await readdir(places.TASK_OUT, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
      if (!entry.isFile()) continue;
      task.attach(
        await agent.blobs.put(
          relative(places.TASK_OUT, path),
          'application/octet-stream',
          await readFile(path),
        ),
      );
    }
    return output;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function runProgram(
  { id, attempt, value, signal }: QueuedTask<unknown, string>,
  words: readonly string[],
  places: Readonly<Record<string, string>>,
): Promise<string> {
  const line = typeof value === 'string' ? value : JSON.stringify(value ?? null);
  const command = words.map((word, at) => (at > 0 && word === '{}' ? line : word));
  const env = { ...places, TASK_ID: id, TASK_ATTEMPT: String(attempt) };
  const advice = 'write files to $TASK_OUT instead';
  const printed = await runToEnd(command, { line, env, signal, bytesMax: limits.longBytesMax, advice });
  return printed.replace(/\r?\n$/, '');
}
