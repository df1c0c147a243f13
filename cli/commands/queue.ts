/** `ampmesh queue`: add tasks, serve them, and see how a queue does. */

import { type Command, Option } from 'commander';
import type { Agent } from '../../client/connection/index.ts';
import { type Queue, QueueLink } from '../../client/queue/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { isStateQueue, scheduleOverlaps, taskStates } from '../../protocol/queue/requests.ts';
import type { QueuedState, QueueStats, TaskRecord } from '../../protocol/queue/task-record.ts';
import { describePartRule, type RuleFlags, readRuleFlags } from '../access/rule-flags.ts';
import { describeUnknownNames } from '../flags/check-names.ts';
import { createEncodingOption } from '../flags/encoding-flag.ts';
import { addTasks } from '../jobs/add-tasks.ts';
import {
  addPersonCommand,
  asPerson,
  type PersonFlags,
  readSpanMs,
  readWhole,
  showSpan,
} from '../jobs/as-person.ts';
import { addKeepersCommand } from '../jobs/keepers.ts';
import { readQueueName } from '../jobs/queue-name.ts';
import { noteFullStore } from '../jobs/queue-notices.ts';
import { checkQueueExists, printResults, readStats } from '../jobs/queue-results.ts';
import { serveCommand } from '../jobs/serve-command.ts';
import {
  labelByValues,
  listFailedAttempts,
  printErrors,
  printTask,
  printTasks,
  showMoment,
} from '../jobs/show-task.ts';
import { addKeyCommands, listStateKeys } from '../jobs/state-keys.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { noteAvoided, printProblems } from './status.ts';

interface QueueFlags
  extends PersonFlags,
    RuleFlags,
    Readonly<
      Partial<Record<'to' | 'lease' | 'tries' | 'pause' | 'keep' | 'concurrency' | 'partitions', string>>
    > {
  readonly out: string;
  readonly state?: QueuedState;
  readonly wait?: boolean;
  readonly delete?: boolean;
  readonly errors?: boolean;
  readonly dead?: boolean;
  readonly force?: boolean;
  readonly all?: boolean;
  readonly open?: boolean;
  readonly paused?: boolean;
}

interface Asked {
  readonly agent: Agent;
  readonly queue: Queue;
  /** Empty where the command names none. */
  readonly id: string;
  readonly flags: QueueFlags;
}

/** The maximum number of rows in a table. `--json` lists all. */
const shownMax = 200;
const endedStates = ['done', 'dead', 'cancelled'] as const;

