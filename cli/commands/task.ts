/** `ampmesh task`: the task board of the current git repository. */

import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { basename } from 'node:path';
import { type Command, Option } from 'commander';
import {
  type BoardSession,
  type BoardTask,
  boardStates,
  countTasks,
  describeHandIn,
  describeTaken,
  describeTask,
  describeUnseen,
  findBoard,
  newTaskSchema,
  openBoardSession,
  showBoardTask,
} from '../../apps/build/board/index.ts';
import { parseTaskList } from '../../apps/build/board/task-list.ts';
import { findGitFolder } from '../../apps/build/git/index.ts';
import { keepKey } from '../../apps/host/agent-home.ts';
import {
  type Agent,
  type AgentKey,
  connectAgent,
  createAgentKey,
  reasonOf,
} from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { openWhenFree } from '../../server/mcp/assistant-home.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { createEncodingOption } from '../flags/encoding-flag.ts';
import { readTaskText } from '../jobs/add-tasks.ts';
import { addPersonCommand, type PersonFlags, readSpanMs, readWhole } from '../jobs/as-person.ts';
import { ensureNode } from '../jobs/connect-worker.ts';
import { watchQueueRequests } from '../jobs/queue-notices.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, note, print, table } from '../terminal/screen.ts';

interface TaskFlags
  extends PersonFlags,
    Readonly<Partial<Record<'id' | 'from' | 'wait' | 'lease' | 'commit' | 'fencing', string>>> {
  readonly encoding?: string;
  readonly after?: string[];
  readonly paths?: string[];
  readonly state?: BoardTask['state'];
}

type Action = (session: BoardSession, args: readonly string[], flags: TaskFlags) => Promise<void>;

/** Rows of the table; `--json` lists all. */
const shownMax = 200;
/** How long a command waits for another one that uses the same clone's key. */
const lockMs = 60_000;

