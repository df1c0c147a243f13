/** `ampmesh queue serve BOARD`: a headless coding agent, or any program, works off a task board. */
import { isAbsolute, join, relative } from 'node:path';
import { checkAcpCommand, runAcpSession } from '../../apps/build/acp-session.ts';
import { type CodingTask, serveBoard } from '../../apps/build/board/board-worker.ts';
import { findBranch } from '../../apps/build/board/branch.ts';
import { Board, boardNamePattern, findBoard } from '../../apps/build/board/index.ts';
import { workWithLlm } from '../../apps/build/team/index.ts';
import { runCommand } from '../../apps/host/member-process.ts';
import { checkStartable } from '../../apps/launch/adapters/command-worker.ts';
import { openBuilder, openWorkspace, readBuilderFile } from '../../apps/launch/yaml/open-builder.ts';
import { type Agent, reasonOf } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { type PersonFlags, readSpanMs, readWhole } from '../jobs/as-person.ts';
import { connectWorker, ensureNode, findMachineName } from '../jobs/connect-worker.ts';
import { note } from '../terminal/screen.ts';

export interface ServeBoardFlags extends PersonFlags {
  readonly acp?: string;
  readonly agent?: string;
  readonly setup?: string;
  readonly timeout?: string;
  readonly concurrency?: string;
}

export async function serveBoardCommand(
  given: string,
  words: readonly string[],
  flags: ServeBoardFlags,
): Promise<void> {
  const { acp, setup } = flags;
  if ([acp, flags.agent, words[0]].filter((choice) => choice !== undefined).length !== 1) {
    throw new AmpError('AMP-1502', 'Give either --acp "COMMAND", --agent FILE or -- PROGRAM.');
  }
  if (given !== 'board' && !boardNamePattern.test(given)) {
    throw new AmpError(
      'AMP-1502',
      `"${given}" is not a task board. Write "board" for this repository's board, or give the name that "ampmesh task" prints.`,
    );
  }
  const name = given === 'board' ? (await findBoard('.')).name : given;
  const concurrency = readWhole('--concurrency', flags.concurrency) ?? 1;
  const timeoutMs = readSpanMs('--timeout', flags.timeout ?? '1h')!;
  if (concurrency < 1 || concurrency > 64) {
    throw new AmpError('AMP-1502', '--concurrency must be from 1 to 64.');
  }
  const workerName = `worker@${findMachineName(flags).split('.')[0]!.slice(0, 40)}`;
  if (words.length > 0) checkStartable(words[0]!);
  if (acp !== undefined) await checkAcpCommand(acp, workerName);
  const file = flags.agent === undefined ? undefined : readBuilderFile(flags.agent, note);
  const workspace = file && (await openWorkspace(file, flags.agent));
  await ensureNode(flags);
  const agent = await connectWorker(flags);
  const board = new Board(name, { agent: async () => agent });
  const drain = new AbortController();
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) {
    process.on(signal, () => {
      if (stop.signal.aborted) return agent.close();
      if (drain.signal.aborted) return stop.abort();
      note('Finishing the running tasks. Press Ctrl-C again to return them to the board.');
      drain.abort();
    });
  }
  try {
    const builder =
      file &&
      (await openBuilder(agent, file, {
        ...workspace!,
        path: flags.agent,
        callsAtOnce: concurrency,
        onProblem: note,
      }));
    note(`Serving ${name} as ${agent.name}.`);
    if ((await findBranch(board)) === undefined) note('This board has no tasks in this mesh yet.');
    await serveBoard(board, {
      setup,
      concurrency,
      timeoutMs,
      note,
      name: workerName,
      drain: drain.signal,
      signal: stop.signal,
      sandbox: builder?.sandbox,
      work(task) {
        if (builder !== undefined) return workWithLlm(builder, task);
        return acp === undefined ? runProgram(words, task) : runCodingAgent(acp, { agent, board }, task);
      },
    });
  } finally {
    agent.close();
  }
}

function runCodingAgent(
  command: string,
  { agent, board }: { readonly agent: Agent; readonly board: Board },
  { task, prompt, cwd, signal, onEdit }: CodingTask,
): Promise<string> {
  return runAcpSession({
    command,
    cwd,
    signal,
    agent,
    prompt: [{ type: 'text', text: prompt }],
    about: { task: task.text, from: task.owner },
    onNotice(text) {
      note(`${task.id} ${text}`);
      // All notices share one subject, so that many permission requests do not displace the task's other notes.
      board
        .call('tell', { id: task.id, about: 'permission', text })
        .catch((error: unknown) => note(reasonOf(error)));
    },
    onToolCall({ kind, locations }) {
      if (kind !== 'edit' && kind !== 'delete' && kind !== 'move') return;
      const paths = (locations ?? []).map(({ path }) => (isAbsolute(path) ? relative(cwd, path) : path));
      onEdit(paths.filter((path) => path !== '' && !path.startsWith('..')));
    },
  });
}

function runProgram(
  [program, ...args]: readonly string[],
  { task, prompt, cwd, signal }: CodingTask,
): Promise<string> {
  // The program runs in the task's copy, but a relative path names a file where the worker was started.
  const path = program!.includes('/') && !isAbsolute(program!) ? join(process.cwd(), program!) : program!;
  const env = { TASK_ID: task.id, TASK_ATTEMPT: String(task.fencing), PWD: cwd };
  const command = [path, ...args.map((word) => (word === '{}' ? task.text : word))];
  return runCommand(command, {
    line: prompt,
    env,
    cwd,
    signal,
    out: join(cwd, '..'),
    outName: 'the repository',
    onStderr: (text) =>
      note(
        ...text
          .trimEnd()
          .split('\n')
          .map((line) => `${task.id}: ${line}`),
      ),
  });
}