export function addQueueCommand(program: Command): void {
  const parent = program
    .command('queue')
    .summary('manage durable task queues')
    .addHelpText(
      'before',
      `Examples:
  ampmesh queue add thumbnails a.png b.png             prints an id for each
  ampmesh queue serve thumbnails -- ./thumb.sh {}      on each worker machine
  ampmesh queue                                        backlog, rate and errors
  ampmesh queue result thumbnails ID
  ampmesh queue tasks thumbnails --state dead
  ampmesh queue retry thumbnails --dead
`,
    );
  const add = (usage: string, summary: string, act: (asked: Asked) => Promise<void>) =>
    addPersonCommand(parent, usage, summary).action(function (this: Command) {
      const [name = '', id = ''] = this.args;
      const flags = this.opts<QueueFlags>();
      return asPerson(flags, (agent, init) =>
        act({ agent, queue: agent.queue(readQueueName(name), init), id, flags }),
      );
    });
  addPersonCommand(parent, 'list', 'list all queues').action(listQueues);
  addPersonCommand(
    parent,
    'add <queue> [values...]',
    'add tasks to a queue. Each value that you give becomes the input of one task',
  )
    .addOption(createEncodingOption())
    .option('--from <file>', 'read the values from this file, one per line. Give "-" to read from stdin')
    .option(
      '--files',
      'treat each value as a file path, and attach that file to its task. The workers then do not need a shared disk',
    )
    .option('--parse', 'parse the values as JSON')
    .option('--attach <file...>', 'files to attach to every task')
    .option(
      '--id <id>',
      'idempotency key of the task. If you use --cron, this value is the name of the schedule instead',
    )
    .option(
      '--unique',
      "use each task's input value as its idempotency key. You can then repeat the command without adding duplicate tasks",
    )
    .option(
      '--on <selector>',
      'run only on these machines, by name, pattern or label, such as web1 or role=gpu',
    )
    .option('--priority <number>', 'priority from -1000 to 1000; tasks with higher values start first')
    .option('--delay <time>', 'wait this long before the first attempt, such as 30s, 5m or 2h')
    .option(
      '--key <key>',
      'ordering key, such as a customer id. Tasks with the same key start in the order in which they were added',
    )
    .option('--limit <count>', 'number of tasks with the same --key that may run at once (default: 1)')
    .option('--after <id...>', 'ids of other tasks that must be done before the new task starts')
    .option(
      '--keys <key...>',
      'names of resources to lock while the task runs, such as file paths. Other tasks that need one of these locks must wait. A lock on "src" also covers "src/app"',
    )
    .option('--tries <count>', "maximum number of attempts for each task (default: the queue's setting)")
    .option('--timeout <time>', 'time limit for each attempt')
    .option('--cron <pattern>', 'add the task on a schedule, such as "0 6 * * MON"')
    .option(
      '--timezone <zone>',
      'time zone of the schedule',
      Intl.DateTimeFormat().resolvedOptions().timeZone,
    )
    .addOption(
      new Option(
        '--overlap <policy>',
        'what a --cron schedule does when a new task is due but the previous task has not ended. "allow" (the default) adds the new task anyway. "skip" does not add the new task. "replace" cancels the previous task if that task has not started',
      ).choices(scheduleOverlaps),
    )
    .option(
      '--wait',
      'wait for the tasks to end, and print their results. By default, the command prints only the task ids',
    )
    .option('--out <folder>', 'folder in which --wait saves the files that the tasks return', 'ampmesh-out')
    .action(addTasks);
  addPersonCommand(parent, 'serve <queue> [program...]', 'run a program or a coding agent for each task')
    .description(
      "The task's value is passed on stdin, and replaces an argument {}. The program's output is the result, and a non-zero exit code fails the attempt. Put -- before the program.",
    )
    .showHelpAfterError(
      '(put -- before the program, as in "queue serve NAME -- tr -d x"; add --help for examples)',
    )
    .option('--concurrency <count>', 'number of tasks to run in parallel (default: 1)')
    .option(
      '--checkpoint <time>',
      'time between checkpoints. A checkpoint is a copy of the file $TASK_STATE, to which your program can write its progress (default: 60s)',
    )
    .option(
      '--acp <command>',
      'command that starts a coding agent. Use this flag with the queue name "board" to work on the task board of the current git repository',
    )
    .option(
      '--agent <file>',
      'agent file whose LLM works on the task board, with tools that run in a sandbox. Its field "workspace" sets the limits',
    )
    .option(
      '--setup <command>',
      'shell command that prepares a copy of the repository for each task, such as "npm ci". This flag applies only to a task board',
    )
    .option(
      '--timeout <time>',
      "time limit for the coding agent's work on one task of a task board. The --setup command has a separate limit of the same length (default: 1h)",
    )
    .action(serveCommand);
  add('tasks <queue>', 'list the tasks of a queue', listTasks)
    .addOption(
      new Option(
        '--state <state>',
        'list only tasks in this state. "failed" lists dead letters, and calls whose handler has failed',
      ).choices([...taskStates, 'failed']),
    )
    .option('--errors', 'list the failed attempts with their errors, also of tasks that succeeded later');
  add('show <queue> <id>', 'show a task with its attempts and errors', async ({ queue, id, flags }) =>
    printTask(await queue.show(id), flags),
  );
  add(
    'result <queue> [id]',
    "wait for a task's result. If you give no task id, the command prints all results that are available",
    printResults,
  )
    .option('--wait', 'if you give no task id, wait until all tasks have ended before printing the results')
    .option(
      '--delete',
      'delete each task once its result is printed. With --wait, results are printed as they arrive, in no fixed order',
    )
    .option('--out <folder>', 'folder for result files, with one subfolder for each task', 'ampmesh-out');
  add('cancel <queue> [id]', 'cancel a task, or dismiss a task that has failed permanently', (asked) =>
    asked.flags.all === true
      ? clearTasks(asked, ['waiting', 'working'], 'cancelled')
      : changeTasks(asked, (id) => cancelTask(asked, id)),
  )
    .option('--force', 'cancel a call that has stopped on another path, although its steps may not be undone')
    .option('--dead', 'apply the command to all tasks that have failed permanently (dead letters)')
    .addOption(
      new Option(
        '--all',
        'cancel all of your tasks that are waiting or running. Add --operator to cancel the tasks of all users',
      ).conflicts('dead'),
    );
  add(
    'purge <queue>',
    'delete your tasks that have ended, together with their results, whether or not you have fetched them. Add --operator to include the tasks of all users',
    (asked) =>
      clearTasks(asked, asked.flags.state === undefined ? endedStates : [asked.flags.state], 'deleted'),
  ).addOption(new Option('--state <state>', 'delete only tasks in this state').choices(endedStates));
  addPersonCommand(
    parent,
    'delete <queue>',
    'delete a queue with all its tasks, schedules and settings',
  ).action((name: string, flags: QueueFlags) =>
    asPerson({ ...flags, operator: true }, async (agent, init) => {
      const queue = agent.queue(readQueueName(name), init);
      await checkQueueExists({ agent, queue });
      await queue.delete();
      print(flags.json === true ? json({ deleted: name }) : `Deleted ${name}.`);
    }),
  );
  add('retry <queue> [id]', 'retry a task, or a call that has failed or stopped', retry)
    .option(
      '--dead',
      'retry all that "tasks --state failed" lists: dead letters, and calls whose handler has failed',
    )
    .option('--force', 'let a call that has stopped on another path continue, although it may act twice');
  add('rollback <queue> <id>', 'resume a task from an earlier checkpoint', async ({ queue, id, flags }) =>
    printTask(await queue.rollback(id, readWhole('--to', flags.to)!), flags),
  ).requiredOption(
    '--to <number>',
    'number of the checkpoint (saved state) to resume from. Give 0 to restart from the beginning',
  );
  add('unschedule <queue> <id>', 'remove a schedule', async ({ queue, id }) => {
    if (!(await queue.unschedule(id))) throw new AmpError('AMP-1502', `${queue.name} has no schedule ${id}.`);
  });
  add('set <queue>', 'show or change the settings of a queue', configure)
    .option('--lease <time>', 'requeue a task if its worker sends no heartbeat for this long (default: 30s)')
    .option(
      '--tries <count>',
      'number of attempts before a task fails permanently and becomes a dead letter (default: 3)',
    )
    .option(
      '--pause <time>',
      'delay before the first retry. The delay doubles after each failure (default: 1s)',
    )
    .option('--keep <time>', 'how long to keep tasks after they have ended (default: 7d)')
    .option(
      '--concurrency <count>',
      'maximum number of tasks that may run at once, on all workers together (default: 0, which means no limit)',
    )
    .option(
      '--partitions <count>',
      'on NATS: split the queue into this many partitions, which different nodes serve. Give 0 to keep it in the shared log (default: a busy queue gets one partition)',
    )
    .option(
      '--with <names>',
      'only these people and groups may add and read tasks, besides you and the trusted machines',
    )
    .option('--daily <count>', 'how many tasks each person may add in a UTC day')
    .addOption(
      new Option(
        '--open',
        'remove the audience and the daily budget. A state then serves every member',
      ).conflicts(['with', 'daily']),
    )
    .option('--paused', 'pause the queue')
    .option('--no-paused', 'resume the queue');
  addKeyCommands(parent);
  addKeepersCommand(parent);
}

