/** `ampmesh queue serve`: any program as a worker, started once for each task, without a shell. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { type Agent, connectAgent, createAgentKey } from '../../client/connection/index.ts';
import type { QueuedTask } from '../../client/queue/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { limits } from '../../protocol/limits.ts';
import type { FileReference } from '../../protocol/messages.ts';
import { createFileNames } from '../ask/file-names.ts';
import { findNodes } from '../local-nodes.ts';
import { note } from '../screen.ts';
import { type PersonFlags, readSpanMs, readWhole } from './as-person.ts';

export interface ServeFlags extends PersonFlags {
  readonly concurrency?: string;
  readonly checkpoint?: string;
}

/** Of a failed program's stderr, the end is its attempt's error. */
const errorTailLength = 400;

export async function serveCommand(name: string, words: readonly string[], flags: ServeFlags): Promise<void> {
  const concurrency = readWhole('--concurrency', flags.concurrency);
  const checkpointMs = readSpanMs('--checkpoint', flags.checkpoint);
  const agent = await connectAgent({
    nodes: findNodes(flags, 'agent').map((node) => ({ url: node.agentUrl, token: node.token })),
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
        runInFolder(agent, task, words).catch((error: NodeJS.ErrnoException) => {
          if (
            error.syscall?.startsWith('spawn ') === true &&
            ['ENOENT', 'EACCES'].includes(error.code ?? '')
          ) {
            // No fault of the task: a mistyped program must not turn the queue into dead letters.
            unstartable = new AmpError('AMP-1502', `"${words[0]}" cannot be started (${error.code}).`);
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

/** Answers with their paths. No name leads out of the folder, or over a file that is there. */
export async function saveFiles(
  agent: Agent,
  files: readonly FileReference[],
  folder: string,
): Promise<string[]> {
  const names = createFileNames(folder);
  const paths = files.map((file) => join(folder, names.place(file.name)));
  for (const [at, path] of paths.entries()) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, await agent.blobs.get(files[at]!), { flag: 'wx' });
  }
  return paths;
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

function runProgram(
  task: QueuedTask<unknown, string>,
  [program, ...args]: readonly string[],
  places: object,
): Promise<string> {
  task.signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const text = typeof task.value === 'string' ? task.value : JSON.stringify(task.value ?? null);
  // In a group of its own: Ctrl-C lets it finish, and its end is the end of all that it started.
  const child = spawn(
    program!,
    args.map((word) => (word === '{}' ? text : word)),
    {
      env: { ...process.env, ...places, TASK_ID: task.id, TASK_ATTEMPT: String(task.attempt) },
      detached: true,
    },
  );
  function end(reason: unknown): void {
    reject(reason);
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
      process.kill(-child.pid, 'SIGKILL');
  }
  let [output, errors] = ['', ''];
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    if (output.length <= limits.longBytesMax) output += chunk;
    else end(new Error('printed more than 64 MiB: write files to $TASK_OUT instead'));
  });
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    errors = `${errors}${chunk}`.slice(-errorTailLength);
  });
  // A program need not read its input.
  child.stdin.on('error', () => undefined).end(`${text}\n`);
  task.signal.addEventListener('abort', () => end(task.signal.reason));
  child.on('error', reject).on('close', (code, signal) => {
    if (code === 0) resolve(output.replace(/\r?\n$/, ''));
    else reject(new Error(`ended with ${code ?? signal}${errors.trim() === '' ? '' : `: ${errors.trim()}`}`));
  });
  return promise;
}
