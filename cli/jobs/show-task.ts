/** Formats tasks and jobs for the terminal. */
import { describeTaskState, type Queue, showMoment } from '../../client/queue/index.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { isStateQueue, type TaskPayload } from '../../protocol/queue/requests.ts';
import type { TaskRecord, TaskShown } from '../../protocol/queue/task-record.ts';
import { json, print, table } from '../terminal/screen.ts';
import { type PersonFlags, showSpan } from './as-person.ts';

export { describeTaskState, showMoment };

const labelCharsMax = 80;
const shownAtOnce = 20;

/** Only the command gives a task a label, and a list has no values. */
export async function labelByValues(queue: Queue, tasks: readonly TaskRecord[]): Promise<TaskRecord[]> {
  async function label(task: TaskRecord): Promise<TaskRecord> {
    if (task.label !== undefined || isStateQueue(queue.name)) return task;
    try {
      return { ...task, label: describeInput((await queue.show(task.id)).input) };
    } catch (error) {
      // The task was deleted meanwhile.
      if (isErrorNamed(error, 'no-such-task')) return task;
      throw error;
    }
  }

  const labelled: TaskRecord[] = [];
  for (let at = 0; at < tasks.length; at += shownAtOnce) {
    labelled.push(...(await Promise.all(tasks.slice(at, at + shownAtOnce).map(label))));
  }
  return labelled;
}

function describeInput(input: TaskPayload): string {
  const value = showValue(input) ?? '';
  return oneLine(typeof value === 'string' ? value : JSON.stringify(value), labelCharsMax);
}

export function printTasks(tasks: readonly TaskRecord[], flags: PersonFlags): void {
  if (flags.json === true) for (const task of tasks) print(json(task));
  else if (tasks.length === 0) print('none');
  else {
    const rows = tasks.map((task) => [
      task.id,
      showMoment(task.addedAt),
      describeTaskState(task),
      task.label ?? (isStateQueue(task.queue) ? task.key! : ''),
    ]);
    print(table(['id', 'added', 'state', 'what'], rows));
  }
}

export function listFailedAttempts({ attempts }: TaskRecord): TaskRecord['attempts'] {
  return attempts.filter(({ end }) => end !== 'done' && end !== 'released');
}

export function printErrors(tasks: readonly TaskRecord[]): void {
  const rows = tasks.flatMap((task) =>
    listFailedAttempts(task).map(({ name, endedAt, end, error }) => [
      task.id,
      showMoment(endedAt),
      name,
      error ?? end,
    ]),
  );
  print(rows.length === 0 ? 'none' : table(['id', 'at', 'by', 'error'], rows));
}

/** Prints one task. If `facts` is given, it is shown instead of the task's value and result. */
export function printTask(
  task: TaskShown,
  flags: PersonFlags,
  facts?: Readonly<Record<string, unknown>>,
): void {
  if (flags.json === true) return print(json(task));
  const names = (payload: TaskPayload | undefined) => payload?.files?.map(({ name }) => name).join(', ');
  const all = {
    id: task.id,
    state: describeTaskState(task),
    owner: task.owner,
    priority: task.priority ?? 0,
    on: task.on,
    key: task.key,
    keys: task.keys,
    after: task.after,
    stage: task.stage,
    added: showMoment(task.addedAt),
    deadline: task.deadlineAt && showMoment(task.deadlineAt),
    ended: task.endedAt && showMoment(task.endedAt),
    'kept until': task.keptUntil && showMoment(task.keptUntil),
    files: names(task.input),
    ...(facts ?? {
      value: showValue(task.input),
      ...(isStateQueue(task.queue) ? { history: `ampmesh why ${task.id}` } : { progress: task.progress }),
      result: task.result && showValue(task.result),
    }),
    made: names(task.result),
  };
  for (const [name, value] of Object.entries(all)) {
    if (value !== undefined) {
      print(`${name.padEnd(11)}${typeof value === 'string' ? value : JSON.stringify(value)}`);
    }
  }
  const mark = (entry: { isSuperseded?: boolean }) => (entry.isSuperseded === true ? ' (superseded)' : '');
  const attempts = task.attempts.map((attempt) => [
    ...[
      String(attempt.fencing),
      attempt.name,
      showMoment(attempt.startedAt),
      showSpan(attempt.endedAt - attempt.startedAt),
    ],
    `${attempt.end}${mark(attempt)}`,
  ]);
  if (attempts.length > 0) print('', table(['attempt', 'by', 'began', 'took', 'end'], attempts));
  for (const { fencing, error } of task.attempts) {
    if (error !== undefined) print(`attempt ${fencing}: ${error}`);
  }
  const saved = task.checkpoints.map((checkpoint) => [
    String(checkpoint.number),
    showMoment(checkpoint.at),
    `${checkpoint.label ?? ''}${mark(checkpoint)}`,
  ]);
  if (saved.length > 0) print('', table(['checkpoint', 'at', 'holds'], saved));
}

function showValue({ value, long }: TaskPayload): unknown {
  return long === undefined ? value : `${long.bytes} bytes of JSON`;
}