function listQueues(flags: QueueFlags): Promise<void> {
  return asPerson(flags, async (agent, init) => {
    const queueStats = await Array.fromAsync(
      new QueueLink(agent, undefined, init).page<QueueStats>('stats', {}),
    );
    if (flags.json === true) return void queueStats.map((stats) => print(json(stats)));
    if (queueStats.length === 0) return print('none');
    const rows = queueStats.map((stats) => [
      `${stats.queue}${stats.settings.isPaused ? ' (paused)' : ''}`,
      ...[
        stats.waiting,
        showSpan(stats.oldestMs),
        stats.working,
        stats.done,
        stats.donePerSecond,
        stats.totals.errors,
        stats.dead,
        stats.workers,
      ].map(String),
    ]);
    print(
      table(['queue', 'waiting', 'oldest', 'working', 'done', 'tasks/s', 'errors', 'dead', 'workers'], rows),
    );
    for (const stats of queueStats) if (stats.partitions !== undefined) print(describePartitions(stats));
    queueStats.forEach(noteFullStore);
    printProblems(queueStats.flatMap(({ avoided, queue }) => noteAvoided(avoided, queue)));
    for (const { queue, schedules } of queueStats) {
      for (const { name, cron, timezone, nextAt, skippedCount } of schedules) {
        print(
          `${queue}: schedule ${name}, "${cron}" in ${timezone}, next at ${showMoment(nextAt)}${skippedCount ? `; skipped ${countOf(skippedCount, 'time')}` : ''}`,
        );
      }
    }
  });
}