export function addTaskCommand(program: Command): void {
  const parent = program
    .command('task')
    .summary('manage the task board (the backlog for coding agents) of the current git repository')
    .addHelpText(
      'before',
      `Examples:
  ampmesh task add "Add a --verbose flag" --id verbose --paths src/cli.ts
  ampmesh task add "Document --verbose" --after verbose
  ampmesh task                                  list the tasks
  ampmesh queue serve board --acp "qwen --acp"  let a headless coding agent work
  ampmesh land --test "npm test"                test and land what is handed in

More: docs/build.md
`,
    );
  const add = (usage: string, summary: string, action: Action, isHolder = false) =>
    addPersonCommand(parent, usage, summary).action(function (this: Command) {
      const flags = this.opts<TaskFlags>();
      return withSession(flags, isHolder, (session) => action(session, this.args, flags));
    });
  const addForHolder = (usage: string, summary: string, action: Action) =>
    add(usage, summary, action, true).option(
      '--fencing <number>',
      'the number that `task take` printed when you reserved the task. With this flag, the command fails if a newer reservation has replaced yours',
    );
  const keepCommits = [
    '--commit <revision>',
    'branch or commit that contains your unfinished work. The board stores this work with the task',
  ] as const;

  add(
    'list',
    'list the tasks. The command also fetches the commits of merged tasks into your repository, as the git ref "ampmesh/board"',
    listTasks,
  ).addOption(
    new Option('--state <state>', 'list only tasks in this state').choices(
      boardStates.filter((state) => state !== 'cancelled'),
    ),
  );
  add(
    'add [text...]',
    "add one task for each text that you give. On first use, the command also uploads the repository's git history to the mesh",
    addTasks,
  )
    .option(
      '--id <id>',
      'id to give to the new task. If a task with this id already exists, the command adds nothing',
    )
    .option('--after <id...>', 'ids of other tasks that must be merged before the new task starts')
    .option(
      '--paths <path...>',
      'files or folders to reserve for this task, relative to the repository root. Two tasks that reserve the same path never run at the same time',
    )
    .addOption(createEncodingOption())
    .option(
      '--from <file>',
      'read the tasks from this file: one per open item of a Markdown list, or else one per line. A line is plain text, or a JSON object with the fields "text", "id", "after" and "paths". Give "-" to read from stdin',
    );
  add(
    'show <id>',
    'show a task, its notes and the log of its last test run',
    async ({ board }, [id], flags) => {
      const task = await showBoardTask(board, id!);
      report(flags, task, describeTask(task));
    },
  );
  add(
    'take [id]',
    'reserve a task and its files for yourself. The exit code is 1 if no task is ready to start',
    takeTask,
    true,
  )
    .option('--wait <time>', 'maximum time to wait if no task is ready to start')
    .option(
      '--lease <time>',
      'how long the task stays reserved for you. Each "task note" that you add renews the reservation',
      '2h',
    );
  addForHolder(
    'hand-in <id>',
    'submit the commits that you made for a task to the merge queue',
    async (session, [id], flags) => {
      const handedIn = await session.handIn(id!, readUpdate(flags));
      report(flags, handedIn, describeHandIn(handedIn));
    },
  ).option('--commit <revision>', 'the branch or commit to submit (default: HEAD)');
  add(
    'note <id> <text>',
    'add a note to a task. If somebody asked a question with "task ask", your note is the answer',
    async (session, [id, text], flags) => {
      await session.note(id!, text!);
      report(flags, { id }, ['The note is stored.']);
    },
    true,
  );
  addForHolder(
    'ask <id> <question>',
    'ask a question about a task, and block the task until somebody answers',
    async (session, [id, question], flags) => {
      await session.giveBack(id!, { ...readUpdate(flags), question });
      report(flags, { id }, [`Task ${id} is blocked until somebody adds a note.`]);
    },
  ).option(...keepCommits);
  addForHolder(
    'give-back <id>',
    'release a task and its files, so that another agent can take the task',
    async (session, [id], flags) => {
      await session.giveBack(id!, readUpdate(flags));
      report(flags, { id }, [`Task ${id} is free for others.`]);
    },
  ).option(...keepCommits);
  for (const [verb, summary] of [
    ['retry', 'reopen a failed or cancelled task'],
    ['cancel', 'cancel a task'],
  ] as const) {
    add(`${verb} <id>`, summary, async ({ board }, [id], flags) => {
      if ((await board.find(id!))?.state === 'done') {
        throw new AmpError(
          'AMP-1502',
          `Task ${id} has already landed. To change or revert it, add a new task.`,
        );
      }
      await board.call(verb, { id: id! });
      const task = await showBoardTask(board, id!);
      report(flags, task, [`Task ${id} is ${task.state}.`]);
    });
  }
}

/** A holder uses one key per clone, so that a later command can continue its lease. */
async function withSession(
  flags: TaskFlags,
  isHolder: boolean,
  act: (session: BoardSession) => Promise<void>,
): Promise<void> {
  const { repository } = await findBoard('.');
  await ensureNode(flags);
  const clone = await findGitFolder(repository);
  const homeName = `task-${createHash('sha256').update(clone).digest('hex').slice(0, 12)}`;
  const home = isHolder ? await openWhenFree(homeName, Date.now() + lockMs) : undefined;
  if (isHolder && home === undefined) {
    throw new AmpError('AMP-1523', 'Another "ampmesh task" command is still running in this clone.');
  }
  let agent: Agent | undefined;
  try {
    const key: AgentKey = home === undefined ? await createAgentKey() : await keepKey(home);
    const nodes = findNodes(flags, flags.operator === true ? 'operator' : 'agent');
    agent = await connectAgent({
      nodes: nodes.map(({ agentUrl: url, token }) => ({ url, token })),
      name: oneLine(`shell in ${basename(repository)}@${hostname().split('.')[0]}`, 64),
      key,
      transient: true,
      reachMs: 5_000,
    });
    const { onWarning } = watchQueueRequests(agent, flags);
    const owner = await openPersonKey();
    const connection = { agent: async () => agent!, owner, timeoutMs: 20_000, onWarning };
    await act(await openBoardSession('.', connection, (problem) => note(reasonOf(problem))));
  } finally {
    agent?.close();
    home?.store.close();
  }
}