function describePartitions({ queue, partitions = [] }: QueueStats): string {
  const places = [...Map.groupBy(partitions, ({ name }) => name)].map(([name, { length }]) =>
    name === undefined ? `${length} moving, so the counts may be outdated` : `${length} on ${name}`,
  );
  return `${queue}: ${countOf(partitions.length, 'partition')} (${places.join(', ')})`;
}

async function listTasks({ agent, queue, flags }: Asked): Promise<void> {
  const tasks: TaskRecord[] = [];
  for (const state of flags.state === undefined ? taskStates : [flags.state]) {
    let count = 0;
    for await (const task of listInState(queue, state)) {
      if (flags.errors === true && listFailedAttempts(task).length === 0) continue;
      if (flags.json === true) print(json(task));
      else if (++count > shownMax) break;
      else tasks.push(task);
    }
    if (count > shownMax) {
      note(`Showing only the first ${shownMax} tasks that are ${state}. --json lists all.`);
    }
  }
  if (tasks.length === 0) await checkQueueExists({ agent, queue });
  if (flags.errors === true && flags.json !== true) printErrors(tasks);
  else printTasks(await labelByValues(queue, tasks), flags);
  if (isStateQueue(queue.name) && flags.operator !== true && flags.json !== true) {
    note('Add --operator to list the calls of all callers, including those of "ampmesh call".');
  }
}

/** A call that has failed is `done`, because its result is the error. */
async function* listInState(queue: Queue, state: QueuedState | 'failed'): AsyncIterable<TaskRecord> {
  yield* queue.list(state === 'failed' ? 'dead' : state);
  if (state !== 'failed' || !isStateQueue(queue.name)) return;
  for await (const task of queue.list('done')) if (task.failure !== undefined) yield task;
}

/** @throws AmpError AMP-2004 for a stopped call, whose changed code may have lost the `undo` of a step */
async function cancelTask({ queue, flags }: Asked, id: string): ReturnType<Queue['cancel']> {
  const { wait } = isStateQueue(queue.name) && flags.force !== true ? await queue.show(id) : {};
  if (wait?.problem === undefined || wait.hasUndo !== true) return queue.cancel(id);

  const todo = 'Roll its agent back first. To cancel it anyway, add --force.';
  throw new AmpError(
    'AMP-2004',
    `${id} may not undo its steps, because ${wait.problem}.`,
    {},
    undefined,
    todo,
  );
}