function report(flags: TaskFlags, data: object, lines: readonly string[]): void {
  print(flags.json === true ? json(data) : block(lines.join('\n')));
}

function readUpdate({ commit, fencing }: TaskFlags) {
  return { commit, fencing: readWhole('--fencing', fencing) };
}

async function listTasks(session: BoardSession, _args: readonly string[], flags: TaskFlags): Promise<void> {
  const { name, commit, mergeQueue, tasks: all } = await session.list();
  const tasks = all.filter(({ state }) => state === (flags.state ?? state));
  if (flags.json === true) return void tasks.map((task) => print(json(task)));
  if (commit === undefined) {
    return print(`The board ${name} has no tasks yet. Add one: ampmesh task add "TEXT"`);
  }
  print(
    `${name} at ${commit.slice(0, 12)} (ampmesh/board): ${countTasks(all)}; merge queue: ${mergeQueue ?? 'none is running'}`,
  );
  const shown = tasks
    .toSorted((a, b) => Number(a.state === 'landed') - Number(b.state === 'landed'))
    .slice(0, shownMax);
  const rows = shown.map(({ id, state, title, paths, reason = '' }) => [
    id,
    state,
    oneLine(title, 60),
    oneLine(paths.join(' '), 40),
    oneLine(reason, 80),
  ]);
  if (rows.length > 0) print(table(['id', 'state', 'task', 'paths', 'details'], rows));
  if (tasks.length > shownMax) note(`The first ${shownMax} of ${tasks.length} are shown; --json lists all.`);
}

async function addTasks(session: BoardSession, texts: readonly string[], flags: TaskFlags): Promise<void> {
  const { id, after, paths, from } = flags;
  const list =
    from === undefined
      ? { tasks: [], skipped: [] }
      : parseTaskList(await readTaskText(from, flags.encoding), from);
  if (list.skipped.length > 0) {
    const examples = list.skipped.slice(0, 5).map((part) => `"${oneLine(part, 40)}"`);
    note(
      `Skipped ${list.skipped.length} of the parts of ${from}, which are not open list items: ${examples.join(', ')}`,
    );
  }
  const given = [...texts.map((text) => ({ text })), ...list.tasks];
  if (given.length === 0) {
    throw new AmpError(
      'AMP-1502',
      from === undefined ? 'Give the text of a task, or --from FILE.' : `${from} has no open task.`,
    );
  }
  const tasks = given.map((task, at) => {
    const { data, error } = newTaskSchema.safeParse({ id, after, paths, ...task });
    if (data !== undefined) return data;
    const [issue] = error.issues;
    throw new AmpError(
      'AMP-1502',
      `Nothing was added. Task number ${at + 1}, ${issue!.path.join('.')}: ${issue!.message}.`,
    );
  });
  const { added, unseenCount } = await session.add(tasks);
  for (const task of added) {
    print(flags.json === true ? json(task) : task.id);
    if (!task.isNew && flags.json !== true) note(`${task.id} exists already and is unchanged.`);
  }
  note(...describeUnseen(unseenCount));
}

async function takeTask(session: BoardSession, [id]: readonly string[], flags: TaskFlags): Promise<void> {
  const task = await session.take({
    id,
    waitMs: readSpanMs('--wait', flags.wait),
    leaseMs: readSpanMs('--lease', flags.lease),
  });
  if (task !== undefined) {
    return report(
      flags,
      task,
      describeTaken(task, `run: ampmesh task hand-in ${task.id} --fencing ${task.fencing}`),
    );
  }
  const { state, reason } = id === undefined ? {} : await showBoardTask(session.board, id);
  const reasonSuffix = reason ? `: ${reason}` : '';
  note(id === undefined ? 'No task is ready.' : `Task ${id} is ${state}${reasonSuffix}.`);
  process.exitCode = exitCodes.failure;
}