/** The owner of a state may retry the calls of others. */
async function retryTask({ agent, queue, flags }: Asked, id: string): ReturnType<Queue['retry']> {
  for (const owner of isStateQueue(queue.name) ? await listStateKeys() : []) {
    try {
      return await agent.queue(queue.name, { owner }).retry(id, flags);
    } catch (error) {
      if (!isErrorNamed(error, 'no-such-task', 'no-right')) throw error;
    }
  }
  return queue.retry(id, flags);
}

async function retry(asked: Asked): Promise<void> {
  let hasFiles = false;
  await changeTasks(
    asked,
    async (id) => {
      const task = await retryTask(asked, id);
      hasFiles ||= task.input.files !== undefined;
      return task;
    },
    'failed',
  );
  if (hasFiles) {
    note(
      'A retry uses the original version of the file. To use a corrected file, add it as a new task, and dismiss the old task with "queue cancel".',
    );
  }
}

async function changeTasks(
  { agent, queue, id, flags }: Asked,
  change: Queue['retry'],
  state: 'dead' | 'failed' = 'dead',
): Promise<void> {
  const namesTask = id !== '';
  const wantsAllDead = flags.dead === true;
  if (namesTask === wantsAllDead) {
    throw new AmpError('AMP-1502', 'Name one task, or use --dead for all dead letters.');
  }
  const ids = id === '' ? await Array.fromAsync(listInState(queue, state), (task) => task.id) : [id];
  if (ids.length === 0) await checkQueueExists({ agent, queue });
  do printTasks(await Promise.all(ids.splice(0, shownMax).map((id) => change(id))), flags);
  while (ids.length > 0);
}

async function configure({ agent, queue, flags }: Asked): Promise<void> {
  // Settings may be made before the first task, so an unknown name is not an error.
  await checkQueueExists({ agent, queue }).catch((error: AmpError) => {
    if (!isErrorNamed(error, 'bad-usage')) throw error;
    note(`Warning: ${error.what} The settings apply to a new queue of that name.`);
  });
  const { with: audience, daily } = readRuleFlags(flags);
  const unknown = await describeUnknownNames(audience ?? [], flags);
  if (unknown !== undefined) throw new AmpError('AMP-1502', `Nothing was changed. ${unknown}`);

  const set = await queue.configure({
    ...(flags.open === true ? { audience: null, daily: null } : { audience, daily }),
    ...(flags.open === true && isStateQueue(queue.name) && { isOpen: true }),
    leaseMs: readSpanMs('--lease', flags.lease),
    tries: readWhole('--tries', flags.tries),
    pauseMs: readSpanMs('--pause', flags.pause),
    keepMs: readSpanMs('--keep', flags.keep),
    concurrency: readWhole('--concurrency', flags.concurrency),
    isPaused: flags.paused,
    partitions: readWhole('--partitions', flags.partitions),
  });
  const row = [
    showSpan(set.leaseMs),
    set.tries,
    showSpan(set.pauseMs),
    showSpan(set.keepMs),
    set.concurrency || 'any',
    set.isPaused,
    ...(set.partitions === undefined ? [] : [set.partitions]),
  ];
  print(
    flags.json === true
      ? json(set)
      : table(
          ['lease', 'tries', 'pause', 'keep', 'concurrency', 'paused', 'partitions'].slice(0, row.length),
          [row.map(String)],
        ),
    ...(flags.json === true ? [] : describePartRule({ with: set.audience, daily: set.daily })),
  );
}

async function clearTasks(
  { agent, queue, id, flags }: Asked,
  states: readonly QueuedState[],
  verb: string,
): Promise<void> {
  if (id !== '') throw new AmpError('AMP-1502', 'Name one task or use --all, not both.');
  await checkQueueExists({ agent, queue });
  let count = 0;
  for (const state of states) count += await queue.clear(state);
  print(flags.json === true ? json({ [verb]: count }) : `Tasks ${verb}: ${count}.`);
  const stats = flags.json === true || flags.operator === true ? undefined : await readStats(queue);
  const leftCount = states.reduce((sum, state) => sum + (stats?.[state] ?? 0), 0);
  if (leftCount > 0) {
    note(`Not ${verb}: ${leftCount} that are newer or belong to other users. --operator includes all users.`);
  }
}
